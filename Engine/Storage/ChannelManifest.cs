using System.Buffers.Binary;
using Bayou.Records;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>
/// Describes a channel's messages at one log index: their sequence range and their segments. Immutable; carried by checkpoints, snapshots and the message
/// that offers a snapshot. Its encoding, little endian:
/// <code>
///   0  u32 CRC-32C of bytes 4..end          40  segments, 52 bytes each
///   4  u32 segments, and 1 &lt;&lt; 31 = version 2      0  u64 last sequence      24  u64 log index of the last batch
///   8  u64 first sequence                        8  i64 first timestamp    32  u32 length, and 1 &lt;&lt; 31 = sealed
///  16  u64 last sequence                        16  i64 last timestamp     36  u128 hash
///  24  u64 log index of the last batch
///  32  u64 first sequence of the first segment; each segment begins where the one before ended
/// </code>
/// Version 2 is used if a segment has a generation or compaction orders are pending: each segment is followed by its generation as u64, and the orders come
/// last. If a segment has compressed batches, 1 &lt;&lt; 30 is set in the count too, and each segment ends with the bytes that they save, as u32.
/// </summary>
public sealed class ChannelManifest : IEquatable<ChannelManifest>
{
    /// <summary>A channel without messages.</summary>
    public static readonly ChannelManifest Empty = new(1, 0, 0, []);

    private const int HeaderBytes = 40;
    private const int SegmentBytes = 52;
    private const int GenerationBytes = sizeof(ulong);
    private const uint SealedMark = 1U << 31;
    private const uint SecondVersionMark = 1U << 31;
    private const uint CompressedMark = 1U << 30;

    private readonly SegmentInfo[] _segments;
    private readonly CompactionOrder[] _orders;

    /// <summary>Throws <see cref="ArgumentException"/> if the arguments contradict each other.</summary>
    public ChannelManifest(
        ulong firstSequence, ulong lastSequence, ulong lastLogIndex, IReadOnlyList<SegmentInfo> segments, IReadOnlyList<CompactionOrder>? orders = null)
    {
        ArgumentNullException.ThrowIfNull(segments);
        (FirstSequence, LastSequence, LastLogIndex, _segments, _orders) = (firstSequence, lastSequence, lastLogIndex, [.. segments], [.. orders ?? []]);
        if (Contradiction() is { } contradiction)
        {
            throw new ArgumentException(contradiction, nameof(segments));
        }
    }

    /// <summary>First message that readers see; one more than <see cref="LastSequence"/> when there is none.</summary>
    public ulong FirstSequence { get; }

    /// <summary>Last message ever appended; 0 before the first.</summary>
    public ulong LastSequence { get; }

    /// <summary>Log index of the last batch ever appended; 0 before the first.</summary>
    public ulong LastLogIndex { get; }

    /// <summary>The segments in order, without gaps; only the last may be unsealed.</summary>
    public IReadOnlyList<SegmentInfo> Segments => _segments;

    /// <summary>Compaction orders in the log that are still to be done, in order.</summary>
    public IReadOnlyList<CompactionOrder> Orders => _orders;

    /// <summary>Size of the encoding.</summary>
    public int EncodedBytes => HeaderBytes
        + (_segments.Length * (SegmentBytes + (IsSecondVersion ? GenerationBytes : 0) + (IsCompressed ? sizeof(uint) : 0)))
        + _orders.Sum(static order => order.EncodedBytes);

    private bool IsSecondVersion => _orders.Length > 0 || Array.Exists(_segments, static segment => segment.Generation != 0);

    private bool IsCompressed => Array.Exists(_segments, static segment => segment.SavedBytes != 0);

    public bool Equals(ChannelManifest? other) =>
        other is not null
        && (FirstSequence, LastSequence, LastLogIndex) == (other.FirstSequence, other.LastSequence, other.LastLogIndex)
        && _segments.AsSpan().SequenceEqual(other._segments)
        && _orders.Select(static order => order.Generation).SequenceEqual(other._orders.Select(static order => order.Generation));

    public override bool Equals(object? obj) => Equals(obj as ChannelManifest);

    public override int GetHashCode() => HashCode.Combine(FirstSequence, LastSequence, LastLogIndex, _segments.Length);

    public byte[] Encode()
    {
        var bytes = new byte[EncodedBytes];
        Encode(bytes);
        return bytes;
    }

    /// <summary>Reads what <see cref="Encode()"/> wrote; <see cref="InvalidDataException"/> for anything else.</summary>
    public static ChannelManifest Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes || Checksum.Crc32C(bytes[4..]) != BinaryPrimitives.ReadUInt32LittleEndian(bytes))
        {
            throw new InvalidDataException("A manifest of segments fails its checksum.");
        }

        var count = BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]);
        var isSecondVersion = (count & SecondVersionMark) != 0;
        var segments = new SegmentInfo[count & ~(SecondVersionMark | CompressedMark)];
        var first = BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]);
        var rest = bytes[HeaderBytes..];
        for (var i = 0; i < segments.Length; i++)
        {
            segments[i] = DecodeSegment(rest, first);
            first = segments[i].Last + 1;
            rest = rest[SegmentBytes..];
            if (isSecondVersion)
            {
                segments[i] = segments[i] with { Generation = BinaryPrimitives.ReadUInt64LittleEndian(rest) };
                rest = rest[GenerationBytes..];
            }

            if ((count & CompressedMark) != 0)
            {
                segments[i] = segments[i] with { SavedBytes = BinaryPrimitives.ReadUInt32LittleEndian(rest) };
                rest = rest[sizeof(uint)..];
            }
        }

        var orders = new List<CompactionOrder>();
        while (!rest.IsEmpty)
        {
            orders.Add(CompactionOrder.Decode(rest));
            rest = rest[orders[^1].EncodedBytes..];
        }

        try
        {
            return new ChannelManifest(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
                segments,
                orders);
        }
        catch (ArgumentException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    internal void Encode(Span<byte> bytes)
    {
        bytes = bytes[..EncodedBytes];
        var (isSecondVersion, isCompressed) = (IsSecondVersion, IsCompressed);
        var marks = (isSecondVersion ? SecondVersionMark : 0) | (isCompressed ? CompressedMark : 0);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[4..], (uint)_segments.Length | marks);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], FirstSequence);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], LastSequence);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], LastLogIndex);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], _segments.Length == 0 ? 0 : _segments[0].First);
        var rest = bytes[HeaderBytes..];
        foreach (var segment in _segments)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(rest, segment.Last);
            BinaryPrimitives.WriteInt64LittleEndian(rest[8..], segment.FirstTimestamp);
            BinaryPrimitives.WriteInt64LittleEndian(rest[16..], segment.LastTimestamp);
            BinaryPrimitives.WriteUInt64LittleEndian(rest[24..], segment.LastLogIndex);
            BinaryPrimitives.WriteUInt32LittleEndian(rest[32..], (uint)segment.Length | (segment.IsSealed ? SealedMark : 0));
            segment.Hash.WriteLittleEndian(rest[36..]);
            rest = rest[SegmentBytes..];
            if (isSecondVersion)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(rest, segment.Generation);
                rest = rest[GenerationBytes..];
            }

            if (isCompressed)
            {
                BinaryPrimitives.WriteUInt32LittleEndian(rest, (uint)segment.SavedBytes);
                rest = rest[sizeof(uint)..];
            }
        }

        foreach (var order in _orders)
        {
            order.Encode(rest);
            rest = rest[order.EncodedBytes..];
        }

        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Checksum.Crc32C(bytes[4..]));
    }

    private static SegmentInfo DecodeSegment(ReadOnlySpan<byte> bytes, ulong first)
    {
        var length = BinaryPrimitives.ReadUInt32LittleEndian(bytes[32..]);
        return new SegmentInfo(
            first,
            BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
            length & ~SealedMark,
            (length & SealedMark) != 0,
            Hash128.ReadLittleEndian(bytes[36..]));
    }

    /// <summary>Finds a contradiction in the manifest; null when all is well.</summary>
    private string? Contradiction()
    {
        if (FirstSequence == 0 || FirstSequence > LastSequence + 1)
        {
            return $"Messages {FirstSequence}..{LastSequence} are no range.";
        }

        for (var i = 0; i < _segments.Length; i++)
        {
            var segment = _segments[i];
            var isLast = i == _segments.Length - 1;
            if (segment.First == 0 || segment.Last < segment.First || segment.Length is <= SegmentLayout.HeaderBytes or > int.MaxValue)
            {
                return $"Segment {segment.First} of {segment.Length} bytes cannot hold messages up to {segment.Last}.";
            }

            if (isLast ? segment.Last != LastSequence || segment.LastLogIndex != LastLogIndex : segment.Last + 1 != _segments[i + 1].First || !segment.IsSealed)
            {
                return $"Segment {segment.First}..{segment.Last} does not join what follows.";
            }
        }

        return _segments.Length == 0
            ? FirstSequence == LastSequence + 1 ? null : $"No segment holds messages {FirstSequence}..{LastSequence}."
            : _segments[0].First <= FirstSequence ? null
            : $"No segment holds message {FirstSequence}.";
    }
}
