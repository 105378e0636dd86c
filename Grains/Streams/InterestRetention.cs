using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a stream that keeps messages only for as long as consumers want them: finds those that are done with. A message is looked at when a
/// consumer of its subject has come past it, changes or leaves, and every message when another silo begins to lead. A message that no consumer has wanted
/// yet stays: it may be older than this retention, or come from a backup, and waits for its first consumer. On the channel's worker.
/// </summary>
internal sealed class InterestRetention(ChannelStateMachine machine, StreamTail stream, IBatchReader reader) : IDisposable
{
    /// <summary>Messages that are looked at in a row, before others get their turn.</summary>
    private const int MaxPerTurn = 10_000;

    private readonly RecordReader _reader = new(reader);
    private readonly RangeSet _due = new();
    private readonly List<Need> _found = [];

    /// <summary>The entries of <see cref="_needs"/> by the numbers of their consumers.</summary>
    private readonly Dictionary<ulong, Need> _consumers = [];

    /// <summary>Filters of consumers that are gone by now, or have others, and the last message that there was then.</summary>
    private readonly List<(SubjectFilter Filter, ulong Last)> _abandoned = [];

    /// <summary>Each consumer and copying stream, filed by the subjects that it wants.</summary>
    private FilterTree<Need>? _needs;
    private StreamCopier[] _copiers = [];
    private readonly Dictionary<string, ulong> _copied = new(StringComparer.Ordinal);
    private bool _isUnreadable;

    /// <summary>Whether there are messages to look at. What could not be read is tried again when consumers go on.</summary>
    public bool IsDue => !_due.IsEmpty && !_isUnreadable;

    /// <summary>Other streams that take the messages of this one. Each wants them until it has said that it has them.</summary>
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

    /// <summary>Any of the consumers may have come or gone, or want other messages.</summary>
    public void OnConsumersChanged()
    {
        (_needs, _isUnreadable) = (null, false);
        _due.Add(new SequenceRange(machine.FirstSequence, machine.LastSequence));
    }

    /// <summary>One consumer came, went or wants other messages. It can be done only with messages up to its position, so no others need a look.</summary>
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

    /// <summary>A consumer has come further.</summary>
    public void OnProgress(Progress progress)
    {
        _isUnreadable = false;
        foreach (var range in progress.Acknowledged)
        {
            _due.Add(new SequenceRange(Math.Max(range.First, machine.FirstSequence), Math.Min(range.Last, machine.LastSequence)));
        }
    }

    /// <summary>Another stream has everything up to a message.</summary>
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

    /// <summary>Takes out what is done with, as much as one turn allows; how many messages that were.</summary>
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
                    // The log has taken note of damage, and it is being mended; a store that is out of reach comes back.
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

    /// <summary>Has the messages of a filter looked at, up to a sequence; false if it has none.</summary>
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
    /// <param name="Includes">Whether it still needs the message of a sequence.</param>
    private sealed record Need(SubjectFilter Filter, bool IsOfConsumer, Func<ulong, bool> Includes);
}
