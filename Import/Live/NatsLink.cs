using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Bayou.Import.Live;

/// <summary>A connection to a NATS server. It does not reconnect: who holds it makes another one once it has <see cref="Ended"/>.</summary>
internal sealed class NatsLink : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly Socket _socket;
    private readonly SemaphoreSlim _sending = new(1, 1);
    private readonly CancellationTokenSource _ended = new();
    private readonly ConcurrentDictionary<int, Func<NatsMessage, ValueTask>> _handlers = new();
    private readonly ConcurrentDictionary<string, TaskCompletionSource<NatsMessage>> _requests = new(StringComparer.Ordinal);
    private readonly string _replies = NewInbox();
    private Stream _stream;
    private NatsReader _reader;
    private Task _receiving = Task.CompletedTask;
    private int _lastSubscription;
    private int _lastRequest;

    private NatsLink(Socket socket)
    {
        _socket = socket;
        _stream = new NetworkStream(socket, ownsSocket: true);
        _reader = new NatsReader(PipeReader.Create(_stream));
    }

    /// <summary>Cancelled when the connection ends, whichever side ended it.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Creates a unique inbox subject.</summary>
    public static string NewInbox() => $"_INBOX.{Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(11))}";

    /// <summary>
    /// Connects, with TLS if the server demands it or the address is of the scheme <c>tls</c>, and logs in with what the address names before its host:
    /// <c>user:password@</c> or <c>token@</c>.
    /// </summary>
    /// <exception cref="SourceException">The server cannot be reached, or refuses the connection.</exception>
    public static async Task<NatsLink> ConnectAsync(Uri server, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        patience.CancelAfter(Patience);
        try
        {
            await socket.ConnectAsync(server.Host, server.Port, patience.Token);
            var link = new NatsLink(socket);
            await link.LogInAsync(server, patience.Token);
            return link;
        }
        catch (Exception exception) when (
            exception is SocketException or IOException or InvalidDataException or JsonException or AuthenticationException or OperationCanceledException)
        {
            socket.Dispose();
            cancellation.ThrowIfCancellationRequested();
            var reason = exception is OperationCanceledException ? "no answer in time" : exception.Message;
            throw new SourceException($"{server.Host}:{server.Port} cannot be reached: {reason}", exception);
        }
    }

    /// <summary>Listens to a subject; returns the number of the subscription. The next message waits until the handler has done with one.</summary>
    public async Task<int> SubscribeAsync(string subject, Func<NatsMessage, ValueTask> handler)
    {
        var number = Interlocked.Increment(ref _lastSubscription);
        _handlers[number] = handler;
        await SendAsync(Encoding.UTF8.GetBytes($"SUB {subject} {number}\r\n"));
        return number;
    }

    public async Task UnsubscribeAsync(int subscription)
    {
        _handlers.TryRemove(subscription, out _);
        await SendAsync(Encoding.UTF8.GetBytes($"UNSUB {subscription}\r\n"));
    }

    /// <summary>The bytes that publish a message; several may be sent together.</summary>
    public static byte[] Publish(string subject, byte[] payload, string replyTo = "") =>
        [.. Encoding.UTF8.GetBytes($"PUB {subject} {replyTo} {payload.Length}\r\n"), .. payload, .. "\r\n"u8];

    /// <exception cref="SourceException">The connection is over.</exception>
    public async Task SendAsync(ReadOnlyMemory<byte> operations)
    {
        await _sending.WaitAsync();
        try
        {
            await _stream.WriteAsync(operations);
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            throw Over(exception);
        }
        finally
        {
            _sending.Release();
        }
    }

    /// <summary>Asks, and waits for the answer.</summary>
    /// <exception cref="SourceException">There is none, or the connection is over.</exception>
    public async Task<byte[]> RequestAsync(string subject, byte[] payload)
    {
        var replyTo = $"{_replies}.{Interlocked.Increment(ref _lastRequest)}";
        var answer = new TaskCompletionSource<NatsMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        _requests[replyTo] = answer;
        try
        {
            await SendAsync(Publish(subject, payload, replyTo));
            var message = await answer.Task.WaitAsync(Patience, Ended);
            return message.IsUnanswered ? throw new SourceException($"Nobody answers on {subject}.") : message.Payload;
        }
        catch (TimeoutException exception)
        {
            throw new SourceException($"No answer on {subject} within {Patience.TotalSeconds} seconds.", exception);
        }
        catch (OperationCanceledException exception)
        {
            throw Over(exception);
        }
        finally
        {
            _requests.TryRemove(replyTo, out _);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _socket.Dispose();
        await _receiving;
        _stream.Dispose();
    }

    private static SourceException Over(Exception cause) => new("The connection to the other server is over.", cause);

    private async Task LogInAsync(Uri server, CancellationToken cancellation)
    {
        var info = await _reader.ReadLineAsync(cancellation);
        if (info?.StartsWith("INFO ", StringComparison.Ordinal) != true)
        {
            throw new InvalidDataException("what answers is no NATS server");
        }

        if (server.Scheme == "tls" || (JsonElement.Parse(info["INFO ".Length..]).TryGetProperty("tls_required", out var isRequired) && isRequired.GetBoolean()))
        {
            // The greeting is all that comes in the clear, so the reader has taken nothing of what follows.
            var encrypted = new SslStream(_stream);
            await encrypted.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = server.Host }, cancellation);
            (_stream, _reader) = (encrypted, new NatsReader(PipeReader.Create(encrypted)));
        }

        var login = server.UserInfo.Split(':', 2).Select(Uri.UnescapeDataString).ToArray();
        var connect = new Dictionary<string, object>
        {
            ["verbose"] = false, ["pedantic"] = false, ["lang"] = "bayou", ["version"] = "1", ["protocol"] = 1, ["headers"] = true, ["no_responders"] = true,
        };
        if (login is [var user, var password])
        {
            (connect["user"], connect["pass"]) = (user, password);
        }
        else if (login[0].Length > 0)
        {
            connect["auth_token"] = login[0];
        }

        await _stream.WriteAsync(Encoding.UTF8.GetBytes($"CONNECT {JsonSerializer.Serialize(connect)}\r\nPING\r\n"), cancellation);
        while (await _reader.ReadLineAsync(cancellation) is var line && line != "PONG")
        {
            if (line is null || line.StartsWith("-ERR", StringComparison.Ordinal))
            {
                throw new InvalidDataException(line ?? "it closed the connection");
            }
        }

        _receiving = ReceiveAsync();
        await SubscribeAsync($"{_replies}.*", OnReply);
    }

    private async Task ReceiveAsync()
    {
        try
        {
            while (await _reader.ReadLineAsync(CancellationToken.None) is { } line && !line.StartsWith("-ERR", StringComparison.Ordinal))
            {
                if (line.StartsWith("MSG ", StringComparison.Ordinal) || line.StartsWith("HMSG ", StringComparison.Ordinal))
                {
                    var (subscription, message) = await _reader.ReadMessageAsync(line, CancellationToken.None);
                    if (_handlers.TryGetValue(subscription, out var handler))
                    {
                        await handler(message);
                    }
                }
                else if (line == "PING")
                {
                    await SendAsync("PONG\r\n"u8.ToArray());
                }
            }
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException or InvalidDataException or FormatException or SourceException)
        {
            // Waiting callers learn below, through Ended, that the connection is over.
        }

        _socket.Dispose();
        await _ended.CancelAsync();
    }

    private ValueTask OnReply(NatsMessage message)
    {
        if (_requests.TryGetValue(message.Subject, out var answer))
        {
            answer.TrySetResult(message);
        }

        return ValueTask.CompletedTask;
    }
}
