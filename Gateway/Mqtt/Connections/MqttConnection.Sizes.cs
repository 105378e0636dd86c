using System.Buffers.Binary;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Mqtt.Packets;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>
/// Handles messages beyond the size limits of NATS messages, which hold since they are routed to the same servers. Such a message is acknowledged and dropped,
/// or a lasting client would send it again on each connection. Only a client of version 5 that exceeds the size that it was told is closed.
/// </summary>
internal sealed partial class MqttConnection
{
    /// <summary>The bytes of an oversized packet that are yet to come, with its QoS and its packet id.</summary>
    private (int Count, byte Qos, ushort Id) _skipped;

    private bool _hasLoggedMisfit;
    private bool _hasLoggedTooLarge;

    /// <summary>Why a message does not fit; null if it does.</summary>
    private MqttException? FindMisfit(ReadOnlySpan<byte> subject, int contentBytes) =>
        subject.Length > _maxSubjectBytes ? new(ReasonCode.TopicNameInvalid, $"a topic is longer than the {_maxSubjectBytes} bytes of max_control_line")
        : contentBytes > _maxPayloadBytes ? TooLarge()
        : null;

    private MqttException TooLarge() => new(ReasonCode.PacketTooLarge, $"a message is larger than the {_maxPayloadBytes} bytes of max_payload");

    private void RefuseMisfit(MqttException misfit, byte qos, ushort id)
    {
        CountLimit("mqtt.message_size");
        if (!_hasLoggedMisfit)
        {
            _hasLoggedMisfit = true;
            LogMisfit(logger, Connection, misfit.Message);
        }

        if (qos > 0 && !_isPassingOver)
        {
            JoinRound();
            var reason = misfit.Reason == ReasonCode.PacketTooLarge ? ReasonCode.ImplementationSpecificError : misfit.Reason;
            _acks.Add(new AckPacket(qos == 1 ? PacketKind.PubAck : PacketKind.PubRec, id, reason));
        }
    }

    /// <summary>The standard has such a message dropped as if it were delivered. Any thread.</summary>
    private void CountTooLargeForClient()
    {
        CountLimit("mqtt.packet_size");
        if (!Interlocked.Exchange(ref _hasLoggedTooLarge, true))
        {
            LogMisfit(logger, Connection, "a message for this client is larger than its Maximum Packet Size");
        }
    }

    /// <summary>Reads the beginning of an oversized PUBLISH, whose body is then skipped. Returns the bytes that this needs if some are missing.</summary>
    private int? BeginSkipping(int flags, ReadOnlySpan<byte> begun, int length)
    {
        var topicBytes = begun.Length < sizeof(ushort) ? 0 : BinaryPrimitives.ReadUInt16BigEndian(begun);
        var needed = Math.Min(length, sizeof(ushort) + topicBytes + sizeof(ushort));
        if (begun.Length < needed)
        {
            return needed;
        }

        var packet = new PublishPacket(flags, begun[..needed], isVersion5: false);
        _skipped = (length, packet.Qos, packet.Id);
        return null;
    }

    /// <summary>Passes over bytes of the oversized packet, and returns their number. It is answered behind its last byte.</summary>
    private int Skip(int available)
    {
        var count = Math.Min(available, _skipped.Count);
        _skipped.Count -= count;
        if (_skipped.Count == 0)
        {
            RefuseMisfit(TooLarge(), _skipped.Qos, _skipped.Id);
        }

        return count;
    }

    [LoggerMessage(3404, LogLevel.Warning, "{Connection} - MQTT message is dropped, and further such ones are only counted: {Reason}")]
    private static partial void LogMisfit(ILogger logger, ClientConnection connection, string reason);
}
