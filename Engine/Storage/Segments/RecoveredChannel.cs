namespace Bayou.Storage.Segments;

/// <summary>A channel as it was recovered, and the damage that was seen in its segments.</summary>
internal sealed record RecoveredChannel(ChannelManifest Manifest, IReadOnlyList<SegmentFault> Faults)
{
    public static readonly RecoveredChannel Empty = new(ChannelManifest.Empty, []);

    public bool Names(SegmentKey key) => Manifest.Segments.Any(segment => segment.KeyIn(key.Group) == key);

    /// <summary>Whether the channel lacks an intact copy of the segment and could use one.</summary>
    public bool Lacks(SegmentKey key) =>
        key.First > Manifest.LastSequence
        || Manifest.Segments.Any(segment => segment.First == key.First && !segment.IsSealed)
        || Manifest.Segments.Any(segment => segment.First <= key.First && key.First <= segment.Last && segment.Generation < key.Generation)
        || Faults.Any(fault => fault.SegmentFirst == key.First);
}
