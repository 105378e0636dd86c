using System.Net.Security;
using Bayou.Gateway.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Listeners;

/// <summary>Logs failed handshakes, because Kestrel ends such connections without a log line that an operator would see.</summary>
/// <param name="options">Gives the handshake timeout.</param>
/// <param name="kind">The kind of connection, for the log: empty for clients, otherwise with a trailing space.</param>
/// <param name="time">Clock that detects a timeout.</param>
/// <param name="logger">Logs the failures.</param>
internal sealed partial class HandshakeWatch(TlsOptions options, string kind, TimeProvider time, ILogger<HandshakeWatch> logger)
{
    /// <summary>Tolerance for the coarse timer that ends a handshake.</summary>
    private static readonly TimeSpan TimerSlack = TimeSpan.FromMilliseconds(50);

    /// <summary>Middleware before the handshake.</summary>
    public ConnectionDelegate Before(ConnectionDelegate handshake) => connection => WatchAsync(connection, handshake);

    /// <summary>Options for the handshake, once the other side has begun it.</summary>
    public static SslServerAuthenticationOptions Begin(ConnectionContext connection, TlsHandshake handshake, string host)
    {
        var progress = connection.Features.Get<Progress>()!;
        progress.Failure = "the other side refused this server's certificate, or they have no version or cipher suite in common";
        return handshake.Accept(refusal => progress.Failure = refusal, host, connection.Features.Get<ClientHello>());
    }

    /// <summary>Middleware after the handshake, which marks it as successful.</summary>
    public static ConnectionDelegate Behind(ConnectionDelegate next) => connection =>
    {
        connection.Features.Get<Progress>()!.IsDone = true;
        return next(connection);
    };

    private async Task WatchAsync(ConnectionContext connection, ConnectionDelegate handshake)
    {
        var progress = new Progress();
        connection.Features.Set(progress);
        var begin = time.GetTimestamp();
        await handshake(connection);
        if (progress.IsDone)
        {
            return;
        }

        // A greeted client already has its id; other connections get one only after the handshake.
        var number = connection.Features.Get<GreetedClient>() is { } client ? $" - cid:{client.Greeting.Id}" : "";
        var name = $"{connection.RemoteEndPoint}{number}";
        if (time.GetElapsedTime(begin) < options.Timeout - TimerSlack)
        {
            LogFailed(name, kind, progress.Failure);
        }
        else
        {
            LogTimeout(name, kind);
        }
    }

    [LoggerMessage(1320, LogLevel.Error, "{Connection} - TLS {Kind}handshake error: {Reason}")]
    private partial void LogFailed(string connection, string kind, string reason);

    [LoggerMessage(1321, LogLevel.Error, "{Connection} - TLS {Kind}handshake timeout")]
    private partial void LogTimeout(string connection, string kind);

    private sealed class Progress
    {
        public bool IsDone { get; set; }

        /// <summary>The reason to log if the handshake fails.</summary>
        public string Failure { get; set; } = "the other side began no handshake";
    }
}
