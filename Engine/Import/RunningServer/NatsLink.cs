using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Threading.Channels;
using NATS.Client.Core;

namespace Bayou.Import.RunningServer;

/// <summary>
/// A connection to a NATS server whose failures are <see cref="SourceException"/>s. It is not reused after an interruption, since the other server may have
/// forgotten the session: once the link has <see cref="Ended"/>, its owner opens a new one.
/// </summary>
public sealed class NatsLink : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly NatsConnection _connection;
    private readonly CancellationTokenSource _ended = new();
    private string? _refusal;

    private NatsLink(Uri server, TlsMode tls, LinkSecurity security)
    {
        _connection = new NatsConnection(new NatsOpts
        {
            Url = $"nats://{server.Host}:{server.Port}",
            AuthOpts = server.UserInfo.Split(':', 2).Select(Uri.UnescapeDataString).ToArray() switch
            {
                _ when security.User is not null || security.Token is not null || security.CredentialsFile is not null || security.KeySeedFile is not null =>
                    LoginOf(security),
                [var user, var password] => new NatsAuthOpts { Username = user, Password = password },
                [{ Length: > 0 } token] => new NatsAuthOpts { Token = token },
                _ => NatsAuthOpts.Default,
            },
            TlsOpts = new NatsTlsOpts { Mode = tls, CaFile = security.CaFile, CertFile = security.CertificateFile, KeyFile = security.KeyFile },
            SubjectEncoding = Encoding.UTF8,
            ConnectTimeout = Timeout,
            RequestTimeout = Timeout,
            CommandTimeout = Timeout,
            SubPendingChannelFullMode = BoundedChannelFullMode.Wait,
        });
        _connection.ConnectionDisconnected += async (_, _) => await _ended.CancelAsync();

        // After a refused publish the connection would stay, and acks would vanish unnoticed.
        _connection.ServerError += async (_, error) =>
        {
            _refusal = error.Message;
            await _ended.CancelAsync();
        };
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
    public static async Task<NatsLink> ConnectAsync(Uri server, CancellationToken cancellation, LinkSecurity? security = null)
    {
        security ??= new LinkSecurity();

        // By itself the library would also encrypt where a server only offers it, and fail there on a certificate that this machine does not trust.
        for (var tls = server.Scheme == "tls" || (security.CaFile ?? security.CertificateFile) is not null ? TlsMode.Require : TlsMode.Disable; ;
            tls = TlsMode.Require)
        {
            var link = new NatsLink(server, tls, security);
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

    private static NatsAuthOpts LoginOf(LinkSecurity security)
    {
        try
        {
            return new NatsAuthOpts { Username = security.User, Password = security.Password, Token = security.Token, CredsFile = security.CredentialsFile }
                .WithKeyOf(security.KeySeedFile);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new SourceException(exception.Message, exception);
        }
    }

    /// <summary>Subscribes to a subject until the result is disposed. The handler gets one message at a time.</summary>
    internal Task<IAsyncDisposable> SubscribeAsync(string subject, Func<NatsMsg<byte[]>, Task> handler) => UseAsync<IAsyncDisposable>(async () =>
    {
        var subscription = await _connection.SubscribeCoreAsync<byte[]>(subject, cancellationToken: Ended);
        _ = ReceiveAsync(subscription, handler);
        return subscription;
    });

    /// <summary>Subscribes with a handler that gets header blocks as they were sent. It runs on the reading thread.</summary>
    public Task<IAsyncDisposable> ListenAsync(string subject, RawHandler handler) => UseAsync<IAsyncDisposable>(async () =>
    {
        var listener = new RawListener(_connection, subject, handler);
        await _connection.AddSubAsync(listener, Ended);
        return listener;
    });

    /// <summary>Publishes one message.</summary>
    /// <exception cref="SourceException">The connection is over.</exception>
    public Task PublishAsync(string subject, string? replyTo, byte[] payload, IReadOnlyList<(string Name, string Value)> headers) => UseAsync(async () =>
    {
        var block = headers.Count == 0 ? null : new NatsHeaders();
        foreach (var (name, value) in headers)
        {
            block![name] = value;
        }

        await _connection.PublishAsync(subject, payload, block, replyTo, cancellationToken: Ended);
        return true;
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
            throw new SourceException($"The connection to the other server is over{(_refusal is null ? "" : $": {_refusal}")}.", exception);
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

/// <summary>Takes a message of a <see cref="NatsLink"/>, with its header block; an empty reply subject stands for none.</summary>
public delegate void RawHandler(string subject, string replyTo, byte[] headers, byte[] payload);

/// <summary>A login that replaces the one in a server's address, and the files for TLS. Null for what is not given.</summary>
public sealed class LinkSecurity
{
    public string? User { get; init; }

    public string? Password { get; init; }

    public string? Token { get; init; }

    public string? CredentialsFile { get; init; }

    public string? KeySeedFile { get; init; }

    public string? CaFile { get; init; }

    public string? CertificateFile { get; init; }

    public string? KeyFile { get; init; }
}
