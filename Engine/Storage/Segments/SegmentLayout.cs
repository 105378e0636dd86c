using System.Buffers.Binary;
using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>
/// Where everything lies in a segment, which holds consecutive batches of one channel. All numbers are little endian. Nothing in
/// it depends on the silo, so replicas of a channel have the same bytes.
/// <code>
/// header, 4096 bytes                     frame
///   0  u32 magic 'BYSG'                    0  u32 bytes of the batch
///   4  u32 version                         4  u32 CRC-32C of bytes 0..4, 8..16 and the batch,
///   8  u64 group                                  seeded with group, segment and offset
///  16  u64 first sequence                  8  u64 log index of the batch
///  24  u32 CRC-32C of bytes 0..24         16  the batch
///  28  u32 zero, 32 u64 generation
///  40  zeros
/// footer of a sealed segment: index entries, then 96 bytes
/// index entry, one per 16 KiB              trailer
///   0  u64 first sequence of a batch       0  u32 magic 'BYSF'          32  u64 last sequence
///   8  i64 its timestamp                   4  u32 index entries         40  i64 first timestamp
///  16  u64 offset of its frame             8  u64 offset of the footer  48  i64 last timestamp
///                                         16  u64 group                 56  u64 log index of the last batch
///                                         24  u64 first sequence        64  XxHash128 of everything before the footer
///                                                                       80  u64 generation, 88 u32 zero
///                                                                       92  u32 CRC-32C of the footer up to here
/// </code>
/// Version 1 is a segment as it was appended, with batches as their leader stamped them, or from level 3 on <see cref="CompressedBatch"/>es.
/// Version 2 is written by compaction: it has a generation, and each batch is a <see cref="PackedBatch"/>, whose log index is that of the last batch
/// that the segment covers.
/// </summary>
internal static class SegmentLayout
{
    public const uint Magic = 0x47535942;
    public const uint FooterMagic = 0x46535942;
    public const uint Version = 1;
    public const uint PackedVersion = 2;
    public const int HeaderBytes = 4096;
    public const int HeaderCrcOffset = 24;
    public const int HeaderGenerationOffset = 32;
    public const int FrameHeaderBytes = 16;
    public const int FrameCrcOffset = 4;
    public const int FrameLogIndexOffset = 8;
    public const int IndexEntryBytes = 24;
    public const int IndexSpacingBytes = 16 << 10;
    public const int TrailerBytes = 96;
    public const int TrailerHashOffset = 64;
    public const int TrailerGenerationOffset = 80;
    public const int TrailerCrcOffset = 92;

    public static void WriteHeader(Span<byte> header, SegmentKey key)
    {
        header[..HeaderBytes].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(header, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(header[4..], key.Generation == 0 ? Version : PackedVersion);
        BinaryPrimitives.WriteUInt64LittleEndian(header[8..], key.Group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[16..], key.First);
        BinaryPrimitives.WriteUInt32LittleEndian(header[HeaderCrcOffset..], Checksum.Crc32C(header[..HeaderCrcOffset]));
        BinaryPrimitives.WriteUInt64LittleEndian(header[HeaderGenerationOffset..], key.Generation);
    }

    public static bool IsHeader(ReadOnlySpan<byte> header, SegmentKey key)
    {
        Span<byte> expected = stackalloc byte[HeaderBytes];
        WriteHeader(expected, key);
        return header[..HeaderBytes].SequenceEqual(expected);
    }

    public static void WriteFrame(Span<byte> frame, SegmentKey key, long offset, ulong logIndex, ReadOnlySpan<byte> batch)
    {
        batch.CopyTo(frame[FrameHeaderBytes..]);
        SealFrame(frame, key, offset, logIndex);
    }

    /// <summary>Writes the header of a frame whose content is already in place.</summary>
    public static void SealFrame(Span<byte> frame, SegmentKey key, long offset, ulong logIndex)
    {
        WriteFrameHeader(frame, frame.Length - FrameHeaderBytes, logIndex, crc: 0);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[FrameCrcOffset..], FrameCrc(frame, key, offset));
    }

    public static void WriteFrameHeader(Span<byte> frame, int batchBytes, ulong logIndex, uint crc)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(frame, (uint)batchBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[FrameCrcOffset..], crc);
        BinaryPrimitives.WriteUInt64LittleEndian(frame[FrameLogIndexOffset..], logIndex);
    }

    /// <summary>Bytes of the batch in the frame that begins here.</summary>
    public static uint BatchBytes(ReadOnlySpan<byte> frame) => BinaryPrimitives.ReadUInt32LittleEndian(frame);

    public static ulong LogIndex(ReadOnlySpan<byte> frame) => BinaryPrimitives.ReadUInt64LittleEndian(frame[FrameLogIndexOffset..]);

    public static uint StoredCrc(ReadOnlySpan<byte> frame) => BinaryPrimitives.ReadUInt32LittleEndian(frame[FrameCrcOffset..]);

    public static bool IsFrameWhole(ReadOnlySpan<byte> frame, SegmentKey key, long offset) => StoredCrc(frame) == FrameCrc(frame, key, offset);

    private static uint FrameCrc(ReadOnlySpan<byte> frame, SegmentKey key, long offset)
    {
        var seed = ((ulong)BatchBytes(frame) * 0x9E3779B97F4A7C15) ^ ulong.RotateLeft(LogIndex(frame), 32) ^ key.Seed ^ (ulong)offset;
        return Checksum.Crc32C(frame[FrameHeaderBytes..], Mix(seed));
    }

    /// <summary>A one-to-one mix, so that every change of length, log index or place changes the seed.</summary>
    private static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }
}
