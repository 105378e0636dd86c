using System.Buffers.Binary;
using System.IO.Hashing;

namespace Bayou.Storage;

/// <summary>
/// An XxHash128. A method that touches a <see cref="UInt128"/>, even as a field of an object, cannot be compiled ahead of time, and would run unoptimized
/// after each start.
/// </summary>
/// <param name="Lower">The low half.</param>
/// <param name="Upper">The high half.</param>
public readonly record struct Hash128(ulong Lower, ulong Upper)
{
    public const int Bytes = 16;

    /// <summary>Whether this is the default, which stands for no hash.</summary>
    public bool IsZero => (Lower | Upper) == 0;

    /// <summary>Checkpoints and the indexes of segments hold these hashes, so they must not change.</summary>
    public static Hash128 Of(ReadOnlySpan<byte> bytes)
    {
        Span<byte> hash = stackalloc byte[Bytes];
        XxHash128.Hash(bytes, hash);
        return ReadBigEndian(hash);
    }

    /// <summary>The hash of all that was appended so far.</summary>
    public static Hash128 Of(XxHash128 appended)
    {
        Span<byte> hash = stackalloc byte[Bytes];
        appended.GetCurrentHash(hash);
        return ReadBigEndian(hash);
    }

    public static Hash128 ReadLittleEndian(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt64LittleEndian(bytes[sizeof(ulong)..]));

    public void WriteLittleEndian(Span<byte> target)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(target, Lower);
        BinaryPrimitives.WriteUInt64LittleEndian(target[sizeof(ulong)..], Upper);
    }

    public void WriteBigEndian(Span<byte> target)
    {
        BinaryPrimitives.WriteUInt64BigEndian(target, Upper);
        BinaryPrimitives.WriteUInt64BigEndian(target[sizeof(ulong)..], Lower);
    }

    /// <summary>Clients choose what is hashed, so the code has the seed of this process.</summary>
    public override int GetHashCode() => HashCode.Combine(Lower, Upper);

    private static Hash128 ReadBigEndian(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadUInt64BigEndian(bytes[sizeof(ulong)..]), BinaryPrimitives.ReadUInt64BigEndian(bytes));
}
