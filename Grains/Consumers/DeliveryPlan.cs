using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Decides which message goes to which member and when it goes again. Pure: time is an argument, in ticks of 100 ns from any
/// fixed origin, and nothing here sends.
/// <para>
/// A sequence is <em>planned</em> for a member (it counts against the member's MaxInFlight and waits in its outgoing queue),
/// then <em>pushed</em> (its ack wait runs), then acknowledged and forgotten. An ack wait that runs out plans it again, past
/// MaxInFlight if need be, with a higher redelivery count; in a queue group the member that fits best then gets it, and so it does with what
/// waits for a member that could not be reached for an ack wait. Where the policy wants a single active member, nothing is planned for the others.
/// Where the policy limits deliveries, a message that reaches the limit is given up: no member owns it, and it is pending until it is acknowledged.
/// </para>
/// Invariants: every planned sequence has one owner among the members, is an orphan or was given up; a member's PendingCount is the number of
/// sequences it owns; no sequence above LastSent is planned.
/// </summary>
public sealed class DeliveryPlan : IDeliveryProgress
{
    private static readonly long FirstParkTicks = TimeSpan.FromMilliseconds(50).Ticks;
    private static readonly long LongestParkTicks = TimeSpan.FromSeconds(2).Ticks;

    private readonly bool _isQueueGroup;
    private readonly ChannelPolicy _policy;
    private readonly Roster _roster;
    private readonly PendingMessages<InFlight> _pending = new();
    private readonly SortedSet<ulong> _orphans = [];
    private readonly List<(long DueAt, ulong Sequence)> _expired = [];

    /// <summary>A plan without members, for a subscription or a queue group, with what the log knows of deliveries in vain.</summary>
    public DeliveryPlan(bool isQueueGroup, ChannelPolicy? policy = null, IReadOnlyDictionary<ulong, uint>? failed = null)
    {
        _isQueueGroup = isQueueGroup;
        _policy = policy ?? ChannelPolicy.Default;
        Failed = FailedDeliveries.Of(_policy, failed);
        _roster = new Roster(isQueueGroup && _policy.IsSingleActive);
    }

    /// <summary>Highest sequence that was planned for anybody.</summary>
    public ulong LastSent { get; private set; }

    /// <summary>How far an earlier leader may have got.</summary>
    public ulong MaybeSent { get; private set; }

    public IReadOnlyList<PlannedMember> Members => _roster.Members;

    ulong IDeliveryProgress.Deliveries => 0;

    bool IDeliveryProgress.HasReceivers => Members.Count > 0;

    /// <summary>Failed deliveries, and messages that were given up.</summary>
    public FailedDeliveries Failed { get; }

    /// <summary>Sequences that were planned and not acknowledged.</summary>
    public int PendingCount => _pending.Count;

    /// <summary>
    /// How much further than <see cref="LastSent"/> the members may get before long: what they can take now, or half of what they
    /// could take at most, if that is more.
    /// </summary>
    public ulong Reach => (ulong)Math.Max(_roster.Tally.Room, _roster.Tally.Total / 2);

    /// <summary>Some member can take a new message.</summary>
    public bool HasFreeMember => _roster.Tally.Free > 0;

    /// <summary>Some member's client was not told yet that it is subscribed.</summary>
    public bool HasUnstartedMember => _roster.Tally.Unstarted > 0;

    /// <summary>When <see cref="Expire"/> or <see cref="WakeMembers"/> has something to do next; null for never.</summary>
    public long? NextDeadline => Math.Min(IsMute ? long.MaxValue : _pending.NextDue, _roster.NextWaking) is < long.MaxValue and var deadline ? deadline : null;

    /// <summary>Steps that it took to find members, for tests.</summary>
    internal long Steps => _roster.Steps;

    /// <summary>The client of a subscription's only member does not answer: nothing is redelivered to it until it does.</summary>
    private bool IsMute => !_isQueueGroup && Members is [{ Answers: false }];

    /// <summary>
    /// Takes over what the log knows: the position and what is not acknowledged. The pending ones go out again once a member is
    /// there to take them, flagged as redelivered, but for those that were given up. What follows up to <paramref name="maybeSent"/> goes out as if it
    /// were new, and flagged all the same.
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

    public void AddMember(PlannedMember member)
    {
        _roster.Add(member);
        ReviseActive();
    }

    /// <summary>Removes a member; what it had in flight goes to the others, or waits for the next one.</summary>
    public void RemoveMember(PlannedMember member)
    {
        _roster.Remove(member);
        TakeFrom(member);
        ReviseActive();
    }

    /// <summary>The member's client was told that it is subscribed.</summary>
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

    /// <summary>A member to which something can be pushed. It comes again when there is more for it.</summary>
    public bool TryTakeReady([NotNullWhen(true)] out PlannedMember? member) => _roster.TryTakeReady(out member);

    /// <summary>A push came to an end, maybe with something left.</summary>
    public void EndPush(PlannedMember member) => _roster.Revise(member);

    /// <summary>Removes what was acknowledged; the number of messages that this freed.</summary>
    public int Acknowledge(SequenceRange range)
    {
        var freed = 0;
        if (range.Last - range.First >= (ulong)_pending.Count)
        {
            // A range wider than everything in flight, from a confused or hostile client: walk what is there instead.
            foreach (var sequence in _pending.Sequences.Where(sequence => sequence >= range.First && sequence <= range.Last).ToList())
            {
                freed += Forget(sequence) ? 1 : 0;
            }

            return freed;
        }

        // Most ranges are one member's, and the roster hears of that once.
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

        while (LastSent < last && !Failed.HoldsBack && SelectForNew() is { } member)
        {
            // The only member gets all that it has room for before the roster hears of it.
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
    /// Plans again whatever was pushed an ack wait ago, or has waited for so long for a member that cannot be reached. What retention has taken
    /// meanwhile, everything below <paramref name="firstSequence"/>, counts as acknowledged then, and not before: the client may still be at work on it.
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

    /// <summary>The client of some members began or ceased to answer its heartbeats.</summary>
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

    /// <summary>The sequence that <see cref="TryPeek"/> named, and that is returned, is pushed now.</summary>
    public ulong Take(PlannedMember member, long now)
    {
        var sequence = Dequeue(member);
        ref var entry = ref _pending[sequence];
        _pending.Schedule(sequence, ref entry, now + _policy.WaitAfter(entry.RedeliveryCount, member.State.AckWait).Ticks);
        return sequence;
    }

    /// <summary>The sequence that <see cref="TryPeek"/> named, and that is returned, has no message.</summary>
    public ulong Drop(PlannedMember member)
    {
        var sequence = Dequeue(member);
        Forget(sequence);
        return sequence;
    }

    /// <summary>A push reached its connection.</summary>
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
    /// A push found no subscriber on the inbox: its sequences wait, as if they had not been pushed, and the member is left alone for a while.
    /// <paramref name="mayHaveArrived"/>: the client may have got them after all, so they go out as redelivered.
    /// </summary>
    public void Return(PlannedMember member, IReadOnlyCollection<ulong> sequences, long now, bool mayHaveArrived = false)
    {
        Return(member, sequences, mayHaveArrived);
        var goneAt = member.GoneAt ??= now + member.State.AckWait.Ticks;
        var lookAgainAt = now + Math.Min(LongestParkTicks, FirstParkTicks << Math.Min(member.ParkCount++, 8));
        member.ParkedUntil = goneAt > now ? Math.Min(lookAgainAt, goneAt) : lookAgainAt;
        _roster.Revise(member);
    }

    /// <summary>Takes back sequences that were not pushed after all, or whose arrival is uncertain; another way to the member is tried at once.</summary>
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
    /// In a queue group, gives others what waits for members that could not be reached for an ack wait. What such a member was sent before stays its own until
    /// its ack wait is over, as it may be at work on it; but the only one that is served gives up its place with all it has.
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

    /// <summary>Takes the next sequence of those that wait for a member.</summary>
    private ulong Dequeue(PlannedMember member)
    {
        var sequence = member.Outgoing.Dequeue();
        if (member.GoneAt is not null)
        {
            // Such a member gets another message when none is left.
            _roster.Revise(member);
        }

        return sequence;
    }

    /// <summary>Gives the messages that a member had in flight to others. What they get before anything new keeps its order.</summary>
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

    /// <summary>Gives others the messages that were not pushed to a member.</summary>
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

    /// <summary>Where only one member is served and another one takes its place, that one begins with what the former has not acknowledged.</summary>
    private void ReviseActive()
    {
        if (_roster.TryReplaceActive(out var former))
        {
            TakeFrom(former);
        }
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
            // It was another member's, who never got it. To this one it comes after later messages, and a new message never does.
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

    /// <summary>Removes a pending message. The caller tells the roster of its owner.</summary>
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

    /// <summary>A subscription of its own gets new messages although its client does not answer heartbeats.</summary>
    private PlannedMember? SelectForNew() =>
        Members is not [var only] ? _roster.SelectForNew() : only.CanTakeNew && (!_isQueueGroup || only.Answers) ? only : null;

    private struct InFlight() : IPendingEntry
    {
        /// <summary>Planned, waiting to be pushed: no ack wait runs.</summary>
        public const long NotPushed = IPendingEntry.Never;

        public PlannedMember? Owner;
        public uint RedeliveryCount;

        public long DueAt { get; set; } = NotPushed;
    }
}
