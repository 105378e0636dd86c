using System.Buffers;
using System.Buffers.Binary;
using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>
/// The file beside a sealed segment that holds its index: a row of parts, each with its length (u32), its checksum (u32) and its bytes. The checksum is seeded
/// with the segment's hash, so the index of other bytes is never taken. The file is not synced: it can be made again from the segment.
/// </summary>
internal static class IndexFile
{
    private const int PartHeaderBytes = 8;

    public static void Write(IDisk disk, string path, Hash128 segmentHash, ReadOnlyMemory<byte>[] parts)
    {
        disk.Delete(path);
        using var file = disk.Open(path, create: true);
        Span<byte> header = stackalloc byte[PartHeaderBytes];
        var offset = 0L;
        for (var part = 0; part < parts.Length; part++)
        {
            var bytes = parts[part].Span;
            BinaryPrimitives.WriteInt32LittleEndian(header, bytes.Length);
            BinaryPrimitives.WriteUInt32LittleEndian(header[4..], ChecksumOf(bytes, segmentHash, part));
            file.Write(header, offset);
            file.Write(bytes, offset + PartHeaderBytes);
            offset += PartHeaderBytes + bytes.Length;
        }
    }

    /// <summary>Replaces the content of <paramref name="target"/> with one part. False if the file is missing, unreadable, cut or damaged.</summary>
    public static bool TryRead(IDisk disk, string path, Hash128 segmentHash, int part, ArrayBufferWriter<byte> target)
    {
        try
        {
            using var file = disk.Open(path);
            Span<byte> header = stackalloc byte[PartHeaderBytes];
            var (offset, length) = (0L, 0);
            for (var i = 0; i <= part; i++)
            {
                offset += length;
                length = file.Read(header, offset) == PartHeaderBytes ? BinaryPrimitives.ReadInt32LittleEndian(header) : -1;
                offset += PartHeaderBytes;
                if (length < 0 || length > file.Length - offset)
                {
                    return false;
                }
            }

            target.ResetWrittenCount();
            target.Advance(file.Read(target.GetSpan(length)[..length], offset));
            return target.WrittenCount == length && ChecksumOf(target.WrittenSpan, segmentHash, part) == BinaryPrimitives.ReadUInt32LittleEndian(header[4..]);
        }
        catch (IOException)
        {
            // The segment is read instead, and reports a disk that fails.
            return false;
        }
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> bytes, Hash128 segmentHash, int part) => Checksum.Crc32C(bytes, segmentHash.Lower + (ulong)part);
}
