using System.Numerics;
using System.Runtime.CompilerServices;

namespace Bayou.Gateway.Stan;

/// <summary>Writes the two messages of the hot paths, pub acks and deliveries. A field with its default value is left out, as protobuf asks.</summary>
internal static class StanWriter
{
    /// <summary>Most bytes that a message adds around subject, reply and data.</summary>
    public const int MsgProtoOverheadBytes = 64;

    /// <summary>PubAck: <c>guid=1, error=2</c>. The target must hold both and 16 bytes more.</summary>
    public static int WritePubAck(Span<byte> target, ReadOnlySpan<byte> guid, ReadOnlySpan<byte> error)
    {
        var length = WriteBytes(target, 1, guid);
        return length + WriteBytes(target[length..], 2, error);
    }

    /// <summary>MsgProto: <c>sequence=1, subject=2, reply=3, data=4, timestamp=5, redelivered=6, redeliveryCount=7</c>.</summary>
    public static int WriteMsgProto(
        Span<byte> target, ulong sequence, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> payload, long timestamp,
        uint redeliveryCount)
    {
        var length = WriteNumber(target, 1, sequence);
        length += WriteBytes(target[length..], 2, channel);
        length += WriteBytes(target[length..], 3, replyTo);
        length += WriteBytes(target[length..], 4, payload);
        length += WriteNumber(target[length..], 5, (ulong)timestamp);
        length += WriteNumber(target[length..], 6, redeliveryCount > 0 ? 1UL : 0UL);
        return length + WriteNumber(target[length..], 7, redeliveryCount);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int WriteBytes(Span<byte> target, int field, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
        {
            return 0;
        }

        target[0] = (byte)((field << 3) | 2);
        var length = 1 + WriteVarint(target[1..], (ulong)value.Length);
        value.CopyTo(target[length..]);
        return length + value.Length;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int WriteNumber(Span<byte> target, int field, ulong value)
    {
        if (value == 0)
        {
            return 0;
        }

        target[0] = (byte)(field << 3);
        return 1 + WriteVarint(target[1..], value);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int WriteVarint(Span<byte> target, ulong value)
    {
        var count = (BitOperations.Log2(value | 1) / 7) + 1;
        for (var i = 0; i < count - 1; i++)
        {
            target[i] = (byte)(value | 0x80);
            value >>= 7;
        }

        target[count - 1] = (byte)value;
        return count;
    }
}
