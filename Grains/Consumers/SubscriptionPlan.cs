using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records.Retries;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Decides which message goes to which member and when it goes again. Pure: time is an argument, in ticks of 100 ns from any
/// fixed origin, and nothing here sends.
/// <para>
/// A sequence is <em>planned</em> for a member (it counts against the member's MaxInFlight and waits in its outgoing queue),
/// then <em>pushed</em> (its ack wait runs), then acknowledged and forgotten. An ack wait that runs out plans it again, past
/// MaxInFlight if need be, with a higher redelivery count. In a queue group it then goes to the member that fits best, as do the messages queued
/// for a member that was unreachable for an ack wait. Where the policy wants a single active member, nothing is planned for the others.
/// Where the policy limits deliveries, a message that reaches the limit is given up: no member owns it, and it is pending until it is acknowledged.
/// </para>
/// Invariants: every planned sequence has one owner among the members, is an orphan or was given up; a member's PendingCount is the number of
/// sequences it owns; no sequence above LastSent is planned.
/// </summary>
public sealed class SubscriptionPlan : IDeliveryProgress
{
    private static readonly TimeSpan FirstPark = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPark = TimeSpan.FromSeconds(2);

    private readonly bool _isQueueGroup;
    private readonly ChannelPolicy _policy;
    private readonly Roster _roster;
    private readonly PendingMessages<InFlight> _pending = new();
    private readonly SortedSet<ulong> _orphans = [];
    private readonly List<(long DueAt, ulong Sequence)> _expired = [];

    /// <summary>Null unless the policy orders a queue group by key. The messages that it holds are not pending here.</summary>
    private KeyOrder? _order;
    private Func<ulong, ulong?>? _findKey;

    /// <summary>A plan without members, for a subscription or a queue group, with the counts of failed deliveries from the log.</summary>
    public SubscriptionPlan(bool isQueueGroup, ChannelPolicy? policy = null, IReadOnlyDictionary<ulong, uint>? failed = null)
    {
        _isQueueGroup = isQueueGroup;
        _policy = policy ?? ChannelPolicy.Default;
        Failed = FailedDeliveries.Of(_policy, failed);
        _roster = new Roster(isQueueGroup && _policy.IsSingleActive);
    }

    /// <summary>Highest sequence that was planned for any member.</summary>
    public ulong LastSent { get; private set; }

    /// <summary>Highest sequence that an earlier leader may have sent.</summary>
    public ulong MaybeSent { get; private set; }

    public IReadOnlyList<PlannedMember> Members => _roster.Members;

    ulong IDeliveryProgress.Deliveries => 0;

    bool IDeliveryProgress.HasReceivers => Members.Count > 0;

    /// <summary>Failed deliveries, and messages that were given up.</summary>
    public FailedDeliveries Failed { get; }

    /// <summary>Sequences that were planned and not acknowledged.</summary>
    public int PendingCount => _pending.Count;

    /// <summary>
    /// How many messages beyond <see cref="LastSent"/> the members may need soon: their free room now, or half of their total room, if that is more.
    /// </summary>
    public ulong Reach => (ulong)Math.Max(_roster.Tally.Room, _roster.Tally.Total / 2);

    /// <summary>Some member can take a new message.</summary>
    public bool HasFreeMember => _roster.Tally.Free > 0;

    /// <summary>Some member's client was not told yet that it is subscribed.</summary>
    public bool HasUnstartedMember => _roster.Tally.Unstarted > 0;

    /// <summary>When <see cref="Expire"/> or <see cref="WakeMembers"/> has something to do next; null for never.</summary>
    public long? NextDeadline => Math.Min(IsMute ? long.MaxValue : _pending.NextDue, _roster.NextWaking) is < long.MaxValue and var deadline ? deadline : null;

    /// <summary>Steps spent on finding members, for tests.</summary>
    internal long Steps => _roster.Steps;

    /// <summary>The client of a subscription's only member does not answer: nothing is redelivered to it until it does.</summary>
    private bool IsMute => !_isQueueGroup && Members is [{ Answers: false }];

    /// <summary>
    /// Restores the position and the pending messages from the log. Pending messages, except given-up ones, are redelivered once a member can take them. Later
    /// messages up to <paramref name="maybeSent"/> are planned like new ones, but also flagged as redelivered.
    /// </summary>
    public void Restore(ulong lastSent, IReadOnlyList<SequenceRange> pending, ulong maybeSent = 0)
    {
        LastSent = lastSent;
        MaybeSent = maybeSent;
        foreach (var range in pending)
        {
            for (var sequence = range.First; sequence <= range.Last; sequence++)
            {
                _pending.Set(sequence, new InFlight { RedeliveryCount = 1 + Failed.CountOf(sequence) }, out _);
                if (!Failed.IsGivenUp(sequence))
                {
                    _orphans.Add(sequence);
                }
            }
        }
    }

    /// <summary>
    /// Orders the messages by key from now on, after <see cref="Restore"/> has got only the given-up ones. <paramref name="findKey"/> reads the key of a
    /// message; null if the message is gone.
    /// </summary>
    internal void OrderBy(KeyOrder order, Func<ulong, ulong?> findKey)
    {
        (_order, _findKey) = (order, findKey);
        foreach (var sequence in Failed.GivenUp)
        {
            Adopt(sequence);
        }
    }

    public void AddMember(PlannedMember member)
    {
        _roster.Add(member);
        ReviseActive();
    }

    /// <summary>Removes a member; its pending messages go to the other members, or wait for the next one.</summary>
    public void RemoveMember(PlannedMember member)
    {
        _roster.Remove(member);
        TakeFrom(member);
        ReviseActive();
    }

    /// <summary>Starts a member, whose client was told that it is subscribed.</summary>
    public void Start(PlannedMember member)
    {
        member.IsStarted = true;
        _roster.Revise(member);
    }

    /// <summary>Retries members whose inboxes had no subscriber, and starts members that have waited long enough for their start.</summary>
    public void WakeMembers(long now)
    {
        while (_roster.TryFindWaking(now, out var member))
        {
            member.ParkedUntil = null;
            member.IsStarted |= member.StartsBy <= now;
            _roster.Revise(member);
        }
    }

    /// <summary>Takes a member that has messages ready to push. The member is queued again when it has more.</summary>
    public bool TryTakeReady([NotNullWhen(true)] out PlannedMember? member) => _roster.TryTakeReady(out member);

    /// <summary>Notes the end of a push, so that the member is queued again if messages are left.</summary>
    public void EndPush(PlannedMember member) => _roster.Revise(member);

    /// <summary>Removes the acknowledged messages; returns how many of them were pending.</summary>
    public int Acknowledge(SequenceRange range)
    {
        // An earlier leader has sent these. Each keeps its key until its ack is in the log.
        for (var next = range.First; _order is { } order && order.TryFindInherited(next, out next) && next <= range.Last; next++)
        {
            Adopt(next);
            order.Claim(next);
            order.Finish(next);
            Failed.Forget(next);
        }

        var freed = 0;
        if (range.Last - range.First >= (ulong)_pending.Count)
        {
            // A range wider than everything in flight, from a confused or hostile client: walk the pending messages instead.
            foreach (var sequence in _pending.Sequences.Where(sequence => sequence >= range.First && sequence <= range.Last).ToList())
            {
                freed += Forget(sequence) ? 1 : 0;
            }

            return freed;
        }

        // Most ranges belong to one member, so the roster is updated only when the owner changes.
        PlannedMember? last = null;
        for (var sequence = range.First; sequence <= range.Last; sequence++)
        {
            freed += TryRemove(sequence, out var owner) ? 1 : 0;
            if (owner != last)
            {
                Revise(last);
                last = owner;
            }
        }

        Revise(last);
        return freed;
    }

    /// <summary>Plans orphans, then new messages up to <paramref name="last"/>, for as long as a member can take them.</summary>
    public void Assign(ulong first, ulong last)
    {
        AssignOrphans();
        if (LastSent + 1 < first)
        {
            LastSent = first - 1;
        }

        if (_order is { } order)
        {
            AssignInOrder(order, last);
            return;
        }

        while (LastSent < last && !Failed.HoldsBack && SelectForNew() is { } member)
        {
            // A single member is filled up before the roster is updated.
            do
            {
                member.LastSent = ++LastSent;
                member.PendingCount++;
                member.Outgoing.Enqueue(LastSent);
                _pending.Set(LastSent, new InFlight { Owner = member, RedeliveryCount = LastSent <= MaybeSent ? 1U : 0 }, out _);
            }
            while (LastSent < last && Members.Count == 1 && member.CanTakeNew);

            _roster.Revise(member);
        }
    }

    /// <summary>
    /// Plans again the messages whose ack wait ran out, or that waited as long for an unreachable member. Messages that retention has removed, those below
    /// <paramref name="firstSequence"/>, count as acknowledged only at this point: until then the client may still be working on them.
    /// </summary>
    public void Expire(long now, ulong firstSequence)
    {
        HandOver(now);
        if (IsMute)
        {
            return;
        }

        _expired.Clear();
        while (_pending.TryTakeDue(now, out var sequence, out var dueAt))
        {
            _expired.Add((dueAt, sequence));
        }

        _expired.Sort();
        foreach (var (_, sequence) in _expired)
        {
            if (sequence < firstSequence)
            {
                Forget(sequence);
            }
            else
            {
                Redeliver(sequence);
            }
        }
    }

    /// <summary>Records whether a client answers its heartbeats, for all its members.</summary>
    public void SetHealth(ClientId client, bool answers)
    {
        foreach (var member in Members.Where(member => member.State.Client == client))
        {
            member.Answers = answers;
            member.ParkedUntil = answers ? null : member.ParkedUntil;
            _roster.Revise(member);
        }

        ReviseActive();
    }

    /// <summary>The next sequence to push to <paramref name="member"/>; it stays next until it is taken or dropped.</summary>
    public bool TryPeek(PlannedMember member, out ulong sequence, out uint redeliveryCount)
    {
        while (member.Outgoing.TryPeek(out sequence))
        {
            ref var entry = ref _pending[sequence];
            if (!Unsafe.IsNullRef(ref entry) && entry.Owner == member && entry.DueAt == InFlight.NotPushed)
            {
                redeliveryCount = entry.RedeliveryCount;
                return true;
            }

            Dequeue(member);
        }

        redeliveryCount = 0;
        return false;
    }

    /// <summary>Marks the sequence that <see cref="TryPeek"/> named as pushed, starts its ack wait, and returns it.</summary>
    public ulong Take(PlannedMember member, long now)
    {
        var sequence = Dequeue(member);
        ref var entry = ref _pending[sequence];
        _pending.Schedule(sequence, ref entry, now + _policy.WaitAfter(entry.RedeliveryCount, member.State.AckWait).Ticks);
        return sequence;
    }

    /// <summary>Forgets the sequence that <see cref="TryPeek"/> named, which has no message, and returns it.</summary>
    public ulong Drop(PlannedMember member)
    {
        var sequence = Dequeue(member);
        Forget(sequence);
        return sequence;
    }

    /// <summary>Notes that a push reached the member's connection.</summary>
    public void Delivered(PlannedMember member)
    {
        member.ParkCount = 0;
        if (member.GoneAt is not null)
        {
            member.GoneAt = null;
            _roster.Revise(member);
        }
    }

    /// <summary>
    /// Takes back a push that found no subscriber on the inbox: its sequences are queued again, and the member is parked for a while.
    /// <paramref name="mayHaveArrived"/>: the client may have got them after all, so they are flagged as redelivered.
    /// </summary>
    public void Return(PlannedMember member, IReadOnlyCollection<ulong> sequences, long now, bool mayHaveArrived = false)
    {
        Return(member, sequences, mayHaveArrived);
        var goneAt = member.GoneAt ??= now + member.State.AckWait.Ticks;
        var lookAgainAt = now + Backoff.After(member.ParkCount++, FirstPark, LongestPark).Ticks;
        member.ParkedUntil = goneAt > now ? Math.Min(lookAgainAt, goneAt) : lookAgainAt;
        _roster.Revise(member);
    }

    /// <summary>Takes back sequences that were not pushed after all, or whose arrival is uncertain; another route to the member is tried at once.</summary>
    public void Return(PlannedMember member, IReadOnlyCollection<ulong> sequences, bool mayHaveArrived)
    {
        var outgoing = new Queue<ulong>(sequences.Count + member.Outgoing.Count);
        foreach (var sequence in sequences)
        {
            ref var entry = ref _pending[sequence];
            if (!Unsafe.IsNullRef(ref entry) && entry.Owner == member)
            {
                entry.DueAt = InFlight.NotPushed;
                entry.RedeliveryCount += mayHaveArrived ? 1U : 0;
                outgoing.Enqueue(sequence);
            }
        }

        foreach (var sequence in member.Outgoing)
        {
            outgoing.Enqueue(sequence);
        }

        member.Outgoing = outgoing;
        _roster.Revise(member);
    }

    /// <summary>
    /// In a queue group, reassigns the messages queued for members that were unreachable for an ack wait. Such a member keeps the messages already pushed until
    /// their ack wait ends, as it may be working on them. A single active member, however, loses its role and all its messages.
    /// </summary>
    private void HandOver(long now)
    {
        while (_isQueueGroup && _roster.TryFindLeaving(now, out var member))
        {
            if (member == _roster.Active)
            {
                TakeFrom(member);
                _roster.PassOn();
                member.GoneAt = null;
                _roster.Revise(member);
            }
            else
            {
                TakeWaiting(member);
            }
        }
    }

    /// <summary>Takes the next sequence from a member's outgoing queue.</summary>
    private ulong Dequeue(PlannedMember member)
    {
        var sequence = member.Outgoing.Dequeue();
        if (member.GoneAt is not null)
        {
            // An unreachable member gets another message only when its queue is empty.
            _roster.Revise(member);
        }

        return sequence;
    }

    /// <summary>Releases all of a member's pending messages for other members, which get them in order and before any new message.</summary>
    private void TakeFrom(PlannedMember member)
    {
        TakeWaiting(member);
        foreach (var sequence in _pending.Sequences)
        {
            if (member.PendingCount == 0)
            {
                break;
            }

            ref var entry = ref _pending[sequence];
            if (entry.Owner == member)
            {
                (entry.Owner, entry.DueAt) = (null, InFlight.NotPushed);
                entry.RedeliveryCount++;
                member.PendingCount--;
                if (!Failed.Add(sequence))
                {
                    _orphans.Add(sequence);
                }
            }
        }

        _roster.Revise(member);
    }

    /// <summary>Releases for other members the messages that were queued for a member but not pushed.</summary>
    private void TakeWaiting(PlannedMember member)
    {
        foreach (var sequence in member.Outgoing)
        {
            ref var entry = ref _pending[sequence];
            if (!Unsafe.IsNullRef(ref entry) && entry.Owner == member && entry.DueAt == InFlight.NotPushed)
            {
                entry.Owner = null;
                member.PendingCount--;
                _orphans.Add(sequence);
            }
        }

        member.Outgoing.Clear();
        _roster.Revise(member);
    }

    /// <summary>When the single active member is replaced, its successor begins with the former member's unacknowledged messages.</summary>
    private void ReviseActive()
    {
        if (_roster.TryReplaceActive(out var former))
        {
            TakeFrom(former);
        }
    }

    private void Adopt(ulong sequence)
    {
        if (_findKey!(sequence) is { } key)
        {
            _order!.Start(sequence, key, now: 0);
        }
    }

    /// <summary>Plans the messages whose keys have become free. Then it reads on, and holds each message whose key is busy.</summary>
    private void AssignInOrder(KeyOrder order, ulong last)
    {
        var isGoing = true;
        while (isGoing && !Failed.HoldsBack && HasFreeMember)
        {
            isGoing = order.TryPeekReady(out var sequence) ? TryPlanReady(order, sequence)
                : order.TryFindInherited(0, out sequence) ? TryPlanOrHold(order, sequence, mayBeSent: true)
                : LastSent < last && TryPlanOrHold(order, LastSent + 1, LastSent < MaybeSent);
        }
    }

    private bool TryPlanReady(KeyOrder order, ulong sequence)
    {
        if (_findKey!(sequence) is null)
        {
            order.DropReady();
        }
        else if (TryPlan(sequence, mayBeSent: false))
        {
            order.StartReady(now: 0);
        }
        else
        {
            return false;
        }

        return true;
    }

    private bool TryPlanOrHold(KeyOrder order, ulong sequence, bool mayBeSent)
    {
        if (_findKey!(sequence) is { } key)
        {
            var isBusy = order.IsBusy(key);
            if (isBusy ? order.IsFull : !TryPlan(sequence, mayBeSent))
            {
                return false;
            }

            if (isBusy)
            {
                order.Hold(sequence, key);
            }
            else
            {
                order.Start(sequence, key, now: 0);
            }
        }

        order.Claim(sequence);
        LastSent = Math.Max(LastSent, sequence);
        return true;
    }

    private bool TryPlan(ulong sequence, bool mayBeSent)
    {
        if (SelectForNew() is not { } member)
        {
            return false;
        }

        member.LastSent = Math.Max(member.LastSent, sequence);
        member.PendingCount++;
        member.Outgoing.Enqueue(sequence);
        _pending.Set(sequence, new InFlight { Owner = member, RedeliveryCount = mayBeSent ? 1 + Failed.CountOf(sequence) : 0 }, out _);
        _roster.Revise(member);
        return true;
    }

    private void AssignOrphans()
    {
        while (_orphans.Count > 0)
        {
            // A resume and a transfer disregard MaxInFlight, as redelivery does.
            if (_roster.SelectForAgain(owner: null) is not { } member)
            {
                return;
            }

            var sequence = _orphans.Min;
            _orphans.Remove(sequence);
            Give(sequence, member);
        }
    }

    private void Give(ulong sequence, PlannedMember member)
    {
        ref var entry = ref _pending[sequence];
        if (sequence < member.LastSent && entry.RedeliveryCount == 0)
        {
            // The former owner never got this message, but this member gets it after later ones. Only a redelivery may arrive out of order.
            entry.RedeliveryCount = 1;
        }

        entry.Owner = member;
        entry.DueAt = InFlight.NotPushed;
        member.PendingCount++;
        member.LastSent = Math.Max(member.LastSent, sequence);
        member.Outgoing.Enqueue(sequence);
        _roster.Revise(member);
    }

    private void Redeliver(ulong sequence)
    {
        ref var entry = ref _pending[sequence];
        var owner = entry.Owner!;
        if (Failed.Add(sequence))
        {
            owner.PendingCount--;
            _roster.Revise(owner);
            entry.Owner = null;
            return;
        }

        var target = _isQueueGroup ? _roster.SelectForAgain(owner)! : owner;
        owner.PendingCount--;
        _roster.Revise(owner);
        entry.RedeliveryCount++;
        Give(sequence, target);
    }

    private bool Forget(ulong sequence)
    {
        var wasPending = TryRemove(sequence, out var owner);
        Revise(owner);
        return wasPending;
    }

    /// <summary>Removes a pending message. The caller must update the owner in the roster.</summary>
    private bool TryRemove(ulong sequence, out PlannedMember? owner)
    {
        var wasPending = _pending.Remove(sequence, out var entry);
        owner = entry.Owner;
        if (owner is not null)
        {
            owner.PendingCount--;
        }
        else
        {
            _orphans.Remove(sequence);
        }

        if (wasPending)
        {
            Failed.Forget(sequence);
            _order?.Finish(sequence);
        }

        return wasPending;
    }

    private void Revise(PlannedMember? member)
    {
        if (member is not null)
        {
            _roster.Revise(member);
        }
    }

    /// <summary>Selects the member for a new message. Outside a queue group, the member gets messages even if its client does not answer heartbeats.</summary>
    private PlannedMember? SelectForNew() =>
        Members is not [var only] ? _roster.SelectForNew() : only.CanTakeNew && (!_isQueueGroup || only.Answers) ? only : null;

    private struct InFlight() : IPendingEntry
    {
        /// <summary>Planned, waiting to be pushed: no ack wait runs.</summary>
        public const long NotPushed = DeliveryPump.Never;

        public PlannedMember? Owner;
        public uint RedeliveryCount;

        public long DueAt { get; set; } = NotPushed;
    }
}
