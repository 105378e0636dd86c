using System.Buffers.Binary;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;

namespace Bayou.Gateway.JetStream.Backups;

/// <summary>64-bit HighwayHash, the checksum of nats-server's files. The key is derived from a name.</summary>
internal sealed class HighwayHash(string name)
{
    /// <summary>Bytes of a hash, in memory and in the files.</summary>
    public const int Size = sizeof(ulong);

    private const int PacketBytes = 32;

    private static readonly ulong[] Start0 = [0xdbe6d5d5fe4cce2f, 0xa4093822299f31d0, 0x13198a2e03707344, 0x243f6a8885a308d3];
    private static readonly ulong[] Start1 = [0x3bd39e10cb0ef593, 0xc0acf169b5f18a8c, 0xbe5466cf34e90c6c, 0x452821e638d01377];

    private readonly byte[] _key = SHA256.HashData(Encoding.UTF8.GetBytes(name));
    private readonly ulong[] _v0 = new ulong[4];
    private readonly ulong[] _v1 = new ulong[4];
    private readonly ulong[] _mul0 = new ulong[4];
    private readonly ulong[] _mul1 = new ulong[4];
    private readonly byte[] _rest = new byte[PacketBytes];
    private int _restLength;

    /// <summary>Hashes the concatenation of the given spans.</summary>
    public ulong Compute(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second = default, ReadOnlySpan<byte> third = default, ReadOnlySpan<byte> fourth = default)
    {
        _restLength = 0;
        for (var i = 0; i < 4; i++)
        {
            var key = BinaryPrimitives.ReadUInt64LittleEndian(_key.AsSpan(i * sizeof(ulong)));
            (_mul0[i], _mul1[i]) = (Start0[i], Start1[i]);
            (_v0[i], _v1[i]) = (Start0[i] ^ key, Start1[i] ^ BitOperations.RotateRight(key, 32));
        }

        Append(first);
        Append(second);
        Append(third);
        Append(fourth);
        return Finish();
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (_restLength > 0)
        {
            var taken = Math.Min(PacketBytes - _restLength, bytes.Length);
            bytes[..taken].CopyTo(_rest.AsSpan(_restLength));
            _restLength += taken;
            bytes = bytes[taken..];
            if (_restLength < PacketBytes)
            {
                return;
            }

            Update(_rest);
            _restLength = 0;
        }

        for (; bytes.Length >= PacketBytes; bytes = bytes[PacketBytes..])
        {
            Update(bytes);
        }

        bytes.CopyTo(_rest);
        _restLength = bytes.Length;
    }

    private ulong Finish()
    {
        if (_restLength > 0)
        {
            UpdateRest(_rest.AsSpan(0, _restLength));
        }

        for (var i = 0; i < 4; i++)
        {
            Update(Turn(_v0[2]), Turn(_v0[3]), Turn(_v0[0]), Turn(_v0[1]));
        }

        return _v0[0] + _v1[0] + _mul0[0] + _mul1[0];

        static ulong Turn(ulong value) => BitOperations.RotateRight(value, 32);
    }

    private void UpdateRest(ReadOnlySpan<byte> bytes)
    {
        var size = bytes.Length;
        for (var i = 0; i < 4; i++)
        {
            _v0[i] += ((ulong)size << 32) + (ulong)size;
            _v1[i] = ((ulong)BitOperations.RotateLeft((uint)(_v1[i] >> 32), size) << 32) | BitOperations.RotateLeft((uint)_v1[i], size);
        }

        Span<byte> packet = stackalloc byte[PacketBytes];
        packet.Clear();
        var (whole, odd) = (size & ~3, size & 3);
        bytes[..whole].CopyTo(packet);
        if ((size & 16) != 0)
        {
            bytes[^4..].CopyTo(packet[28..]);
        }
        else if (odd > 0)
        {
            (packet[16], packet[17], packet[18]) = (bytes[whole], bytes[whole + (odd >> 1)], bytes[^1]);
        }

        Update(packet);
    }

    private void Update(ReadOnlySpan<byte> packet) => Update(
        BinaryPrimitives.ReadUInt64LittleEndian(packet),
        BinaryPrimitives.ReadUInt64LittleEndian(packet[8..]),
        BinaryPrimitives.ReadUInt64LittleEndian(packet[16..]),
        BinaryPrimitives.ReadUInt64LittleEndian(packet[24..]));

    private void Update(ulong lane0, ulong lane1, ulong lane2, ulong lane3)
    {
        ReadOnlySpan<ulong> lanes = [lane0, lane1, lane2, lane3];
        for (var i = 0; i < 4; i++)
        {
            _v1[i] += _mul0[i] + lanes[i];
            _mul0[i] ^= (ulong)(uint)_v1[i] * (_v0[i] >> 32);
            _v0[i] += _mul1[i];
            _mul1[i] ^= (ulong)(uint)_v0[i] * (_v1[i] >> 32);
        }

        Mix(_v1, _v0, 0);
        Mix(_v1, _v0, 2);
        Mix(_v0, _v1, 0);
        Mix(_v0, _v1, 2);
    }

    /// <summary>Shuffles the bytes of two source lanes and adds them to two target lanes.</summary>
    private static void Mix(ulong[] source, ulong[] target, int at)
    {
        var (low, high) = (source[at], source[at + 1]);
        target[at] += (((low & 0xff000000) | (high & 0xff00000000)) >> 24) | (((low & 0xff0000000000) | (high & 0xff000000000000)) >> 16)
            | (low & 0xff0000) | ((low & 0xff00) << 32) | ((high & 0xff00000000000000) >> 8) | (low << 56);
        target[at + 1] += (((high & 0xff000000) | (low & 0xff00000000)) >> 24) | (high & 0xff0000) | ((high & 0xff0000000000) >> 16)
            | ((high & 0xff00) << 24) | ((low & 0xff000000000000) >> 8) | ((high & 0xff) << 48) | (low & 0xff00000000000000);
    }
}
