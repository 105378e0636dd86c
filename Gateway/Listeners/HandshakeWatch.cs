using System.Net.Security;
using Bayou.Gateway.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Listeners;

/// <summary>Says which handshakes failed: Kestrel ends such a connection without a line that an operator would see.</summary>
/// <param name="options">How long it may take.</param>
/// <param name="kind">Whose handshakes they are, as the log has it; empty for clients', otherwise with a blank behind it.</param>
/// <param name="time">Tells whether it took too long.</param>
/// <param name="logger">Is told.</param>
internal sealed partial class HandshakeWatch(TlsOptions options, string kind, TimeProvider time, ILogger<HandshakeWatch> logger)
{
    /// <summary>The timer that ends a handshake is a coarse one.</summary>
    private static readonly TimeSpan TimerSlack = TimeSpan.FromMilliseconds(50);

    /// <summary>Goes before the handshake.</summary>
    public ConnectionDelegate Before(ConnectionDelegate handshake) => connection => WatchAsync(connection, handshake);

    /// <summary>Options for the handshake, once the other side has begun it.</summary>
    public static SslServerAuthenticationOptions Begin(ConnectionContext connection, TlsHandshake handshake, string host)
    {
        var progress = connection.Features.Get<Progress>()!;
        progress.Failure = "the other side refused this server's certificate, or they have no version or cipher suite in common";
        return handshake.Accept(refusal => progress.Failure = refusal, host, connection.Features.Get<ClientHello>());
    }

    /// <summary>Goes behind it.</summary>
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

        // A client that was greeted has been given its number; others get one behind the handshake only.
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

        /// <summary>Why it failed, if it did.</summary>
        public string Failure { get; set; } = "the other side began no handshake";
    }
}
