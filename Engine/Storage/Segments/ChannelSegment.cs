namespace Bayou.Storage.Segments;

/// <summary>One segment of an open channel. Guarded by the channel's lock.</summary>
internal sealed class ChannelSegment(SegmentKey key)
{
    public SegmentKey Key => key;

    public ulong Last { get; set; } = key.First - 1;

    public long FirstTimestamp { get; set; }

    public long LastTimestamp { get; set; }

    public ulong LastLogIndex { get; set; }

    /// <summary>Bytes of header and frames, those still in memory included.</summary>
    public long Length { get; set; } = SegmentLayout.HeaderBytes;

    /// <inheritdoc cref="SegmentInfo.SavedBytes"/>
    public long SavedBytes { get; set; }

    /// <summary>Length without compression. This one decides when the segment is full, so that it fits into one segment after a compaction too.</summary>
    public long PlainLength => Length + SavedBytes;

    /// <summary>Bytes of header and frames that are in the file; 0 while there is no file.</summary>
    public long Written { get; set; }

    public bool IsSealed { get; set; }

    /// <summary>Whether the file's folder was synced for the sake of early frames. Only the journal's thread uses this.</summary>
    public bool HasDurableName { get; set; }

    /// <summary>Hash of a sealed segment; 0 when it was damaged as it was sealed.</summary>
    public Hash128 Hash { get; set; }

    /// <summary>Index of the frames of a segment that is not sealed; null until needed.</summary>
    public SparseIndex? Index { get; set; }

    /// <summary>Whether the <see cref="IndexFile"/> of a sealed segment is believed to be there.</summary>
    public bool HasIndexFile { get; set; }

    /// <summary>Accounted size (see <see cref="Records.Accounting"/>) of the deleted messages, as far as it is known.</summary>
    public double DeadBytes { get; set; }

    /// <summary>Damage that was seen and not repaired.</summary>
    public SegmentFault? Fault { get; set; }

    public SegmentInfo ToInfo() => new(key.First, Last, FirstTimestamp, LastTimestamp, LastLogIndex, Length, IsSealed, Hash)
    {
        Generation = key.Generation,
        SavedBytes = SavedBytes,
    };

    public static ChannelSegment From(Records.GroupId group, SegmentInfo info) => new(info.KeyIn(group))
    {
        Last = info.Last,
        FirstTimestamp = info.FirstTimestamp,
        LastTimestamp = info.LastTimestamp,
        LastLogIndex = info.LastLogIndex,
        Length = info.Length,
        SavedBytes = info.SavedBytes,
        Written = info.Length,
        IsSealed = info.IsSealed,
        Hash = info.Hash,
    };
}
