namespace Bayou.Fuzz.Retention;

/// <summary>
/// The model of one work queue or interest stream: which messages it must hold, and to whom they are owed. A message may be absent only for a reason that is
/// written here. A reason is written before its request is sent, so the model never depends on how soon a server acts.
/// </summary>
internal sealed class Ledger(bool isWorkQueue)
{
    public bool IsWorkQueue => isWorkQueue;

    public List<Job> Jobs { get; } = [];

    public List<Reader> Readers { get; } = [];

    /// <summary>The source or mirror that reads the stream; null for none.</summary>
    public Feed? Feed { get; private set; }

    /// <summary>The stream's <c>max_msgs</c>; negative for none.</summary>
    public int Limit { get; private set; } = -1;

    public ulong LastSequence { get; private set; }

    /// <summary>Messages that must be in the stream.</summary>
    public IEnumerable<Job> Kept => Jobs.Where(static job => job.Reason is null);

    public void Store(Job job)
    {
        Jobs.Add(job);
        LastSequence = Math.Max(LastSequence, job.Sequence);
        job.OwedTo.UnionWith(Readers.Where(reader => reader.Kinds.Contains(job.Kind)));
        job.IsOwedToFeed = Feed?.Wants(job) == true;
        Release(job, reader: null, "no consumer wanted it");
        SetLimit(Limit);
    }

    public void SetLimit(int limit)
    {
        Limit = limit;
        Remove(job => limit > 0 && Jobs.Count(later => later.Sequence > job.Sequence && !later.IsGone) >= limit, $"the limit of {limit} removed it");
    }

    public void Remove(Func<Job, bool> isNamed, string reason) => Kept.Where(isNamed).ToList().ForEach(job => job.Reason = reason);

    public void Purge(string kinds, ulong before, int keep) => Remove(
        job => kinds.Contains(job.Kind) && (before == 0 || job.Sequence < before)
            && Jobs.Count(later => later.Sequence > job.Sequence && !later.IsGone && kinds.Contains(later.Kind)) >= keep,
        "a purge removed it");

    public void DeleteStream()
    {
        Remove(static _ => true, "its stream was deleted");
        Jobs.ForEach(static job => job.IsGone = true);
        Readers.Clear();
        (LastSequence, Limit) = (0, -1);
    }

    public void Add(Reader reader, ulong start)
    {
        Readers.Add(reader);
        Offer(reader, start);
    }

    public void Delete(Reader reader)
    {
        Readers.Remove(reader);
        Jobs.ForEach(job => Release(job, reader, $"{reader.Name} was deleted"));
    }

    /// <summary>A consumer is owed nothing that lies behind it, however wide its new filter is. In a work queue those messages stay all the same.</summary>
    public void Narrow(Reader reader, string kinds) =>
        Jobs.FindAll(job => !kinds.Contains(job.Kind)).ForEach(job => Release(job, reader, $"the filter of {reader.Name} left it out"));

    public void Skip(Reader reader, ulong next) =>
        Jobs.FindAll(job => job.Sequence < next).ForEach(job => Release(job, reader, $"{reader.Name} was reset beyond it"));

    /// <summary>A consumer begins at a sequence, for the first time or again.</summary>
    public void Offer(Reader reader, ulong start)
    {
        foreach (var job in Kept.Where(job => job.Sequence >= start && reader.Kinds.Contains(job.Kind) && !reader.Acknowledged.Contains(job)))
        {
            job.OwedTo.Add(reader);
        }
    }

    /// <summary>Only for a message that the consumer was really given.</summary>
    public void Acknowledge(Reader reader, Job job)
    {
        reader.Acknowledged.Add(job);
        job.Reason ??= isWorkQueue ? $"{reader.Name} acknowledged it" : null;
        Release(job, reader, $"{reader.Name} was the last to acknowledge it");
    }

    /// <summary>A later source may go on where one with the same filter stopped, so only the first is owed older messages.</summary>
    public void SetFeed(Feed? feed, bool isFirst)
    {
        Feed = feed;
        Jobs.ForEach(job => job.IsOwedToFeed = isFirst && feed?.Wants(job) == true);
    }

    /// <summary>The copy was seen to hold a message.</summary>
    public void NoteCopied(Job job)
    {
        job.IsOwedToFeed = false;
        job.Reason ??= isWorkQueue ? "the copy stored it" : null;
    }

    /// <summary>An interest stream needs a message for as long as it owes it to a consumer.</summary>
    private void Release(Job job, Reader? reader, string reason)
    {
        job.OwedTo.RemoveWhere(other => other == reader);
        job.Reason ??= !isWorkQueue && job.OwedTo.Count == 0 ? reason : null;
    }
}

/// <summary>A message whose publish was acknowledged. Each has a subject of its own, so a list of subjects tells which ones a stream holds.</summary>
internal sealed class Job(string subject, char kind, ulong sequence)
{
    /// <summary>The second token of a subject, by which filters choose.</summary>
    public const string Kinds = "abc";

    public string Subject => subject;

    public char Kind => kind;

    public ulong Sequence => sequence;

    /// <summary>Why it may be absent; null if it must be in the stream.</summary>
    public string? Reason { get; set; }

    /// <summary>Whether it was seen to be absent, and no longer counts for limits.</summary>
    public bool IsGone { get; set; }

    public HashSet<Reader> OwedTo { get; } = [];

    public bool IsOwedToFeed { get; set; }

    public override string ToString() => $"{subject} (#{sequence})";
}

/// <summary>The choice of a source or a mirror.</summary>
internal sealed record Feed(string Kinds, ulong Start)
{
    public bool Wants(Job job) => Kinds.Contains(job.Kind) && job.Sequence >= Start;
}
