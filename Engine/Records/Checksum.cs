using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Bayou.Records;

/// <summary>CRC-32C (Castagnoli) as every format of the project uses it: initial value and final xor are all ones.</summary>
public static class Checksum
{
    /// <summary>Words in each of three lanes. Three of them nearly fill a sector of the journal.</summary>
    private const int LaneWords = 20;

    /// <summary>Table that advances a checksum over one lane of zeros, indexed by the position and value of each of its bytes.</summary>
    private static readonly uint[] AfterLane = MakeAfterLane();

    /// <summary>Checksum of <paramref name="bytes"/>; <paramref name="seed"/> ties it to an identity or a position.</summary>
    public static uint Crc32C(ReadOnlySpan<byte> bytes, ulong seed = 0)
    {
        var crc = uint.MaxValue;
        if (seed != 0)
        {
            crc = BitOperations.Crc32C(crc, seed);
        }

        return ~Append(crc, bytes);
    }

    /// <summary>
    /// A message's share of a digest, from its place and the checksum of its content. Shares are added up, so the borders of batches do not matter. Backups
    /// store such sums, so this never changes.
    /// </summary>
    public static ulong OfMessage(ulong sequence, long timestamp, uint content)
    {
        return Mix(Mix(Mix(sequence) + (ulong)timestamp) + content);

        // The odd number is 2^64 divided by the golden ratio.
        static ulong Mix(ulong value) => (value ^ (value >> 29)) * 0x9E3779B97F4A7C15;
    }

    private static uint Append(uint crc, ReadOnlySpan<byte> bytes)
    {
        if (BitConverter.IsLittleEndian)
        {
            var words = MemoryMarshal.Cast<byte, ulong>(bytes);
            bytes = bytes[(words.Length * sizeof(ulong))..];
            for (; words.Length >= 3 * LaneWords; words = words[(3 * LaneWords)..])
            {
                crc = AppendLanes(crc, words);
            }

            foreach (var word in words)
            {
                crc = BitOperations.Crc32C(crc, word);
            }
        }
        else
        {
            for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
            {
                crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            }
        }

        foreach (var b in bytes)
        {
            crc = BitOperations.Crc32C(crc, b);
        }

        return crc;
    }

    /// <summary>
    /// A processor starts a step in each cycle, but takes three cycles for it. So three lanes are summed side by side, and joined afterwards: the checksum of
    /// two parts is that of the first followed by zeros, xor that of the second begun at zero.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint AppendLanes(uint crc, ReadOnlySpan<ulong> words)
    {
        words = words[..(3 * LaneWords)];
        var (second, third) = (0u, 0u);
        for (var i = 0; i < LaneWords; i++)
        {
            crc = BitOperations.Crc32C(crc, words[i]);
            second = BitOperations.Crc32C(second, words[LaneWords + i]);
            third = BitOperations.Crc32C(third, words[(2 * LaneWords) + i]);
        }

        return SkipLane(SkipLane(crc) ^ second) ^ third;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint SkipLane(uint crc) =>
        AfterLane[(byte)crc] ^ AfterLane[256 + (byte)(crc >> 8)] ^ AfterLane[512 + (byte)(crc >> 16)] ^ AfterLane[768 + (crc >> 24)];

    private static uint[] MakeAfterLane()
    {
        var table = new uint[sizeof(uint) * 256];
        for (var place = 0; place < table.Length; place++)
        {
            table[place] = (uint)(place % 256) << (place / 256 * 8);
            for (var i = 0; i < LaneWords; i++)
            {
                table[place] = BitOperations.Crc32C(table[place], 0UL);
            }
        }

        return table;
    }
}
