using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Channels;

/// <summary>
/// A subscription, or a queue group with its members, as the channel's log knows it.
/// Invariant: every sequence up to <see cref="LastSent"/> that is not in <see cref="Pending"/> was acknowledged or is gone.
/// </summary>
public sealed class SubscriptionState
{
    private const int MaxSingleRemovals = 32;

    /// <summary>Capacity for counts of failed deliveries that is kept however few there are.</summary>
    private const int KeptCounts = 8192;

    private readonly List<MemberState> _members = [];
    private readonly Dictionary<ulong, uint> _failed = [];
    private Dictionary<ulong, RedeliveryWait>? _waits;

    /// <summary>The earlier <see cref="Revivals"/> of messages in <see cref="Failed"/>. Their letters may be stored already, so their ids must stay.</summary>
    private Dictionary<ulong, ulong>? _letterRevivals;

    /// <summary>The same from revivals before their format level. A replica that has restarted lacks these, so they are never saved.</summary>
    private Dictionary<ulong, ulong>? _unsavedLetterRevivals;

    /// <summary>By the sequences of the messages, since all replicas must save the same bytes. Null until there is one.</summary>
    private SortedDictionary<ulong, ResentLetter>? _resent;

    public required ulong Number { get; init; }

    public required string DurableName { get; init; }

    public required string QueueGroup { get; init; }

    /// <summary>The client that owns a plain durable; for other subscriptions, the client that created it.</summary>
    public required ClientId Client { get; init; }

    /// <summary>Settings of a JetStream consumer; null for a NATS Streaming subscription.</summary>
    internal ConsumerRecord? Consumer { get; private set; }

    /// <summary>Deliveries of a consumer so far, including redeliveries.</summary>
    internal ulong Deliveries { get; private set; }

    /// <summary>Changes whenever a message whose dead letter is stored may be given up again, so that the next letter gets another id.</summary>
    internal ulong Revivals { get; private set; }

    public ulong LastSent { get; private set; }

    /// <summary>
    /// The position at which this replica first saw it. Earlier messages it may have skipped. It is not saved, so a replica that has restarted has a later one.
    /// </summary>
    internal ulong SeenAfter { get; private init; }

    /// <summary>No message beyond this sequence was sent: a subscription sends further only after the log has a new reservation.</summary>
    public ulong ReservedTo { get; private set; }

    public RangeSet Pending { get; } = new();

    /// <summary>
    /// Counts of failed deliveries for messages in <see cref="Pending"/>, if the channel's policy counts them. Messages without a failure have no entry.
    /// They are in no order.
    /// </summary>
    public IReadOnlyDictionary<ulong, uint> Failed => _failed;

    /// <summary>The delays and backoffs of messages in <see cref="Failed"/>; null if there has been none.</summary>
    internal IReadOnlyDictionary<ulong, RedeliveryWait>? Waits => _waits;

    /// <summary>A consumer's last activity; null if its last report came from an older server, or was not saved.</summary>
    internal ConsumerActivity? Activity { get; private set; }

    /// <summary>Whether a checkpoint has times of this consumer, and so needs their format level.</summary>
    internal bool HasSavedTimes => Activity is { IsSaved: true } || _waits?.Values.Any(static wait => wait.IsSaved) == true;

    /// <summary>Whether a checkpoint has earlier <see cref="Revivals"/> of messages, and so needs their format level.</summary>
    internal bool HasSavedLetterRevivals => _letterRevivals?.Count > 0;

    /// <summary>The dead letters that were sent again, and are not deleted yet.</summary>
    internal IEnumerable<ResentLetter> Resent => _resent is null ? [] : _resent.Values;

    public IReadOnlyList<MemberState> Members => _members;

    /// <summary>The member that left last, shown while a durable has none.</summary>
    public MemberState? LastMember { get; private set; }

    /// <summary>Everything below this sequence was acknowledged, is gone, or came before the subscription began.</summary>
    public ulong FirstUnacknowledged => Pending.IsEmpty ? LastSent + 1 : Pending.Ranges[0].First;

    public bool IsDurable => DurableName.Length > 0;

    public bool IsQueueGroup => QueueGroup.Length > 0;

    /// <summary>Whether a record describes this durable. A queue group is identified by its names, a plain durable also by its client.</summary>
    internal bool IsSameDurable(SubscriptionRecord record) => IsSameDurable(record.DurableName, record.QueueGroup, record.ClientId);

    internal bool IsSameDurable(SubscriptionState other) => IsSameDurable(other.DurableName, other.QueueGroup, other.Client.Value);

    private bool IsSameDurable(string name, string group, string client) =>
        IsDurable && DurableName == name && QueueGroup == group && (IsQueueGroup || Client.Value == client);

    internal static SubscriptionState From(SubscriptionRecord record)
    {
        var state = new SubscriptionState
        {
            Number = record.Number,
            DurableName = record.DurableName,
            QueueGroup = record.QueueGroup,
            Client = new ClientId(record.ClientId),
            LastSent = record.LastSent,
            SeenAfter = record.LastSent,
            ReservedTo = record.ReservedTo,
            LastMember = record.LastMember is { } last ? MemberState.From(last) : null,
            Consumer = record.Consumer,
            Deliveries = record.Deliveries,
            Revivals = record.Revivals,
            Activity = record.Activity,
        };
        foreach (var range in record.Pending)
        {
            state.Pending.Add(new SequenceRange(range.First, range.Last));
        }

        state.Count(record.Failed);
        foreach (var message in record.Failed.Where(static message => message.HasLetterRevivals))
        {
            (state._letterRevivals ??= [])[message.Sequence] = message.LetterRevivals;
        }

        foreach (var member in record.Members)
        {
            state._members.Add(MemberState.From(member));
        }

        foreach (var letter in record.Resent)
        {
            state.Note(letter);
        }

        return state;
    }

    /// <summary>
    /// Replicas differ in the times that are not saved, so a record <paramref name="withUnsaved"/> is never part of a checkpoint. Such a record goes into
    /// another log, whose letters have other ids.
    /// </summary>
    internal SubscriptionRecord ToRecord(bool withUnsaved = false)
    {
        var record = new SubscriptionRecord
        {
            Number = Number,
            DurableName = DurableName,
            QueueGroup = QueueGroup,
            ClientId = Client.Value,
            LastSent = LastSent,
            ReservedTo = ReservedTo,
            LastMember = LastMember?.ToRecord(),
            Consumer = Consumer,
            Deliveries = Deliveries,
            Revivals = Revivals,
            Activity = withUnsaved || Activity is { IsSaved: true } ? Activity : null,
        };
        foreach (var range in Pending.Ranges)
        {
            record.Pending.Add(new Log.Range { First = range.First, Last = range.Last });
        }

        // Sorted, since all replicas must save the same bytes.
        foreach (var sequence in _failed.Keys.Order())
        {
            var wait = _waits?.GetValueOrDefault(sequence) is { } known && (withUnsaved || known.IsSaved) ? known : null;
            record.Failed.Add(new FailedMessage { Sequence = sequence, Deliveries = _failed[sequence], Wait = wait });
            if (!withUnsaved && _letterRevivals is not null && _letterRevivals.TryGetValue(sequence, out var revivals))
            {
                record.Failed[^1].LetterRevivals = revivals;
            }
        }

        foreach (var member in _members)
        {
            record.Members.Add(member.ToRecord());
        }

        record.Resent.AddRange(Resent);
        return record;
    }

    /// <summary>The record for another cluster. The letters that were sent again are in this one, and the other may be of an older release.</summary>
    internal SubscriptionRecord ToMovedRecord()
    {
        var record = ToRecord(withUnsaved: true);
        record.Resent.Clear();
        return record;
    }

    /// <summary>Replaces a consumer's settings.</summary>
    internal void Change(ConsumerRecord consumer) => Consumer = consumer;

    /// <summary>Forgets all deliveries of a consumer, which goes on after a message.</summary>
    internal void Reset(ulong lastSent)
    {
        (LastSent, ReservedTo, Deliveries) = (lastSent, lastSent, 0);
        Pending.Remove(new SequenceRange(0, ulong.MaxValue));
        _failed.Clear();
        (_waits, _letterRevivals, _unsavedLetterRevivals, Activity) = (null, null, null, null);
        Revivals += Consumer is { DeadLetters.Length: > 0 } ? 1U : 0;
    }

    /// <summary>The count in the id of a message's dead letter. Other messages that are sent again do not change it.</summary>
    internal ulong LetterRevivalsOf(ulong sequence) =>
        Math.Min(_letterRevivals?.GetValueOrDefault(sequence, Revivals) ?? Revivals, _unsavedLetterRevivals?.GetValueOrDefault(sequence, Revivals) ?? Revivals);

    /// <summary>Makes a message pending again, without failed deliveries.</summary>
    internal void Revive(ReviveMessage revival, ulong firstSequence)
    {
        Pending.Add(new SequenceRange(Math.Max(revival.Sequence, firstSequence), Math.Min(revival.Sequence, LastSent)));
        ForgetFailures(revival.Sequence);
        if (Consumer is { DeadLetters.Length: > 0 })
        {
            KeepLetterIds(revival.SavesLetterRevivals ? _letterRevivals ??= [] : _unsavedLetterRevivals ??= []);
        }

        Revivals++;
    }

    internal void Note(ResentLetter letter)
    {
        if (letter.Stage == ResentStage.Forgotten)
        {
            _resent?.Remove(letter.Sequence);
        }
        else
        {
            (_resent ??= [])[letter.Sequence] = letter;
        }
    }

    internal void Add(MemberState member)
    {
        _members.Add(member);
        LastMember = null;
    }

    /// <summary>Removes a member and returns it; null if there is no such member.</summary>
    internal MemberState? Remove(MemberId member)
    {
        var index = _members.FindIndex(candidate => candidate.Id == member);
        if (index < 0)
        {
            return null;
        }

        LastMember = _members[index];
        _members.RemoveAt(index);
        return LastMember;
    }

    internal void Advance(Progress progress, ulong firstSequence)
    {
        // Sequences below the first message were skipped or have been trimmed, so they do not become pending.
        var first = Math.Max(LastSent + 1, firstSequence);
        if (first <= progress.LastSent)
        {
            Pending.Add(new SequenceRange(first, progress.LastSent));
        }

        LastSent = Math.Max(LastSent, progress.LastSent);

        ReservedTo = progress.ReservedTo;
        Deliveries = Math.Max(Deliveries, progress.Deliveries);
        Activity = progress.Activity;
        Forget(progress);
        Count(progress.Failed);
        ForgetEnded();
    }

    internal void TrimBelow(ulong firstSequence)
    {
        if (firstSequence > 0)
        {
            Pending.Remove(new SequenceRange(0, firstSequence - 1));
            ForgetEnded();
        }
    }

    /// <summary>
    /// Forgets the state of messages after <paramref name="lastSequence"/>: they were another server's, and new messages will get their sequences.
    /// </summary>
    internal void CutBehind(ulong lastSequence)
    {
        (LastSent, ReservedTo) = (Math.Min(LastSent, lastSequence), Math.Min(ReservedTo, lastSequence));
        Pending.Remove(new SequenceRange(lastSequence + 1, ulong.MaxValue));
        ForgetEnded();
    }

    private void Forget(Progress progress)
    {
        // Each removal moves the later ranges, and a key that is held up can have a million of them.
        var many = progress.Acknowledged.Count > MaxSingleRemovals ? new RangeSet() : null;
        foreach (var range in progress.Acknowledged)
        {
            if (many is null)
            {
                Pending.Remove(new SequenceRange(range.First, range.Last));
            }
            else
            {
                many.Add(new SequenceRange(range.First, range.Last));
            }
        }

        if (many is not null)
        {
            Pending.RemoveAll(many);
        }
    }

    private void Count(IEnumerable<FailedMessage> failed)
    {
        foreach (var message in failed)
        {
            _failed[message.Sequence] = message.Deliveries;
            if (message.Wait is { } wait)
            {
                (_waits ??= [])[message.Sequence] = wait;
            }
            else
            {
                _waits?.Remove(message.Sequence);
            }
        }
    }

    private void KeepLetterIds(Dictionary<ulong, ulong> revivals)
    {
        if (revivals.Count < _failed.Count)
        {
            foreach (var sequence in _failed.Keys)
            {
                revivals.TryAdd(sequence, Revivals);
            }
        }
    }

    private void ForgetFailures(ulong sequence)
    {
        _failed.Remove(sequence);
        _waits?.Remove(sequence);
        _letterRevivals?.Remove(sequence);
        _unsavedLetterRevivals?.Remove(sequence);
    }

    private void ForgetEnded()
    {
        if (_failed.Count == 0)
        {
            return;
        }

        foreach (var sequence in _failed.Keys)
        {
            if (!Pending.Contains(sequence))
            {
                ForgetFailures(sequence);
            }
        }

        // A walk takes as long as the table has ever been large.
        if (_failed.Capacity > KeptCounts && _failed.Count < _failed.Capacity / 8)
        {
            _failed.TrimExcess();
            _waits?.TrimExcess();
            _letterRevivals?.TrimExcess();
            _unsavedLetterRevivals?.TrimExcess();
        }
    }
}
