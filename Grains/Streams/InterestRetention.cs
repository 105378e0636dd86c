using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Subscriptions;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a stream that keeps messages only for as long as consumers want them: finds those that are done with. A message is looked at when a
/// consumer has come past it, and every message when consumers change or another silo begins to lead. One that no consumer has wanted yet stays: it may
/// be older than this retention, or come from a backup, and waits for its first consumer. On the channel's worker.
/// </summary>
internal sealed class InterestRetention(ChannelStateMachine machine, StreamTail stream, IBatchReader reader) : IDisposable
{
    /// <summary>Messages that are looked at in a row, before others get their turn.</summary>
    private const int MaxPerTurn = 10_000;

    private readonly RecordReader _reader = new(reader);
    private readonly RangeSet _due = new();
    private readonly List<Func<ulong, bool>> _found = [];

    /// <summary>Filters of consumers that are gone by now, or have others, and the last message that there was then.</summary>
    private readonly List<(SubjectFilter Filter, ulong Last)> _abandoned = [];

    /// <summary>One test for each consumer or copying stream, filed by the subjects that it wants: whether it still needs the message of a sequence.</summary>
    private FilterTree<Func<ulong, bool>>? _needs;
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

    /// <summary>Whether a consumer or a copying stream wants messages of a subject.</summary>
    public bool IsWanted(ReadOnlySpan<byte> subject) => FindNeeds(subject).Count > 0;

    /// <summary>
    /// A consumer is about to go, or to change its filter. Messages that only this consumer wanted are removed, unless it is volatile: how far a volatile
    /// consumer has read is not known.
    /// </summary>
    public void OnLeaving(ulong consumer)
    {
        if (stream.Settings.Retention == StreamRetention.Interest && machine.Find(consumer) is { Consumer: not { IsVolatile: true } } leaving)
        {
            _abandoned.Add((FilterOf(leaving), machine.LastSequence));
        }
    }

    /// <summary>Consumers came, went, or want other messages.</summary>
    public void OnConsumersChanged()
    {
        (_needs, _isUnreadable) = (null, false);
        _due.Add(new SequenceRange(machine.FirstSequence, machine.LastSequence));
    }

    /// <summary>A consumer was created. It can be done only with messages from before its start, so the other consumers and messages need no look.</summary>
    public void OnConsumerAdded(SubscriptionState consumer)
    {
        _isUnreadable = false;
        if (_needs is not null)
        {
            AddNeed(_needs, consumer);
        }

        _due.Add(new SequenceRange(machine.FirstSequence, Math.Min(consumer.LastSent, machine.LastSequence)));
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
        return !needs.Exists(isNeeded => isNeeded(sequence)) && (needs.Count > 0 || IsAbandoned(subject, sequence)) && stream.Remove(subject, sequence);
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

    private List<Func<ulong, bool>> FindNeeds(ReadOnlySpan<byte> subject)
    {
        _found.Clear();
        (_needs ??= CollectNeeds()).Find(subject, _found);
        return _found;
    }

    private FilterTree<Func<ulong, bool>> CollectNeeds()
    {
        var needs = new FilterTree<Func<ulong, bool>>();
        foreach (var consumer in machine.Consumers.Concat(machine.Subscriptions))
        {
            AddNeed(needs, consumer);
        }

        foreach (var copier in _copiers)
        {
            needs.Add(SubjectFilter.Of(copier.Filters) ?? SubjectFilter.All, sequence => _copied.GetValueOrDefault(copier.Name) < sequence);
        }

        return needs;
    }

    private static void AddNeed(FilterTree<Func<ulong, bool>> needs, SubscriptionState consumer)
    {
        var isVolatile = consumer.Consumer is { IsVolatile: true };
        needs.Add(FilterOf(consumer), sequence => isVolatile || consumer.LastSent < sequence || consumer.Pending.Contains(sequence));
    }

    /// <summary>Subscribers of NATS Streaming, which may share the stream, get every message.</summary>
    private static SubjectFilter FilterOf(SubscriptionState consumer) => SubjectFilter.Of(consumer.Consumer?.Filters ?? []) ?? SubjectFilter.All;
}
