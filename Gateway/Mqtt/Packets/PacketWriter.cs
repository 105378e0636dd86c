using System.Buffers;
using System.Buffers.Binary;

namespace Bayou.Gateway.Mqtt.Packets;

/// <summary>Writes the packets of the server, and the fields of all packets.</summary>
internal static class PacketWriter
{
    /// <summary>The largest number of variable length, and so the longest packet after its first bytes.</summary>
    public const int MaxVarInt = (1 << 28) - 1;

    public const int MaxAckBytes = 5;

    public static ReadOnlySpan<byte> PingResp => [(byte)PacketKind.PingResp << 4, 0];

    public static int MeasureVarInt(int value) => value < 1 << 7 ? 1 : value < 1 << 14 ? 2 : value < 1 << 21 ? 3 : 4;

    /// <summary>Writes a number of variable length, and returns its length.</summary>
    public static int WriteVarInt(Span<byte> target, int value)
    {
        var length = 0;
        for (; value >= 0x80; value >>= 7)
        {
            target[length++] = (byte)(value | 0x80);
        }

        target[length] = (byte)value;
        return length + 1;
    }

    /// <summary>Writes an acknowledgement, and returns its length. Only version 5 has a reason.</summary>
    public static int WriteAck(Span<byte> target, AckPacket ack, bool isVersion5)
    {
        var hasReason = isVersion5 && ack.Reason != ReasonCode.Success;
        target[0] = (byte)(((int)ack.Kind << 4) | (ack.Kind == PacketKind.PubRel ? 2 : 0));
        target[1] = (byte)(hasReason ? 3 : 2);
        BinaryPrimitives.WriteUInt16BigEndian(target[2..], ack.Id);
        target[4] = (byte)ack.Reason;
        return hasReason ? 5 : 4;
    }

    /// <summary>The answer to CONNECT; empty for a reason that version 3.1.1 cannot give.</summary>
    public static byte[] ConnAck(bool isVersion5, ReasonCode reason, bool hasSession = false, ReadOnlySpan<byte> properties = default)
    {
        // CONNACK allows only some reason codes, while a connection can fail for any reason before it.
        reason = reason switch
        {
            ReasonCode.ServerShuttingDown or ReasonCode.SessionTakenOver or ReasonCode.AdministrativeAction or ReasonCode.KeepAliveTimeout =>
                ReasonCode.ServerUnavailable,
            ReasonCode.MaximumConnectTime => ReasonCode.NotAuthorized,
            _ => reason,
        };
        var flags = (byte)(hasSession ? 1 : 0);
        if (isVersion5)
        {
            return Packet(PacketKind.ConnAck, [flags, (byte)reason, .. VarInt(properties.Length), .. properties]);
        }

        byte? code = reason switch
        {
            ReasonCode.Success => 0,
            ReasonCode.UnsupportedProtocolVersion => 1,
            ReasonCode.ClientIdentifierNotValid => 2,
            ReasonCode.ServerUnavailable or ReasonCode.ServerBusy or ReasonCode.QuotaExceeded => 3,
            ReasonCode.NotAuthorized => 5,
            _ => null,
        };
        return code is { } known ? Packet(PacketKind.ConnAck, [flags, known]) : [];
    }

    /// <param name="isVersion5">Whether the client has version 5.</param>
    /// <param name="id">The id of the SUBSCRIBE.</param>
    /// <param name="results">For each filter the granted QoS, or the reason for its refusal.</param>
    public static byte[] SubAck(bool isVersion5, ushort id, IEnumerable<ReasonCode> results) => isVersion5
        ? Packet(PacketKind.SubAck, [(byte)(id >> 8), (byte)id, 0, .. results.Select(static result => (byte)result)])
        : Packet(PacketKind.SubAck, [(byte)(id >> 8), (byte)id, .. results.Select(static result => Math.Min((byte)result, (byte)0x80))]);

    public static byte[] UnsubAck(bool isVersion5, ushort id, IEnumerable<ReasonCode> results) => isVersion5
        ? Packet(PacketKind.UnsubAck, [(byte)(id >> 8), (byte)id, 0, .. results.Select(static result => (byte)result)])
        : Packet(PacketKind.UnsubAck, [(byte)(id >> 8), (byte)id]);

    /// <summary>The last packet to a client of version 5. Only a CONNACK may say that the server is unavailable.</summary>
    public static byte[] Disconnect(ReasonCode reason) =>
        Packet(PacketKind.Disconnect, [(byte)(reason == ReasonCode.ServerUnavailable ? ReasonCode.ServerBusy : reason)]);

    /// <summary>Writes a property that is a number, in the size that its kind has.</summary>
    public static void Write(this IBufferWriter<byte> target, Property kind, uint number)
    {
        var span = target.GetSpan(1 + sizeof(uint));
        span[0] = (byte)kind;
        var size = kind switch
        {
            Property.SubscriptionIdentifier => WriteVarInt(span[1..], (int)number),
            Property.PayloadFormat or Property.MaximumQos => 1,
            Property.ReceiveMaximum or Property.ServerKeepAlive or Property.TopicAlias or Property.TopicAliasMaximum => sizeof(ushort),
            _ => sizeof(uint),
        };
        for (var i = 0; i < size && kind != Property.SubscriptionIdentifier; i++)
        {
            span[size - i] = (byte)(number >> (8 * i));
        }

        target.Advance(1 + size);
    }

    /// <summary>Writes a property that is a text or binary data, or the name of a user property.</summary>
    public static void Write(this IBufferWriter<byte> target, Property kind, ReadOnlySpan<byte> value)
    {
        target.Write([(byte)kind]);
        target.WriteBinary(value);
    }

    public static void WriteBinary(this IBufferWriter<byte> target, ReadOnlySpan<byte> value)
    {
        target.Write([(byte)(value.Length >> 8), (byte)value.Length]);
        target.Write(value);
    }

    private static byte[] Packet(PacketKind kind, ReadOnlySpan<byte> body) => [(byte)((int)kind << 4), .. VarInt(body.Length), .. body];

    private static byte[] VarInt(int value)
    {
        var bytes = new byte[MeasureVarInt(value)];
        WriteVarInt(bytes, value);
        return bytes;
    }
}
