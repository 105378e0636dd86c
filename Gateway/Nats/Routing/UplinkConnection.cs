using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Routing;

/// <summary>The connection of this server to a NATS server, as a client. All that streaming clients send and get goes over it.</summary>
internal sealed partial class UplinkConnection : Peer
{
    private readonly RouteUrl _url;
    private readonly long _roomBytes;
    private readonly ILogger _logger;
    private int _maxPayloadBytes;

    public UplinkConnection(
        ConnectionId id, IConnectionTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics, RouteUrl url,
        long roomBytes, ILogger logger)
        : base(ConnectionKind.Uplink, id, transport, outbound, router, statistics)
    {
        _url = url;
        _roomBytes = roomBytes;
        _logger = logger;
    }

    /// <summary>The largest payload that the other side takes; more would end the connection.</summary>
    public int MaxPayloadBytes
    {
        get => Volatile.Read(ref _maxPayloadBytes);
        set => Volatile.Write(ref _maxPayloadBytes, value);
    }

    /// <summary>
    /// Whether deliveries may be written. All clients share this connection, and may be due many messages just after it opens. Deliveries that find
    /// no room are sent later, whereas a single client's connection would be closed. Answers and heartbeats need no room.
    /// </summary>
    public bool HasRoom => PendingBytes < _roomBytes;

    /// <summary>Whether the message fits the remote server's payload limit; logs a warning if not.</summary>
    public bool Accepts(in PublishedMessage message)
    {
        if (message.Payload.Length <= MaxPayloadBytes)
        {
            return true;
        }

        LogTooLarge(_logger, this, message.Payload.Length, Encoding.UTF8.GetString(message.Subject), MaxPayloadBytes);
        return false;
    }

    /// <summary>The connection's name in log lines.</summary>
    public override string ToString() => _url.Address;

    /// <summary>Does nothing: the subscriptions outlive the connection, and are repeated on the next one.</summary>
    private protected override void EndInterest()
    {
    }

    [LoggerMessage(1401, LogLevel.Warning, "{Uplink} - Message to {Subject} dropped: {Bytes} bytes exceed max_payload {MaxBytes} of the NATS server")]
    private static partial void LogTooLarge(ILogger logger, UplinkConnection uplink, int bytes, string subject, int maxBytes);
}
