using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>The publishes, purges, deletes and limits of a stream. They tell for any time whether a message may be gone, and whether it must be.</summary>
internal sealed class RemovalHistory
{
    /// <summary>More than a stream counts for a message beside its payload.</summary>
    private const int OverheadBytes = 220;

    public List<Entry> Entries { get; } = [];

    public List<Removal> Removals { get; } = [];

    /// <summary>The limits at the creation, and those of each update that was not refused.</summary>
    public List<Limits> Updates { get; } = [];

    /// <summary>Whether something that was asked for by <paramref name="time"/>, or a message's age, may have removed it.</summary>
    public bool MayBeGone(Entry entry, TimeSpan time, TimeSpan age)
    {
        var later = Entries.FindAll(other => other != entry && other.Message.SentAt <= time && !other.Message.IsRefused && !(other.Sequence < entry.Sequence));
        return !entry.IsWanted || age >= entry.Ttl || later.Exists(other => other.RollsUp(entry))
            || Removals.Exists(removal => removal.AskedAt <= time && !(removal.DoneAt < entry.Message.SentAt) && removal.Covers(entry)
                && later.Count(other => SubjectFilter.Covers(removal.Filter, other.Message.Subject)) >= removal.Keep)
            || Updates.Where((limits, index) => limits.AskedAt <= time && !IsReplaced(index, entry.Message.SentAt)).Any(limits =>
                (entry.Ttl != TimeSpan.MaxValue && age >= limits.Age)
                || later.Count(other => other.Message.Subject == entry.Message.Subject) >= limits.PerSubject

                // A stream that refuses what is new removes nothing for these limits, even when an update lowers them.
                || (!limits.DiscardsNew
                    && (later.Count >= limits.Messages || later.Append(entry).Sum(static one => one.Message.Payload.Length + OverheadBytes) > limits.Bytes)));
    }

    /// <summary>Names what had surely removed a message by a time; null if nothing had.</summary>
    public string? FindSureRemoval(Entry entry, TimeSpan time)
    {
        return Removals.Find(removal => removal.DoneAt < time && removal.AskedAt > entry.Message.AcknowledgedAt && removal.Keep == 0 && removal.Covers(entry))
                is { } done ? done.Kind
            : Entries.Exists(other => other.Sequence > entry.Sequence && other.Message.AcknowledgedAt < time && other.RollsUp(entry)) ? "a rollup"
            : entry.SeenGoneAt < time ? "a read that did not find it"
            : null;
    }

    /// <summary>An update without an answer may take effect at any time, so it is never known to be replaced.</summary>
    private bool IsReplaced(int index, TimeSpan time) => Updates[index].DoneAt is not null && Updates.Skip(index + 1).Any(next => next.DoneAt < time);

    /// <summary>A published message. Its <paramref name="Ttl"/> is the largest time for <c>never</c>.</summary>
    internal sealed record Entry(Message Message, TimeSpan? Ttl, string? Rollup, bool IsWanted)
    {
        public long? Sequence { get; set; }

        public TimeSpan? SeenGoneAt { get; set; }

        public bool RollsUp(Entry other) => Rollup == "all" || (Rollup == "sub" && other.Message.Subject == Message.Subject);
    }

    /// <summary>A purge or a delete, of the sequences from <paramref name="First"/> to <paramref name="Last"/>.</summary>
    internal sealed record Removal(string Kind, TimeSpan AskedAt, string Filter, long First, long Last, int Keep)
    {
        public TimeSpan? DoneAt { get; set; }

        public bool Covers(Entry entry) => entry.Sequence >= First && entry.Sequence <= Last && SubjectFilter.Covers(Filter, entry.Message.Subject);
    }

    internal sealed record Limits(TimeSpan AskedAt, int? Messages, int? Bytes, int? PerSubject, TimeSpan? Age, bool DiscardsNew)
    {
        public TimeSpan? DoneAt { get; set; }
    }
}
