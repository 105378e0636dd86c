using System.Buffers.Binary;
using System.Numerics;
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
            BinaryPrimitives.WriteUInt32LittleEndian(head[4..], ChecksumOf(block));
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
                var data = kind == Uncompressed ? content.AsMemory(4) : block.AsMemory(0, Decode(content.AsSpan(4), block));
                yield return BinaryPrimitives.ReadUInt32LittleEndian(content) == ChecksumOf(data.Span) ? data : throw Damaged();
            }
            else if (kind < FirstSkippable)
            {
                throw Damaged();
            }
        }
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
                var length = (byte)head == Compressed ? Decode(content.Rest, target[size..])
                    : content.Rest.TryCopyTo(target[size..]) ? content.Rest.Length
                    : throw Damaged();
                size += checksum == ChecksumOf(target.Slice(size, length)) ? length : throw Damaged();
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
        Decode(source, target);
        return target;
    }

    /// <summary>Decompresses a block and returns its size.</summary>
    private static int Decode(ReadOnlySpan<byte> source, Span<byte> target)
    {
        try
        {
            var size = (int)ReadSize(ref source);
            target = target[..size];
            var (at, distance) = (0, 0);
            while (!source.IsEmpty)
            {
                var tag = source[0];
                if ((tag & 3) == 0)
                {
                    var literal = ReadLiteralLength(ref source);
                    source[..literal].CopyTo(target[at..]);
                    source = source[literal..];
                    at += literal;
                    continue;
                }

                var length = ReadCopy(ref source, ref distance);
                if (distance <= 0 || distance > at || length > size - at)
                {
                    throw Damaged();
                }

                // A copy that is longer than its distance repeats what it has just written.
                for (var (from, end) = (at - distance, at + length); at < end;)
                {
                    var piece = Math.Min(at - from, end - at);
                    target.Slice(from, piece).CopyTo(target[at..]);
                    at += piece;
                }
            }

            return at == size ? size : throw Damaged();
        }
        catch (Exception exception) when (exception is ArgumentException or IndexOutOfRangeException)
        {
            throw Damaged();
        }
    }

    private static int ReadLiteralLength(ref ReadOnlySpan<byte> source)
    {
        var length = source[0] >> 2;
        source = source[1..];
        return length < 60 ? length + 1 : (int)Take(ref source, length - 59) + 1;
    }

    /// <summary>Reads a copy instruction and returns its length. The distance is unchanged if the instruction gives none.</summary>
    private static int ReadCopy(ref ReadOnlySpan<byte> source, ref int distance)
    {
        var tag = source[0];
        source = source[1..];
        switch (tag & 3)
        {
            case 1:
                var (length, given) = ((tag >> 2) & 7, ((tag & 0xe0) << 3) | (int)Take(ref source, 1));
                distance = given == 0 ? distance : given;
                return 4 + (given > 0 ? length : length switch
                {
                    5 => (int)Take(ref source, 1) + 4,
                    6 => (int)Take(ref source, 2) + (1 << 8),
                    7 => (int)Take(ref source, 3) + (1 << 16),
                    _ => length,
                });
            case 2:
                distance = (int)Take(ref source, 2);
                return (tag >> 2) + 1;
            default:
                distance = (int)Take(ref source, 4);
                return (tag >> 2) + 1;
        }
    }

    private static uint Take(ref ReadOnlySpan<byte> source, int bytes)
    {
        var value = 0u;
        for (var i = 0; i < bytes; i++)
        {
            value |= (uint)source[i] << (8 * i);
        }

        source = source[bytes..];
        return value;
    }

    private static uint ReadSize(ref ReadOnlySpan<byte> source)
    {
        var (size, shift) = (0u, 0);
        while (true)
        {
            var next = source[0];
            source = source[1..];
            size |= (uint)(next & 0x7f) << shift;
            shift += 7;
            if (next < 0x80)
            {
                return size;
            }
        }
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> bytes) => BitOperations.RotateRight(Checksum.Crc32C(bytes), 15) + 0xa282ead8;

    private static InvalidDataException Damaged() => new("compressed data are damaged");
}
