using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Listeners;

/// <summary>Limits TLS handshakes per second, so that they cannot keep a listener busy. Handshakes beyond the limit are refused.</summary>
/// <param name="kind">The kind of connection, as in <see cref="HandshakeWatch"/>.</param>
/// <param name="limit">Returns the current limit of handshakes per second; 0 for no limit.</param>
/// <param name="time">Clock for the one-second window.</param>
/// <param name="logger">Gets at most one warning per second.</param>
internal sealed partial class HandshakeLimit(string kind, Func<int> limit, TimeProvider time, ILogger<HandshakeLimit> logger)
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(1);

    private static readonly byte[] Refusal = [.. "-ERR 'Connection throttling is active. Please try again later.'\r\n"u8];

    private readonly Lock _gate = new();
    private long? _begin;
    private int _count;

    /// <summary>Middleware before the handshake. Clients are told why they are refused; other peers expect no plaintext.</summary>
    public ConnectionDelegate Before(ConnectionDelegate handshake) => async connection =>
    {
        if (TryBegin())
        {
            await handshake(connection);
        }
        else if (kind.Length == 0)
        {
            await connection.Transport.Output.WriteAsync(Refusal);
        }
    };

    /// <summary>Counts a handshake; false if it is one too many.</summary>
    internal bool TryBegin()
    {
        var max = limit();
        if (max <= 0)
        {
            return true;
        }

        lock (_gate)
        {
            if (_begin is not { } begin || time.GetElapsedTime(begin) >= Window)
            {
                (_begin, _count) = (time.GetTimestamp(), 0);
            }

            if (++_count <= max)
            {
                return true;
            }

            if (_count > max + 1)
            {
                return false;
            }
        }

        LogFull(kind, max);
        return false;
    }

    [LoggerMessage(1323, LogLevel.Warning, "More than {Limit} TLS {Kind}handshakes in a second: the others of this second are refused")]
    private partial void LogFull(string kind, int limit);
}
