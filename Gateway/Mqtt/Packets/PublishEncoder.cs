using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Mqtt.Packets;

/// <summary>The fields of a PUBLISH that depend on its receiver.</summary>
internal readonly record struct PublishFlags(byte Qos = 0, ushort Id = 0, bool IsRetained = false, bool IsDuplicate = false);

/// <summary>Writes a PUBLISH with a message's payload straight into the outbound queue.</summary>
internal readonly ref struct PublishEncoder(ReadOnlySpan<byte> topic, PublishFlags flags, ReadOnlySpan<byte> properties, bool isVersion5) : IMessageEncoder
{
    private readonly ReadOnlySpan<byte> _topic = topic;
    private readonly ReadOnlySpan<byte> _properties = properties;

    public bool WithHeaders => false;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Measure(scoped in PublishedMessage message)
    {
        var body = MeasureBody(message);
        return 1 + PacketWriter.MeasureVarInt(body) + body;
    }

    public bool TryTake() => true;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Write(scoped Span<byte> destination, scoped in PublishedMessage message)
    {
        destination[0] = (byte)(((int)PacketKind.Publish << 4) | (flags.IsDuplicate ? 8 : 0) | (flags.Qos << 1) | (flags.IsRetained ? 1 : 0));
        var at = 1 + PacketWriter.WriteVarInt(destination[1..], MeasureBody(message));
        BinaryPrimitives.WriteUInt16BigEndian(destination[at..], (ushort)_topic.Length);
        _topic.CopyTo(destination[(at + sizeof(ushort))..]);
        at += sizeof(ushort) + _topic.Length;
        if (flags.Qos > 0)
        {
            BinaryPrimitives.WriteUInt16BigEndian(destination[at..], flags.Id);
            at += sizeof(ushort);
        }

        if (isVersion5)
        {
            at += PacketWriter.WriteVarInt(destination[at..], _properties.Length);
            _properties.CopyTo(destination[at..]);
            at += _properties.Length;
        }

        message.Payload.CopyTo(destination[at..]);
        return at + message.Payload.Length;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int MeasureBody(scoped in PublishedMessage message) => sizeof(ushort) + _topic.Length + (flags.Qos > 0 ? sizeof(ushort) : 0)
        + (isVersion5 ? PacketWriter.MeasureVarInt(_properties.Length) + _properties.Length : 0) + message.Payload.Length;
}
