using System.Buffers.Binary;
using Bayou.Records;

namespace Bayou.Import.Blocks;

/// <summary>
/// S2, the compression of nats-server's files: Snappy's frames, with longer blocks and a short form for a copy that repeats the previous distance. This class
/// writes frames without compression, which every reader accepts.
/// </summary>
public static class S2Format
{
    private const int MaxWrittenBlock = 64 * 1024;

    /// <summary>Largest uncompressed size of a frame's block.</summary>
    private const int MaxBlock = 4 * 1024 * 1024;

    private const byte Compressed = 0x00;
    private const byte Uncompressed = 0x01;

    /// <summary>Frames of this type and above may be skipped.</summary>
    private const byte FirstSkippable = 0x80;

    /// <summary>First bytes of a file.</summary>
    public static ReadOnlySpan<byte> Start => [0xff, 0x06, 0x00, 0x00, (byte)'S', (byte)'2', (byte)'s', (byte)'T', (byte)'w', (byte)'O'];

    public static void Write(Stream target, ReadOnlySpan<byte> bytes)
    {
        Span<byte> head = stackalloc byte[8];
        while (!bytes.IsEmpty)
        {
            var block = bytes[..Math.Min(bytes.Length, MaxWrittenBlock)];
            BinaryPrimitives.WriteInt32LittleEndian(head, ((block.Length + 4) << 8) | Uncompressed);
            BinaryPrimitives.WriteUInt32LittleEndian(head[4..], S2Block.ChecksumOf(block));
            target.Write(head);
            target.Write(block);
            bytes = bytes[block.Length..];
        }
    }

    /// <summary>Decompresses a file block by block. A block is valid until the next one is read.</summary>
    /// <exception cref="InvalidDataException">The file is not S2, or is damaged.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> Read(Stream source)
    {
        var (head, block) = (new byte[4], new byte[MaxBlock]);
        while (source.ReadAtLeast(head, head.Length, throwOnEndOfStream: false) is > 0 and var length)
        {
            if (length < head.Length)
            {
                throw Damaged();
            }

            var kind = head[0];
            var content = new byte[BinaryPrimitives.ReadInt32LittleEndian(head) >>> 8];
            source.ReadExactly(content);
            if (kind is Compressed or Uncompressed && content.Length >= sizeof(uint))
            {
                var data = kind == Uncompressed ? content.AsMemory(4) : block.AsMemory(0, S2Block.Decode(content.AsSpan(4), block));
                yield return BinaryPrimitives.ReadUInt32LittleEndian(content) == S2Block.ChecksumOf(data.Span) ? data : throw Damaged();
            }
            else if (kind < FirstSkippable)
            {
                throw Damaged();
            }
        }
    }

    /// <summary>The size that the content of frames says it has.</summary>
    /// <exception cref="InvalidDataException">The frames are damaged.</exception>
    internal static long SizeOf(ReadOnlySpan<byte> frames)
    {
        var size = 0L;
        for (var reader = new FieldReader(frames); !reader.Rest.IsEmpty;)
        {
            var head = reader.ReadUInt32();
            var content = new FieldReader(reader.Read(head >> 8));
            if ((byte)head is Compressed or Uncompressed)
            {
                content.ReadUInt32();
                size += ((byte)head == Compressed ? S2Block.SizeOf(content.Rest) : content.Rest.Length) is >= 0 and var length ? length : throw Damaged();
            }
        }

        return size;
    }

    /// <summary>Decompresses frames that are in memory, and returns the size of their content.</summary>
    /// <exception cref="InvalidDataException">The frames are damaged, or their content does not fit.</exception>
    internal static int Expand(ReadOnlySpan<byte> frames, Span<byte> target)
    {
        var size = 0;
        for (var reader = new FieldReader(frames); !reader.Rest.IsEmpty;)
        {
            var head = reader.ReadUInt32();
            var content = new FieldReader(reader.Read(head >> 8));
            if ((byte)head is Compressed or Uncompressed)
            {
                var checksum = content.ReadUInt32();
                var length = (byte)head == Compressed ? S2Block.Decode(content.Rest, target[size..])
                    : content.Rest.TryCopyTo(target[size..]) ? content.Rest.Length
                    : throw Damaged();
                size += checksum == S2Block.ChecksumOf(target.Slice(size, length)) ? length : throw Damaged();
            }
            else if ((byte)head < FirstSkippable)
            {
                throw Damaged();
            }
        }

        return size;
    }

    /// <summary>Decompresses a block that has no frame around it.</summary>
    /// <exception cref="InvalidDataException">The block is damaged, or expands to more than <paramref name="maxBytes"/>.</exception>
    internal static byte[] Decode(ReadOnlySpan<byte> source, int maxBytes)
    {
        var size = new FieldReader(source).ReadNumber();
        var target = size <= (ulong)maxBytes ? GC.AllocateUninitializedArray<byte>((int)size) : throw Damaged();
        S2Block.Decode(source, target);
        return target;
    }

    private static InvalidDataException Damaged() => new("compressed data are damaged");
}
