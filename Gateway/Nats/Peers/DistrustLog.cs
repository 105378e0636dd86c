using System.Net;
using Bayou.Gateway.Peers.Dialing;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers;

/// <summary>
/// Logs the servers that hang up between the TLS handshake and their first line, as earlier releases do that refuse this server's certificate. They come
/// back every second, and a health probe can look the same, so each address is an error once an hour, and only a few are. Any thread.
/// </summary>
internal sealed partial class DistrustLog(TimeProvider time, ILogger logger)
{
    private const int MaxAddresses = 16;
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private readonly HashSet<(string Kind, IPAddress? Address, bool IsDialed)> _reported = [];
    private long _begun = time.GetTimestamp();

    /// <param name="kind">The kind of connection, in nats-server's word.</param>
    /// <param name="other">The other side.</param>
    /// <param name="isDialed">Whether this server has dialed.</param>
    public void Note(string kind, IPEndPoint? other, bool isDialed = false)
    {
        bool isNew;
        lock (_gate)
        {
            if (time.GetElapsedTime(_begun) >= Interval)
            {
                _reported.Clear();
                _begun = time.GetTimestamp();
            }

            isNew = _reported.Count < MaxAddresses && _reported.Add((kind, other?.Address, isDialed));
        }

        var cause = isDialed ? PeerConnector.RefusalCause : "it distrusts this server's certificate, or is a probe";
        LogHungUp(logger, isNew ? LogLevel.Error : LogLevel.Debug, other, kind, cause);
    }

    [LoggerMessage(EventId = 1326, Message = "{Address} - TLS {Kind} handshake error: the other side hung up after the handshake: {Cause}")]
    private static partial void LogHungUp(ILogger logger, LogLevel level, IPEndPoint? address, string kind, string cause);
}
