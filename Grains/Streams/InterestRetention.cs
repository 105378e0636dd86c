using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a stream that keeps messages only while consumers want them: finds the messages that are no longer needed. A message is checked when a
/// consumer of its subject passes it, changes or leaves, and all messages are checked under a new leader. A message that no consumer has wanted yet stays for
/// its first consumer: it may be older than this retention, or come from a backup. On the channel's worker.
/// </summary>
internal sealed class InterestRetention(ChannelStateMachine machine, StreamTail stream, IBatchReader reader) : IDisposable
{
    /// <summary>Most messages checked in one turn, before other work gets to run.</summary>
    private const int MaxPerTurn = 10_000;

    private readonly RecordReader _reader = new(reader);
    private readonly RangeSet _due = new();
    private readonly List<Need> _found = [];

    /// <summary>The entries of <see cref="_needs"/> by the numbers of their consumers.</summary>
    private readonly Dictionary<ulong, Need> _consumers = [];

    /// <summary>Filters of consumers that were removed or changed, each with the stream's last sequence at that time.</summary>
    private readonly List<(SubjectFilter Filter, ulong Last)> _abandoned = [];

    /// <summary>Each consumer and copying stream, filed by the subjects that it wants.</summary>
    private FilterTree<Need>? _needs;
    private StreamCopier[] _copiers = [];
    private readonly Dictionary<string, ulong> _copied = new(StringComparer.Ordinal);
    private bool _isUnreadable;

    /// <summary>Whether there are messages to check. After a read failure, checking resumes when a consumer progresses or changes.</summary>
    public bool IsDue => !_due.IsEmpty && !_isUnreadable;

    /// <summary>Streams that mirror or source this one. Each needs a message until it reports that it has copied it.</summary>
    public StreamCopier[] Copiers
    {
        set
        {
            _copiers = value;
            OnConsumersChanged();
        }
    }

    private FilterTree<Need> Needs => _needs ??= CollectNeeds();

    /// <summary>Whether a consumer or a copying stream wants messages of a subject.</summary>
    public bool IsWanted(ReadOnlySpan<byte> subject) => FindNeeds(subject).Count > 0;

    /// <summary>Whether a consumer wants some of the messages that a filter matches.</summary>
    public bool IsTaken(SubjectFilter filter) => Needs.FindOverlapping(filter).Any(static need => need.IsOfConsumer);

    /// <summary>
    /// A consumer is about to go, or to change its filter. Messages that only this consumer wanted are removed, unless it is volatile: how far a volatile
    /// consumer has read is not known.
    /// </summary>
    public void OnLeaving(ulong consumer)
    {
        if (machine.Find(consumer) is { } leaving && FilterOf(leaving) is var filter && LookAt(filter, machine.LastSequence)
            && stream.Settings.Retention == StreamRetention.Interest && leaving.Consumer is not { IsVolatile: true })
        {
            _abandoned.Add((filter, machine.LastSequence));
        }
    }

    /// <summary>Rebuilds the needs and checks all messages again, since any consumer may have been added, removed or changed.</summary>
    public void OnConsumersChanged()
    {
        (_needs, _isUnreadable) = (null, false);
        _due.Add(new SequenceRange(machine.FirstSequence, machine.LastSequence));
    }

    /// <summary>
    /// Handles one consumer that was added, removed or changed. It can only have finished with messages up to its position, so only those are checked.
    /// </summary>
    public void OnConsumerChanged(ulong number)
    {
        _isUnreadable = false;
        if (_consumers.Remove(number, out var former))
        {
            _needs?.Remove(former.Filter, former);
        }

        if (machine.Find(number) is { } consumer)
        {
            AddNeed(_needs, consumer);
            LookAt(FilterOf(consumer), consumer.LastSent);
        }
    }

    /// <summary>Queues the messages that a consumer has acknowledged for a check.</summary>
    public void OnProgress(Progress progress)
    {
        _isUnreadable = false;
        foreach (var range in progress.Acknowledged)
        {
            _due.Add(new SequenceRange(Math.Max(range.First, machine.FirstSequence), Math.Min(range.Last, machine.LastSequence)));
        }
    }

    /// <summary>Notes that a copying stream has all messages up to a sequence, and queues them for a check.</summary>
    public void OnCopied(string copier, ulong last)
    {
        var first = Math.Max(_copied.GetValueOrDefault(copier) + 1, machine.FirstSequence);
        _copied[copier] = last;
        if (first <= last)
        {
            _isUnreadable = false;
            _due.Add(new SequenceRange(first, last));
        }
    }

    /// <summary>Removes messages that are no longer needed, as many as one turn allows, and returns their number.</summary>
    public ulong RemoveDone()
    {
        var removed = 0ul;
        for (var looks = 0; looks < MaxPerTurn && IsDue;)
        {
            var range = _due.Ranges[0];
            var last = Math.Min(range.Last, range.First + (ulong)(MaxPerTurn - looks) - 1);
            _due.Remove(range with { Last = last });
            looks += (int)(last - range.First) + 1;
            for (var sequence = machine.Removed.NextOutside(Math.Max(range.First, machine.FirstSequence)); sequence <= last;
                sequence = machine.Removed.NextOutside(sequence + 1))
            {
                try
                {
                    removed += TryRemove(sequence) ? 1ul : 0;
                }
                catch (UnreadableException)
                {
                    // A damaged log is being repaired, and an unreachable store comes back, so check these messages later.
                    _isUnreadable = true;
                    _due.Add(new SequenceRange(sequence, last));
                    return removed;
                }
            }
        }

        if (_due.IsEmpty)
        {
            _abandoned.Clear();
        }

        return removed;
    }

    public void Dispose() => _reader.Dispose();

    private bool TryRemove(ulong sequence)
    {
        if (!_reader.TryRead(sequence, out var record))
        {
            return false;
        }

        var subject = stream.SubjectOf(record);
        var needs = FindNeeds(subject);
        return !needs.Exists(need => need.Includes(sequence)) && (needs.Count > 0 || IsAbandoned(subject, sequence)) && stream.Remove(subject, sequence);
    }

    private bool IsAbandoned(ReadOnlySpan<byte> subject, ulong sequence)
    {
        foreach (var (filter, last) in _abandoned)
        {
            if (sequence <= last && filter.Matches(subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Queues the messages that match a filter, up to a sequence, for a check; false if there are none.</summary>
    private bool LookAt(SubjectFilter filter, ulong limit)
    {
        var (first, last) = (ulong.MaxValue, 0UL);
        limit = Math.Min(limit, machine.LastSequence);
        var subjects = stream.Subjects.Subjects(filter);
        while (limit >= machine.FirstSequence && subjects.MoveNext())
        {
            (first, last) = (Math.Min(first, subjects.OldestSequence), Math.Max(last, Math.Min(subjects.NewestSequence, limit)));
        }

        _due.Add(new SequenceRange(first, last));
        return first <= last;
    }

    private List<Need> FindNeeds(ReadOnlySpan<byte> subject)
    {
        _found.Clear();
        Needs.Find(subject, _found);
        return _found;
    }

    private FilterTree<Need> CollectNeeds()
    {
        var needs = new FilterTree<Need>();
        _consumers.Clear();
        foreach (var consumer in machine.Consumers.Concat(machine.Subscriptions))
        {
            AddNeed(needs, consumer);
        }

        foreach (var copier in _copiers)
        {
            var filter = SubjectFilter.Of(copier.Filters) ?? SubjectFilter.All;
            needs.Add(filter, new Need(filter, IsOfConsumer: false, sequence => _copied.GetValueOrDefault(copier.Name) < sequence));
        }

        return needs;
    }

    private void AddNeed(FilterTree<Need>? needs, SubscriptionState consumer)
    {
        var isVolatile = consumer.Consumer is { IsVolatile: true };
        var need = _consumers[consumer.Number] = new Need(
            FilterOf(consumer), consumer.Consumer is not null, sequence => isVolatile || consumer.LastSent < sequence || consumer.Pending.Contains(sequence));
        needs?.Add(need.Filter, need);
    }

    /// <summary>Subscribers of NATS Streaming, which may share the stream, get every message.</summary>
    private static SubjectFilter FilterOf(SubscriptionState consumer) => SubjectFilter.Of(consumer.Consumer?.Filters ?? []) ?? SubjectFilter.All;

    /// <param name="Filter">The subjects that a reader of the stream wants.</param>
    /// <param name="IsOfConsumer">False for a copying stream, and for a subscription of NATS Streaming.</param>
    /// <param name="Includes">Whether the reader still needs the message at a sequence.</param>
    private sealed record Need(SubjectFilter Filter, bool IsOfConsumer, Func<ulong, bool> Includes);
}
