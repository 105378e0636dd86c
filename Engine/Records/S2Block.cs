using System.Buffers.Binary;
using System.Numerics;

namespace Bayou.Records;

/// <summary>The blocks of S2, nats-server's compression: Snappy's, with a short form for a copy that repeats the previous distance.</summary>
public static class S2Block
{
    /// <summary>Largest block that <see cref="Encode"/> takes.</summary>
    public const int MaxEncodedBlock = 64 * 1024;

    private const int HashBits = 13;
    private const int ShortestCopy = 4;
    private const int LongestCopy = 64;

    /// <summary>The checksum that a frame has of its uncompressed block.</summary>
    public static uint ChecksumOf(ReadOnlySpan<byte> bytes) => BitOperations.RotateRight(Checksum.Crc32C(bytes), 15) + 0xa282ead8;

    /// <summary>Room that is enough for any block of this size after <see cref="Encode"/>.</summary>
    public static int MaxEncodedBytes(int size) => size + (size / 6) + 32;

    /// <summary>The size that a compressed block says it has; negative if it says nothing that fits.</summary>
    public static int SizeOf(ReadOnlySpan<byte> source) => ReadSize(ref source);

    /// <summary>Compresses a block, greedily and with Snappy's instructions alone. Returns the bytes written.</summary>
    public static int Encode(ReadOnlySpan<byte> source, Span<byte> target)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(source.Length, MaxEncodedBlock);
        var written = 0;
        var size = (uint)source.Length;
        for (; size >= 0x80; size >>= 7)
        {
            target[written++] = (byte)(size | 0x80);
        }

        target[written++] = (byte)size;
        Span<ushort> seen = stackalloc ushort[1 << HashBits];
        seen.Clear();
        var (at, done) = (1, 0);
        while (at + ShortestCopy <= source.Length)
        {
            var word = BinaryPrimitives.ReadUInt32LittleEndian(source[at..]);
            ref var slot = ref seen[(int)((word * 0x1e35a7bd) >> (32 - HashBits))];
            var earlier = (int)slot;
            slot = (ushort)at;
            if (BinaryPrimitives.ReadUInt32LittleEndian(source[earlier..]) != word)
            {
                // The steps grow, so that bytes which do not compress cost little.
                at += 1 + ((at - done) >> 5);
                continue;
            }

            var length = source[at..].CommonPrefixLength(source[earlier..]);
            written += WriteLiteral(source[done..at], target[written..]);
            written += WriteCopy(at - earlier, length, target[written..]);
            done = at += length;
        }

        return written + WriteLiteral(source[done..], target[written..]);
    }

    /// <summary>Decompresses a block and returns its size.</summary>
    /// <exception cref="InvalidDataException">The block is damaged, or larger than the target.</exception>
    public static int Decode(ReadOnlySpan<byte> source, Span<byte> target)
    {
        try
        {
            var size = ReadSize(ref source);
            target = target[..size];
            var (at, distance) = (0, 0);
            while (!source.IsEmpty)
            {
                if ((source[0] & 3) == 0)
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

                // A copy may be longer than its distance. Its bytes then repeat, so each step can take twice as many.
                for (int from = at - distance, end = at + length; at < end;)
                {
                    var count = Math.Min(at - from, end - at);
                    target.Slice(from, count).CopyTo(target[at..]);
                    at += count;
                }
            }

            return at == size ? size : throw Damaged();
        }
        catch (Exception exception) when (exception is ArgumentException or IndexOutOfRangeException)
        {
            throw Damaged();
        }
    }

    private static int WriteLiteral(ReadOnlySpan<byte> literal, Span<byte> target)
    {
        if (literal.IsEmpty)
        {
            return 0;
        }

        var isShort = literal.Length <= 60;
        target[0] = (byte)((isShort ? literal.Length - 1 : 61) << 2);
        if (!isShort)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(target[1..], (ushort)(literal.Length - 1));
        }

        var head = isShort ? 1 : 3;
        literal.CopyTo(target[head..]);
        return head + literal.Length;
    }

    private static int WriteCopy(int distance, int length, Span<byte> target)
    {
        var written = 0;
        for (; length > 0; length -= LongestCopy, written += 3)
        {
            target[written] = (byte)(((Math.Min(length, LongestCopy) - 1) << 2) | 2);
            BinaryPrimitives.WriteUInt16LittleEndian(target[(written + 1)..], (ushort)distance);
        }

        return written;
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
        if ((tag & 3) != 1)
        {
            distance = (int)Take(ref source, (tag & 3) == 2 ? 2 : 4);
            return (tag >> 2) + 1;
        }

        var (length, given) = ((tag >> 2) & 7, ((tag & 0xe0) << 3) | (int)Take(ref source, 1));
        distance = given == 0 ? distance : given;
        return 4 + (given > 0 ? length : length switch
        {
            5 => (int)Take(ref source, 1) + 4,
            6 => (int)Take(ref source, 2) + (1 << 8),
            7 => (int)Take(ref source, 3) + (1 << 16),
            _ => length,
        });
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

    private static int ReadSize(ref ReadOnlySpan<byte> source)
    {
        var size = 0;
        for (var shift = 0; shift <= 21 && !source.IsEmpty; shift += 7)
        {
            var next = source[0];
            source = source[1..];
            size |= (next & 0x7f) << shift;
            if (next < 0x80)
            {
                return size;
            }
        }

        return -1;
    }

    private static InvalidDataException Damaged() => new("a compressed block is damaged");
}
