namespace Bayou.Storage.Segments;

/// <summary>Where a reader finds its next batch: nowhere yet, in memory (a run of batches), or in a segment file.</summary>
internal readonly record struct ReadStep(int RunCount, ChannelSegment? Segment, long Offset, long Limit)
{
    /// <summary>Marks an offset that has to be looked up in the footer of the sealed segment.</summary>
    public const long AskFooter = -1;
}
