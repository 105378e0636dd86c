using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Channels;

/// <summary>
/// Request of a gateway in a process of its own to a silo, over a link. Numbers are little endian.
/// <code>
///   u64 number   u8 kind   u16 length, name of a channel   content
/// </code>
/// Answers are <see cref="Channels.Wire.PublishAnswer"/>.
/// </summary>
internal readonly record struct ChannelRequest(ulong Number, ChannelRequestKind Kind, ChannelName Channel, Memory<byte> Content)
{
    private const int FixedBytes = 11;

    /// <summary>Bytes before the content.</summary>
    public static int HeadBytes(ReadOnlySpan<byte> channel) => FixedBytes + channel.Length;

    /// <summary>Writes the header that precedes the content.</summary>
    public static void WriteHead(Span<byte> target, ulong number, ChannelRequestKind kind, ReadOnlySpan<byte> channel)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(target, number);
        target[8] = (byte)kind;
        BinaryPrimitives.WriteUInt16LittleEndian(target[9..], checked((ushort)channel.Length));
        channel.CopyTo(target[FixedBytes..]);
    }

    /// <exception cref="InvalidDataException">The frame is not a request.</exception>
    public static ChannelRequest Read(ReadOnlyMemory<byte> frame)
    {
        var bytes = frame.Span;
        if (bytes.Length < FixedBytes || FixedBytes + BinaryPrimitives.ReadUInt16LittleEndian(bytes[9..]) is var head && bytes.Length < head)
        {
            throw new InvalidDataException("A gateway sent what is no request.");
        }

        // The receiver owns the frame, so the content may be writable: a leader stamps a batch in place.
        return new ChannelRequest(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes), (ChannelRequestKind)bytes[8], new ChannelName(Encoding.UTF8.GetString(bytes[FixedBytes..head])),
            MemoryMarshal.AsMemory(frame[head..]));
    }
}

/// <summary>Kinds of requests, as they are sent.</summary>
internal enum ChannelRequestKind : byte
{
    /// <summary>Which silo leads the channel?</summary>
    Locate = 1,

    /// <summary>Append a batch to the channel.</summary>
    Append = 2,

    /// <summary>Take acks for a subscription, which names its channel by its group.</summary>
    Acknowledge = 3,
}
