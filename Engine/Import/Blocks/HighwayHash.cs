using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using System.Security.Cryptography;
using System.Text;

namespace Bayou.Import.Blocks;

/// <summary>64-bit HighwayHash, the checksum of nats-server's files. The key is derived from a name. Any thread.</summary>
public sealed class HighwayHash
{
    /// <summary>Bytes of a hash, in memory and in the files.</summary>
    public const int Size = sizeof(ulong);

    private const int PacketBytes = 32;
    private const int HalfBytes = PacketBytes / 2;

    private readonly Lanes _low;
    private readonly Lanes _high;

    public HighwayHash(string name)
    {
        ReadOnlySpan<byte> key = SHA256.HashData(Encoding.UTF8.GetBytes(name));
        _low = new Lanes(Load(key), Vector128.Create(0xdbe6d5d5fe4cce2f, 0xa4093822299f31d0), Vector128.Create(0x3bd39e10cb0ef593, 0xc0acf169b5f18a8c));
        _high = new Lanes(
            Load(key[HalfBytes..]), Vector128.Create(0x13198a2e03707344UL, 0x243f6a8885a308d3), Vector128.Create(0xbe5466cf34e90c6c, 0x452821e638d01377));
    }

    /// <summary>Hashes the concatenation of the given spans.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public ulong Compute(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second = default, ReadOnlySpan<byte> third = default, ReadOnlySpan<byte> fourth = default)
    {
        var (low, high, filled) = (_low, _high, 0);
        Span<byte> packet = stackalloc byte[PacketBytes];
        for (var part = 0; part < 4; part++)
        {
            var bytes = part switch { 0 => first, 1 => second, 2 => third, _ => fourth };
            if (filled > 0)
            {
                var taken = Math.Min(PacketBytes - filled, bytes.Length);
                bytes[..taken].CopyTo(packet[filled..]);
                bytes = bytes[taken..];
                if ((filled += taken) < PacketBytes)
                {
                    continue;
                }

                low.Update(Load(packet));
                high.Update(Load(packet[HalfBytes..]));
            }

            for (; bytes.Length >= PacketBytes; bytes = bytes[PacketBytes..])
            {
                low.Update(Load(bytes));
                high.Update(Load(bytes[HalfBytes..]));
            }

            bytes.CopyTo(packet);
            filled = bytes.Length;
        }

        if (filled > 0)
        {
            Pad(packet, filled);
            low.UpdateLast(Load(packet), filled);
            high.UpdateLast(Load(packet[HalfBytes..]), filled);
        }

        for (var round = 0; round < 4; round++)
        {
            var (ofLow, ofHigh) = (Turn(low.V0), Turn(high.V0));
            low.Update(ofHigh);
            high.Update(ofLow);
        }

        return (low.V0 + low.V1 + low.Mul0 + low.Mul1).ToScalar();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> Load(ReadOnlySpan<byte> bytes) => Vector128.Create(bytes).AsUInt64();

    /// <summary>Swaps the halves of each lane.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> Turn(Vector128<ulong> lanes) => Vector128.Shuffle(lanes.AsUInt32(), Vector128.Create(1u, 0, 3, 2)).AsUInt64();

    /// <summary>Completes the last packet. Its bytes beyond a multiple of four move to a fixed place.</summary>
    private static void Pad(Span<byte> packet, int size)
    {
        var (whole, odd) = (size & ~3, size & 3);
        var moved = size >= HalfBytes ? BinaryPrimitives.ReadUInt32LittleEndian(packet[(size - 4)..])
            : odd > 0 ? packet[whole] | ((uint)packet[whole + (odd >> 1)] << 8) | ((uint)packet[size - 1] << 16)
            : 0;
        packet[whole..].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(packet[(size >= HalfBytes ? PacketBytes - 4 : HalfBytes)..], moved);
    }

    /// <summary>Two of the four lanes of the state. The pairs meet only in the final rounds.</summary>
    private struct Lanes(Vector128<ulong> key, Vector128<ulong> start0, Vector128<ulong> start1)
    {
        public Vector128<ulong> V0 = start0 ^ key;
        public Vector128<ulong> V1 = start1 ^ Turn(key);
        public Vector128<ulong> Mul0 = start0;
        public Vector128<ulong> Mul1 = start1;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Update(Vector128<ulong> packet)
        {
            V1 += Mul0 + packet;
            Mul0 ^= Multiply(V1, V0 >>> 32);
            V0 += Mul1;
            Mul1 ^= Multiply(V0, V1 >>> 32);
            V0 += Zip(V1);
            V1 += Zip(V0);
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void UpdateLast(Vector128<ulong> packet, int size)
        {
            V0 += Vector128.Create((uint)size).AsUInt64();
            V1 = ((V1.AsUInt32() << size) | (V1.AsUInt32() >>> (32 - size))).AsUInt64();
            Update(packet);
        }

        /// <summary>Multiplies the lower half of each lane by a number of 32 bits.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static Vector128<ulong> Multiply(Vector128<ulong> lanes, Vector128<ulong> factors) =>
            Sse2.IsSupported ? Sse2.Multiply(lanes.AsUInt32(), factors.AsUInt32()) : (lanes & Vector128.Create((ulong)uint.MaxValue)) * factors;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static Vector128<ulong> Zip(Vector128<ulong> lanes) =>
            Vector128.Shuffle(lanes.AsByte(), Vector128.Create((byte)3, 12, 2, 5, 14, 1, 15, 0, 11, 4, 10, 13, 9, 6, 8, 7)).AsUInt64();
    }
}
