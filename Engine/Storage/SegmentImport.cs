using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>
/// Receives a channel's segments from other replicas, for a snapshot (<see cref="ChannelLog.BeginImport"/>) or to replace damaged segments
/// (<see cref="ChannelLog.BeginRepair"/>). Bytes may arrive in any order and from any replica; readers see no change before <see cref="Complete"/>. One
/// thread at a time uses it.
/// </summary>
public sealed class SegmentImport : IDisposable
{
    private readonly ChannelLog _log;
    private readonly SortedDictionary<ulong, StagedSegment> _staged = [];

    internal SegmentImport(ChannelLog log, ChannelManifest manifest, ChannelManifest? replaced, IEnumerable<StagedSegment> staged)
    {
        _log = log;
        Manifest = manifest;
        Replaced = replaced;
        foreach (var segment in staged)
        {
            _staged.Add(segment.Key.First, segment);
        }
    }

    /// <summary>The manifest that the imported segments must match.</summary>
    public ChannelManifest Manifest { get; }

    /// <summary>Ranges to fetch, in order. Matching bytes that this silo already has are not fetched again.</summary>
    public IReadOnlyList<SegmentRange> Missing => [.. _staged.Values.SelectMany(segment => segment.Missing)];

    /// <summary>Sum of <see cref="Missing"/>, in bytes.</summary>
    public long MissingBytes => _staged.Values.Sum(segment => segment.Missing.Sum(range => range.Length));

    /// <summary>
    /// For the import of a snapshot, read by the appending thread: the channel has meanwhile appended to files that the import relies on, so the import has to
    /// start over.
    /// </summary>
    public bool IsOutgrown => _log.HasOutgrown(this);

    /// <summary>The segments are in place and durable.</summary>
    public bool IsCompleted { get; internal set; }

    /// <summary>The channel's manifest when the import began; null for a repair, which replaces only damaged segments.</summary>
    internal ChannelManifest? Replaced { get; }

    internal bool IsRepair => Replaced is null;

    /// <summary>Everything was checked and is durable, and only has to be moved into place.</summary>
    internal bool IsPrepared { get; private set; }

    internal IReadOnlyCollection<StagedSegment> Staged => _staged.Values;

    /// <summary>Takes bytes of one of the <see cref="Missing"/> ranges; <see cref="ArgumentException"/> for others.</summary>
    public void Write(ulong segmentFirst, long offset, ReadOnlySpan<byte> bytes)
    {
        if (IsPrepared || !_staged.TryGetValue(segmentFirst, out var segment))
        {
            throw new ArgumentException($"Nothing is missing in segment {segmentFirst}.", nameof(segmentFirst));
        }

        segment.Write(offset, bytes);
    }

    /// <summary>
    /// Does the slow part of <see cref="Complete"/>: checks every frame and the hashes, and syncs. Readers and appends continue meanwhile. Throws the same
    /// exceptions.
    /// </summary>
    public void Prepare()
    {
        RequireAll();
        foreach (var segment in _staged.Values)
        {
            segment.Verify();
            segment.Finish();
        }

        _log.SyncStaged();
        IsPrepared = true;
    }

    /// <summary>
    /// Checks every frame and the hashes, syncs, and moves the segments into place. Blocks on the disk. Throws <see cref="StorageCorruptException"/> if
    /// bytes do not match the manifest: they are <see cref="Missing"/> again, and nothing else changes. Throws <see cref="InvalidOperationException"/> if
    /// bytes are missing or the channel has changed meanwhile.
    /// <para>
    /// After a completed import the channel takes no appends until <see cref="ChannelLog.Install"/> or <see cref="Dispose"/>.
    /// </para>
    /// </summary>
    public void Complete()
    {
        if (!IsPrepared)
        {
            Prepare();
        }

        RequireAll();
        _log.Complete(this);
        IsCompleted = true;
    }

    /// <summary>Ends the import and removes its staged files.</summary>
    public void Abandon()
    {
        Dispose();
        _log.RemoveStaged();
    }

    /// <summary>Ends the import. Its staged files stay for the next import, even across a restart.</summary>
    public void Dispose() => _log.End(this);

    private void RequireAll()
    {
        if (IsCompleted || MissingBytes > 0)
        {
            throw new InvalidOperationException(IsCompleted ? "The import was completed before." : $"{MissingBytes} bytes are missing.");
        }
    }
}

/// <summary>Consecutive bytes of one segment.</summary>
public readonly record struct SegmentRange(ulong SegmentFirst, long Offset, long Length, ulong Generation = 0);
