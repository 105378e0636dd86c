using System.Net.Sockets;
using System.Security.Cryptography;
using System.Threading.Channels;
using NATS.Client.Core;

namespace Bayou.Import.Live;

/// <summary>
/// A connection to a NATS server whose failures are <see cref="SourceException"/>s. It is not reused after an interruption, since the other server may have
/// forgotten the session: once the link has <see cref="Ended"/>, its owner opens a new one.
/// </summary>
internal sealed class NatsLink : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly NatsConnection _connection;
    private readonly CancellationTokenSource _ended = new();

    private NatsLink(Uri server, TlsMode tls)
    {
        _connection = new NatsConnection(new NatsOpts
        {
            Url = $"nats://{server.Host}:{server.Port}",
            AuthOpts = server.UserInfo.Split(':', 2).Select(Uri.UnescapeDataString).ToArray() switch
            {
                [var user, var password] => new NatsAuthOpts { Username = user, Password = password },
                [{ Length: > 0 } token] => new NatsAuthOpts { Token = token },
                _ => NatsAuthOpts.Default,
            },
            TlsOpts = new NatsTlsOpts { Mode = tls },
            ConnectTimeout = Timeout,
            RequestTimeout = Timeout,
            CommandTimeout = Timeout,
            SubPendingChannelFullMode = BoundedChannelFullMode.Wait,
        });
        _connection.ConnectionDisconnected += async (_, _) => await _ended.CancelAsync();

        // After a refused publish the connection would stay, and acks would vanish unnoticed.
        _connection.ServerError += async (_, _) => await _ended.CancelAsync();
    }

    /// <summary>Cancelled when the connection ends, whichever side ended it.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Creates a unique inbox subject.</summary>
    public static string NewInbox() => $"_INBOX.{Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(11))}";

    /// <summary>
    /// Connects, with TLS if the server demands it or the address has the scheme <c>tls</c>, and logs in with the credentials in the address:
    /// <c>user:password@</c> or <c>token@</c>.
    /// </summary>
    /// <exception cref="SourceException">The server cannot be reached, or refuses the connection.</exception>
    public static async Task<NatsLink> ConnectAsync(Uri server, CancellationToken cancellation)
    {
        // By itself the library would also encrypt where a server only offers it, and fail there on a certificate that this machine does not trust.
        for (var tls = server.Scheme == "tls" ? TlsMode.Require : TlsMode.Disable; ; tls = TlsMode.Require)
        {
            var link = new NatsLink(server, tls);
            var connecting = link._connection.ConnectAsync().AsTask();
            try
            {
                await connecting.WaitAsync(Timeout, cancellation);
                return link;
            }
            catch (Exception exception) when (exception is NatsException or TimeoutException or OperationCanceledException)
            {
                // Observes the later failure of an abandoned attempt, which is already reported below.
                _ = connecting.ContinueWith(static task => task.Exception, TaskScheduler.Default);
                var needsTls = tls == TlsMode.Disable && link._connection.ServerInfo is { TlsRequired: true };
                await link.DisposeAsync();
                cancellation.ThrowIfCancellationRequested();
                if (!needsTls)
                {
                    var reason = exception is NatsException ? await ExplainAsync(server, exception, cancellation) : "no answer in time";
                    throw new SourceException($"{server.Host}:{server.Port} cannot be reached: {reason}", exception);
                }
            }
        }
    }

    /// <summary>Subscribes to a subject until the result is disposed. The handler gets one message at a time.</summary>
    public Task<IAsyncDisposable> SubscribeAsync(string subject, Func<NatsMsg<byte[]>, Task> handler) => UseAsync<IAsyncDisposable>(async () =>
    {
        var subscription = await _connection.SubscribeCoreAsync<byte[]>(subject, cancellationToken: Ended);
        _ = ReceiveAsync(subscription, handler);
        return subscription;
    });

    /// <exception cref="SourceException">The connection is over.</exception>
    public Task PublishAsync(string subject, IEnumerable<byte[]> payloads) => UseAsync(async () =>
    {
        foreach (var payload in payloads)
        {
            await _connection.PublishAsync(subject, payload, cancellationToken: Ended);
        }

        return true;
    });

    /// <summary>Sends a request and returns the reply.</summary>
    /// <exception cref="SourceException">There is no reply, or the connection is over.</exception>
    public Task<byte[]> RequestAsync(string subject, byte[] payload) => UseAsync(async () =>
    {
        try
        {
            return (await _connection.RequestAsync<byte[], byte[]>(subject, payload, cancellationToken: Ended)).Data ?? [];
        }
        catch (NatsNoRespondersException exception)
        {
            throw new SourceException($"Nobody answers on {subject}.", exception);
        }
        catch (NatsNoReplyException exception) when (!Ended.IsCancellationRequested)
        {
            throw new SourceException($"No answer on {subject} within {Timeout.TotalSeconds} seconds.", exception);
        }
    });

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await _connection.DisposeAsync();
    }

    /// <summary>The library does not say why a socket could not connect, so a second socket finds out.</summary>
    private static async Task<string> ExplainAsync(Uri server, Exception failure, CancellationToken cancellation)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(TimeSpan.FromSeconds(1));
        try
        {
            await socket.ConnectAsync(server.Host, server.Port, timeout.Token);
            return failure.GetBaseException().Message;
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException)
        {
            return exception is SocketException ? exception.Message : "no answer in time";
        }
    }

    private async Task<T> UseAsync<T>(Func<Task<T>> use)
    {
        try
        {
            Ended.ThrowIfCancellationRequested();
            return await use();
        }
        catch (Exception exception) when (exception is NatsException or OperationCanceledException or ObjectDisposedException)
        {
            throw new SourceException("The connection to the other server is over.", exception);
        }
    }

    private async Task ReceiveAsync(INatsSub<byte[]> subscription, Func<NatsMsg<byte[]>, Task> handler)
    {
        try
        {
            await foreach (var message in subscription.Msgs.ReadAllAsync())
            {
                await handler(message);
            }
        }
        catch (Exception)
        {
            // The handler failed on a message. The owner learns through Ended that it has to reconnect, and is then sent that message again.
            await _ended.CancelAsync();
        }
    }
}
