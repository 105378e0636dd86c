using Bayou.Records;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>
/// One segment of a channel. Committed data are the same bytes on every replica and segments roll at the same places, so two
/// segments of a group with the same first sequence and generation differ at most in length.
/// </summary>
/// <param name="First">First sequence; names the file.</param>
/// <param name="Last">Last sequence.</param>
/// <param name="FirstTimestamp">Time of the first batch, in Unix nanoseconds.</param>
/// <param name="LastTimestamp">Time of the last batch.</param>
/// <param name="LastLogIndex">Log index of the last batch.</param>
/// <param name="Length">Bytes of header and frames, without the footer, which follows from them.</param>
/// <param name="IsSealed">The segment takes no more appends.</param>
/// <param name="Hash">
/// XxHash128 of the <paramref name="Length"/> bytes of a sealed segment; 0 if the segment is not sealed, or was damaged when it was sealed.
/// </param>
public readonly record struct SegmentInfo(
    ulong First, ulong Last, long FirstTimestamp, long LastTimestamp, ulong LastLogIndex, long Length, bool IsSealed, Hash128 Hash)
{
    /// <summary>
    /// Log index of the entry that ordered the compaction which wrote this segment; 0 for a segment never compacted. Part of the file's name.
    /// </summary>
    public ulong Generation { get; init; }

    /// <summary>How much longer the segment would be if none of its batches were compressed.</summary>
    public long SavedBytes { get; init; }

    internal SegmentKey KeyIn(GroupId group) => new(group, First, Generation);
}
