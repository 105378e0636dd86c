using System.Buffers.Binary;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>
/// Stands in the journal for an entry whose bytes are durable in a frame of a segment. All numbers are little endian.
/// <code>
///   0  u64 first sequence of the segment   16  u32 bytes of the entry
///   8  i64 offset of the frame             20  u32 checksum of the frame
/// </code>
/// </summary>
internal readonly record struct FrameReference(ulong LogIndex, ulong Segment, long Offset, int Length, uint Crc)
{
    public const int Bytes = 24;

    /// <summary>The format level that has references.</summary>
    public const int Level = 3;

    public static FrameReference Read(ulong logIndex, ReadOnlySpan<byte> bytes) => new(
        logIndex,
        BinaryPrimitives.ReadUInt64LittleEndian(bytes),
        BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[16..]),
        BinaryPrimitives.ReadUInt32LittleEndian(bytes[20..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Segment);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], Offset);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], Length);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[20..], Crc);
    }

    /// <summary>Reads the entry's bytes from the segment's file; false if the frame is missing, damaged or another one.</summary>
    public bool TryFollow(IDiskFile file, SegmentKey key, out ReadOnlyMemory<byte> data)
    {
        var frame = GC.AllocateUninitializedArray<byte>(SegmentLayout.FrameHeaderBytes + Length);
        data = frame.AsMemory(SegmentLayout.FrameHeaderBytes);
        return file.Read(frame, Offset) == frame.Length && SegmentLayout.StoredCrc(frame) == Crc && SegmentLayout.IsFrameWhole(frame, key, Offset);
    }
}

/// <summary>The frame that an entry will get when it is applied.</summary>
/// <param name="Entry">Holds a batch.</param>
/// <param name="Term">The term that the batch is stamped with.</param>
/// <param name="Segment">First sequence of the segment.</param>
/// <param name="Offset">Offset of the frame.</param>
internal readonly record struct PlannedFrame(JournalEntry Entry, ulong Term, ulong Segment, long Offset);
