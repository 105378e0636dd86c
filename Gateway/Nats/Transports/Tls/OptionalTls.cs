using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>Tells calls with TLS from those without, on a port between servers that takes both for a while. The caller speaks first in either case.</summary>
public static class OptionalTls
{
    /// <summary>A record of a handshake begins with its type and a version. No route, link or Orleans connection begins like that.</summary>
    private const int TellingBytes = 3;

    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(5);

    /// <summary>Passes a connection on by its first bytes, which stay unread. A caller that sends none is dropped.</summary>
    public static async Task SortAsync(ConnectionContext connection, ConnectionDelegate secure, ConnectionDelegate plain, TimeProvider time)
    {
        bool isSecure;
        try
        {
            using var limit = new CancellationTokenSource(TimeLimit, time);
            var first = (await connection.Transport.Input.ReadAtLeastAsync(TellingBytes, limit.Token)).Buffer;
            isSecure = first.Slice(0, Math.Min(first.Length, TellingBytes)).ToArray() is [0x16, 0x03, >= 1 and <= 4];
            connection.Transport.Input.AdvanceTo(first.Start);
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            // The caller is silent, or has hung up.
            return;
        }

        await (isSecure ? secure : plain)(connection);
    }
}
