using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Buckets;

/// <summary>A key of a bucket, with all that was sent for it.</summary>
internal sealed class BucketKey(string subject)
{
    public string Subject => subject;

    public List<KeyWrite> Writes { get; } = [];

    /// <summary>Requests to remove its revisions up to one.</summary>
    public List<(TimeSpan AskedAt, long Revision)> Compactions { get; } = [];

    /// <summary>The revision up to which compactions may have removed all by then.</summary>
    public long FloorAt(TimeSpan time) => Compactions.Where(one => one.AskedAt <= time).Select(static one => one.Revision).DefaultIfEmpty().Max();

    /// <summary>The write that a reading between two times must see, unless it sees a later one; null if it may find none.</summary>
    public KeyWrite? NewestOwed(TimeSpan begun, TimeSpan ended) =>
        Writes.Where(write => write.Message.AcknowledgedAt <= begun).MaxBy(static write => write.Revision) is { } newest && newest.Revision > FloorAt(ended)
            ? newest
            : null;
}

/// <summary>A value or marker that was sent.</summary>
/// <param name="Message">Its payload and times.</param>
/// <param name="Expected">The revision that an update has expected; null for any other write.</param>
internal sealed record KeyWrite(Message Message, long? Expected)
{
    /// <summary>Null until it is acknowledged.</summary>
    public long? Revision { get; set; }
}
