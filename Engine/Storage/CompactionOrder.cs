using System.Buffers.Binary;
using Bayou.Storage.Subjects;

namespace Bayou.Storage;

/// <summary>
/// A compaction ordered by an entry of a channel's log: some segments are rewritten as one, without the messages deleted as of that entry. Every replica
/// does the same and ends up with the same bytes. The order is part of the manifest until it is done.
/// </summary>
public sealed class CompactionOrder
{
    private const int HeaderBytes = 40;

    private readonly byte[] _dead;

    private CompactionOrder(ulong generation, ulong first, ulong last, ulong floor, bool isErasure, byte[] dead) =>
        (Generation, First, Last, Floor, IsErasure, _dead) = (generation, first, last, floor, isErasure, dead);

    /// <summary>Creates the order for a log entry.</summary>
    /// <param name="generation">The entry's log index.</param>
    /// <param name="first">First sequence of the first segment.</param>
    /// <param name="last">Last sequence of the last segment.</param>
    /// <param name="floor">Everything below this sequence is dead.</param>
    /// <param name="dead">The other dead sequences, at least those from first to last. The set may change afterwards.</param>
    /// <param name="isErasure">No copy of the deleted messages may stay on the disk.</param>
    internal static CompactionOrder Of(ulong generation, ulong first, ulong last, ulong floor, SequenceSet dead, bool isErasure)
    {
        var written = new System.Buffers.ArrayBufferWriter<byte>();
        dead.WriteTo(written, first, last);
        return new CompactionOrder(generation, first, last, floor, isErasure, written.WrittenSpan.ToArray());
    }

    /// <summary>Log index of the ordering entry; part of the new segment's name.</summary>
    public ulong Generation { get; }

    /// <summary>First sequence of the first segment.</summary>
    public ulong First { get; }

    /// <summary>Last sequence of the last segment.</summary>
    public ulong Last { get; }

    /// <summary>Everything below this sequence is dead.</summary>
    internal ulong Floor { get; }

    /// <summary>Whether no copy of the deleted messages may stay anywhere on the disk.</summary>
    internal bool IsErasure { get; }

    /// <summary>Size of the deleted messages when the order was given, as far as this replica knew.</summary>
    internal double DeadBytes { get; set; }

    /// <summary>The dead sequences in addition to those below the floor.</summary>
    internal SequenceSet Dead => SequenceSet.Read(_dead);

    internal int EncodedBytes => HeaderBytes + _dead.Length;

    /// <summary>u64 generation, first, last, floor; u32 bytes of the dead set and 1 &lt;&lt; 31 for an erasure; u32 zero; the dead set.</summary>
    internal void Encode(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Generation);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], First);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], Last);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], Floor);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], (uint)_dead.Length | (IsErasure ? 1U << 31 : 0));
        _dead.CopyTo(bytes[HeaderBytes..]);
    }

    /// <summary>Reads the order at the start of <paramref name="bytes"/>. The caller has verified their checksum.</summary>
    internal static CompactionOrder Decode(ReadOnlySpan<byte> bytes)
    {
        var length = BinaryPrimitives.ReadUInt32LittleEndian(bytes[32..]);
        return new CompactionOrder(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
            (length & (1U << 31)) != 0,
            bytes.Slice(HeaderBytes, (int)(length & ~(1U << 31))).ToArray());
    }
}
