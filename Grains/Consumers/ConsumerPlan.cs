using System.Runtime.CompilerServices;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Tracks the messages that a consumer has delivered, and when they are due for redelivery. Pure: time is an argument, in ticks of 100 ns from any fixed
/// origin, and nothing here sends. Invariant: a delivered message is pending until it is acknowledged or given up, no matter which receiver got it. A message
/// that was given up may still be acknowledged.
/// </summary>
internal sealed class ConsumerPlan : IDeliveryProgress
{
    /// <summary>A consumer may wait beyond the end of its stream, up to here. No stream gets that far, and sums with it do not overflow.</summary>
    public const ulong MaxPosition = 1UL << 62;

    /// <summary>Longer than any delay that a client can name, and short enough for sums of ticks.</summary>
    private const long MaxWaitMilliseconds = 365_000 * TimeSpan.MillisecondsPerDay;

    private readonly PendingMessages<Sent> _pending = new();

    /// <summary>Messages due for redelivery, ordered by the end of their wait, so that a message that is always refused does not hold up the others.</summary>
    private readonly SortedSet<(long Since, ulong Sequence)> _again = [];

    /// <summary>Pending messages by the number of their first delivery.</summary>
    private readonly Ranking<ulong> _numbers;

    /// <summary>Pending messages by their sequence.</summary>
    private readonly Ranking<ulong> _sequences;
    private readonly List<ulong> _givenUp = [];
    private readonly List<ulong> _unnoted = [];
    private readonly ulong _inheritedFloor;
    private ConsumerSettings _settings;
    private int _repeatedCount;
    private ConsumerPlace _shownFloor;

    /// <summary>The oldest pending message that has ended since <see cref="_shownFloor"/> was brought up to date.</summary>
    private ulong _oldestEnded = ulong.MaxValue;

    /// <summary>
    /// Resumes from the state in the log. Delays and backoffs go on, for which <paramref name="unixMilliseconds"/> is the present on the log's clock. A client
    /// may still be working on any other pending message, so its ack wait restarts.
    /// </summary>
    public ConsumerPlan(ConsumerSettings settings, SubscriptionSnapshot? state, ulong startAfter, long now, long unixMilliseconds = 0)
    {
        _settings = settings;
        _numbers = new Ranking<ulong>((sequence, number) => _pending.TryGet(sequence, out var sent) && sent.FirstNumber == (ulong)number);
        _sequences = new Ranking<ulong>((sequence, _) => _pending.Contains(sequence));
        Failed = FailedOf(settings, state);
        LastSent = state?.LastSent ?? startAfter;
        MaybeSent = state?.ReservedTo ?? 0;
        Deliveries = state?.Deliveries ?? settings.StartDeliveries;
        foreach (var range in state?.Pending ?? [])
        {
            for (var sequence = range.First; sequence <= range.Last; sequence++)
            {
                if (!Failed.IsGivenUp(sequence))
                {
                    Resume(sequence, state!.Waits.GetValueOrDefault(sequence), now, unixMilliseconds);
                }
            }
        }

        _inheritedFloor = Math.Min(Deliveries - Math.Min(Deliveries, (ulong)_pending.Count), state?.Activity?.FloorDeliveries ?? ulong.MaxValue);
        (LastDelivered, _shownFloor) = (LastSent, new(AckFloor.Deliveries, AckFloor.Sequence));
    }

    public ulong LastSent { get; private set; }

    /// <summary>The position that clients are shown. Unlike <see cref="LastSent"/>, it does not move over messages that the consumer does not want.</summary>
    public ulong LastDelivered { get; private set; }

    public ulong MaybeSent { get; }

    public FailedDeliveries Failed { get; }

    public ulong Deliveries { get; private set; }

    public bool HasReceivers { get; set; }

    /// <summary>The messages that the consumer gets; null for all.</summary>
    public WantedMessages? Selection { get; set; }

    public ulong Reach => _settings.MaxPending > 0 ? (ulong)_settings.MaxPending : 1024;

    public int PendingCount => _pending.Count;

    /// <summary>Messages that are pending or were given up.</summary>
    public int UnacknowledgedCount => _pending.Count + Failed.GivenUp.Count;

    /// <summary>The oldest message that is pending or was given up; null if there is none.</summary>
    public ulong? FirstUnacknowledged =>
        Math.Min(_sequences.TryPeek(out _, out var pending) ? pending : ulong.MaxValue, Failed.GivenUp.Count > 0 ? Failed.GivenUp.First() : ulong.MaxValue)
            is < ulong.MaxValue and var first ? first : null;

    /// <summary>Unacknowledged messages that were delivered more than once, or were given up; none where nothing is delivered twice.</summary>
    public int RedeliveredCount => _settings.MaxDeliveries == 1 ? 0 : _repeatedCount + Failed.GivenUp.Count;

    /// <summary>The ticks that a worker has for the first delivery of a message.</summary>
    public long FirstWait => WaitAfter(deliveries: 1);

    /// <summary>Messages that are due for redelivery.</summary>
    public int DueCount => _again.Count;

    /// <summary>Whether the limits allow another new message: that on pending messages, and that on dead letters that its client asked for.</summary>
    public bool HasRoom => (_settings.MaxPending <= 0 || _pending.Count < _settings.MaxPending)
        && (_settings.DeadLetters.Length == 0 || !Failed.HoldsBack || Failed.GivenUp.Count < _settings.MaxPending
            || _settings.DeadLettersChoice == LetterChoice.Policy);

    /// <summary>When <see cref="Expire"/> has something to do next; null for never.</summary>
    public long? NextDeadline => _pending.NextDue is < long.MaxValue and var deadline ? deadline : null;

    /// <summary>
    /// The delivery number and the sequence up to which everything is acknowledged. Where the log lacks an earlier leader's number, its pending messages
    /// count as its last deliveries.
    /// </summary>
    public (ulong Deliveries, ulong Sequence) AckFloor => _numbers.TryPeek(out var number, out _) && _sequences.TryPeek(out _, out var sequence)
        ? (number > 0 ? (ulong)number - 1 : _inheritedFloor, sequence - 1)
        : (Deliveries, LastSent);

    /// <summary>The sequence of <see cref="AckFloor"/>, but before any message whose dead letter is owed, or holds its key.</summary>
    public ulong FloorBeforeLetters =>
        _settings.DeadLetters.Length > 0 && Failed.GivenUp.Count > 0 ? Math.Min(AckFloor.Sequence, Failed.GivenUp.First() - 1) : AckFloor.Sequence;

    /// <summary>Whether any message has a wait that belongs in the log. Looks at every pending one.</summary>
    public bool HasLoggedWaits => _pending.Sequences.Any(sequence => _pending[sequence].IsWaitLogged);

    /// <summary>
    /// The ack floor that clients are shown. As in nats-server only an ack or a removal moves it, so it may lie before <see cref="AckFloor"/>: behind it can be
    /// messages that were passed over or given up.
    /// </summary>
    public ConsumerPlace ShownFloor
    {
        get
        {
            RaiseShownFloor();
            return _shownFloor;
        }
    }

    /// <summary>The failed deliveries that the log has counted, judged by a consumer's limit.</summary>
    public static FailedDeliveries FailedOf(ConsumerSettings settings, SubscriptionSnapshot? state) => FailedDeliveries.Of(PolicyOf(settings), state?.Failed);

    /// <summary>The time that a worker has for a message. No worker could answer within a backoff of 0, so that stands for the ack wait.</summary>
    public static TimeSpan AckWaitOf(ConsumerSettings settings, uint redeliveries) => settings.Backoff.Length == 0 ? settings.AckWait
        : settings.Backoff[Math.Min(redeliveries, settings.Backoff.Length - 1)] is { Ticks: > 0 } wait ? wait
        : settings.AckWait > TimeSpan.Zero ? settings.AckWait
        : ConsumerSettings.DefaultAckWait;

    /// <summary>The rest of a logged wait. It is no more than was left when it was logged, or a leader whose clock is hours behind would add those.</summary>
    public static long TicksLeft(RedeliveryWait wait, long unixMilliseconds)
    {
        var latest = unixMilliseconds + Math.Clamp(wait.Length, 0, MaxWaitMilliseconds);
        return (Math.Clamp(wait.DueAt, unixMilliseconds, latest) - unixMilliseconds) * TimeSpan.TicksPerMillisecond;
    }

    /// <summary>
    /// Applies new settings. Given-up messages stay so, and a lower limit gives up more. A changed ack wait or backoff also applies to pending
    /// messages, counted from the start of their wait. At a new address they are due at once, unless their last delivery is made.
    /// </summary>
    public void Change(ConsumerSettings settings)
    {
        var hasOtherWaits = settings.AckWait != _settings.AckWait || !settings.Backoff.AsSpan().SequenceEqual(_settings.Backoff);
        var waiting = hasOtherWaits
            ? _pending.Sequences.Where(sequence => _pending[sequence] is { IsCounted: false, DueAt: not DeliveryPump.Never })
                .Select(sequence => (sequence, Begun: _pending[sequence].DueAt - WaitAfter(_pending[sequence].Deliveries))).ToList()
            : [];
        var hasMoved = settings.Address != _settings.Address;
        _settings = settings;
        foreach (var (sequence, begun) in waiting)
        {
            ref var sent = ref _pending[sequence];
            Reschedule(sequence, ref sent, begun + WaitAfter(sent.Deliveries));
        }

        // Those that are due already keep their places, and the others follow in the order of their sequences.
        var behindDue = _again.Where(static due => due.Since != DeliveryPump.Never).Select(static due => due.Since + 1).LastOrDefault();
        foreach (var sequence in hasMoved ? _pending.Sequences.ToList() : [])
        {
            ref var sent = ref _pending[sequence];
            if (!_again.Contains(PlaceOf(sequence, sent)) && (settings.MaxDeliveries <= 0 || sent.Deliveries < settings.MaxDeliveries))
            {
                Reschedule(sequence, ref sent, behindDue);
            }
        }

        Failed.Change(PolicyOf(settings));
        foreach (var sequence in _pending.Sequences.Where(sequence => _pending[sequence] is { IsCounted: true } or { DueAt: DeliveryPump.Never }).ToList())
        {
            if (Failed.GiveUpIfTooOften(sequence))
            {
                WaitNoMore(sequence);
                ref var sent = ref _pending[sequence];
                sent.IsGivenUp = true;
                _pending.Schedule(sequence, ref sent, 0);
            }
        }
    }

    /// <summary>When the last ack wait of a pending message ends, or has ended; 0 if there is none.</summary>
    public long FindLastDeadline() =>
        _pending.Sequences.Select(sequence => _pending[sequence] is { DueAt: not DeliveryPump.Never } sent ? sent.DueAt : _pending[sequence].Since)
            .DefaultIfEmpty().Max();

    /// <summary>When the logged wait of a message ends, and whether the message was sent since it last failed or was queued; null if it has none.</summary>
    public (long DueAt, bool IsSent)? FindLoggedWait(ulong sequence) =>
        !_pending.TryGet(sequence, out var sent) || !sent.IsWaitLogged || sent.IsGivenUp ? null
        : sent.DueAt == DeliveryPump.Never ? (sent.Since, false)
        : (sent.DueAt, !sent.IsCounted);

    /// <summary>Until when a worker may have a message: the end of its ack wait. 0 if it is not pending, or its worker has given it back.</summary>
    public long FindAckDeadline(ulong sequence) =>
        _pending.TryGet(sequence, out var sent) && sent.DueAt != DeliveryPump.Never && !(sent.IsCounted && sent.IsWaitLogged) ? sent.DueAt : 0;

    /// <summary>Has the next report repeat all logged waits.</summary>
    public void RenewLoggedWaits()
    {
        foreach (var sequence in _pending.Sequences.Where(sequence => _pending[sequence].IsWaitLogged))
        {
            Failed.Renew(sequence);
        }
    }

    public ulong CountTo(ulong sequence) => Selection is { } selection ? selection.Count(LastSent, sequence)
        : sequence > LastSent ? sequence - LastSent
        : 0;

    public ulong Ahead(ulong count) => Selection?.Ahead(LastSent, count) ?? LastSent + count;

    /// <summary>The next message that is due for redelivery. Those that need room come last, so all that are due are such messages if the first is.</summary>
    public bool TryPeekAgain(out ulong sequence)
    {
        (var since, sequence) = _again.Min;
        return _again.Count > 0 && (since != DeliveryPump.Never || _settings.MaxPending <= 0 || _pending.Count - _again.Count < _settings.MaxPending);
    }

    /// <summary>The delivery count that a message will have at its next delivery.</summary>
    public uint DeliveriesOf(ulong sequence) => _pending.TryGet(sequence, out var sent) ? sent.Deliveries + 1 : sequence <= MaybeSent ? 2U : 1U;

    /// <summary>Notes that a message is being sent. True if that finishes it, because the consumer takes no acks.</summary>
    public bool Send(ulong sequence, long now) => Send(sequence, now, DeliveriesOf(sequence));

    /// <summary>The same for a caller that knows the message's delivery count.</summary>
    public bool Send(ulong sequence, long now, uint deliveries)
    {
        (LastSent, LastDelivered) = (Math.Max(LastSent, sequence), Math.Max(LastDelivered, sequence));
        Deliveries++;
        WaitNoMore(sequence);
        if (_settings.Acks == ConsumerAcks.None)
        {
            _shownFloor = new(Deliveries, LastDelivered);
            return true;
        }

        var first = _pending.TryGet(sequence, out var before) && before.FirstNumber > 0 ? before.FirstNumber : Deliveries;

        // Under a limit the next leader has to know of a redelivery, or it would not count it.
        var isLogged = deliveries > 1 && (_settings.Backoff.Length > 0 || _settings.MaxDeliveries > 0) && Failed.CountOf(sequence) > 0;
        if (isLogged || before.IsWaitLogged)
        {
            Failed.Renew(sequence);
        }

        Keep(sequence, new Sent
        {
            Deliveries = deliveries,
            FirstNumber = first,
            Number = Deliveries,
            SentAt = now,
            DueAt = now + WaitAfter(deliveries),
            IsWaitLogged = isLogged,
        });
        return false;
    }

    /// <summary>Has the log show that a message was delivered, if it is still pending at the next <see cref="CatchUp"/>. Most are acked by then.</summary>
    public void NoteSentLater(ulong sequence) => _unnoted.Add(sequence);

    public void CatchUp()
    {
        foreach (var sequence in _unnoted)
        {
            if (_pending.TryGet(sequence, out var sent) && sent.Deliveries > 0)
            {
                Failed.NoteSent(sequence);
            }
        }

        _unnoted.Clear();
    }

    /// <summary>Marks a message after <see cref="LastSent"/> as sent by an earlier leader, and queues it for redelivery.</summary>
    public void Inherit(ulong sequence)
    {
        LastSent = LastDelivered = sequence;
        Queue(sequence, deliveries: 1);
    }

    /// <summary>Whether a message is queued since an earlier leader has sent it, and has not been sent again.</summary>
    public bool IsInherited(ulong sequence) =>
        _pending.TryGet(sequence, out var sent) && sent is { Deliveries: 1, Number: 0, DueAt: DeliveryPump.Never } && Failed.CountOf(sequence) == 0;

    /// <summary>Makes a message pending that is not, with its deliveries so far, and queues it for the next one.</summary>
    public void Queue(ulong sequence, uint deliveries)
    {
        // A wait without a failure tells the next leader that the message is not sent yet. With an order, the lack of a count says that.
        var isMarked = deliveries == 0 && _settings.OrderBy.Length == 0;
        if (isMarked)
        {
            Failed.NoteSent(sequence);
        }

        var sent = new Sent { Deliveries = deliveries, DueAt = DeliveryPump.Never, NeedsRoom = deliveries == 0, IsWaitLogged = isMarked };
        Keep(sequence, sent);
        _again.Add(PlaceOf(sequence, sent));
    }

    /// <summary>Gives a message up before its delivery limit; false if it is not pending.</summary>
    public bool Terminate(ulong sequence)
    {
        if (!_pending.TryGet(sequence, out var sent))
        {
            return false;
        }

        End(sequence);
        Failed.Terminate(sequence, sent.Deliveries);
        return true;
    }

    /// <summary>Skips the undelivered messages up to this sequence, which the consumer does not want.</summary>
    public void PassTo(ulong sequence) => LastSent = Math.Max(LastSent, sequence);

    /// <summary>Shows the position as delivered, and messages up to a sequence as acknowledged, since a purge has taken them.</summary>
    public void ShowPurged(ulong last)
    {
        LastDelivered = LastSent;
        _shownFloor = _pending.Count == 0 ? new(Deliveries, LastDelivered)
            : ShownFloor with { Sequence = Math.Max(ShownFloor.Sequence, Math.Min(last, AckFloor.Sequence)) };
    }

    /// <summary>Applies an ack. Returns the range of messages that it settles, which for an ack of all begins at sequence 1; null for none.</summary>
    public SequenceRange? Take(in ConsumerAck ack, long now)
    {
        if (ack.Sequence > LastSent)
        {
            return null;
        }

        switch (ack.Meaning)
        {
            case AckMeaning.Progress:
                Wait(ack.Sequence, now, WaitAfter(DeliveriesOf(ack.Sequence) - 1));
                return null;
            case AckMeaning.Again:
                SendAgain(ack, now);
                return null;
            case AckMeaning.Done when _settings.Acks == ConsumerAcks.All:
                EndAllTo(ack.Sequence);
                return new SequenceRange(1, ack.Sequence);
            default:
                return End(ack.Sequence) ? new SequenceRange(ack.Sequence, ack.Sequence) : null;
        }
    }

    /// <summary>The last delivery of a pending message; null if there was none under the present leader.</summary>
    public AcknowledgedDelivery? FindDelivery(ulong sequence, long now) => _pending.TryGet(sequence, out var sent) && sent.Number > 0
        ? new(sequence, sent.Deliveries, sent.Number, TimeSpan.FromTicks(now - sent.SentAt))
        : null;

    public bool IsUnacknowledged(ulong sequence) => _pending.Contains(sequence) || Failed.IsGivenUp(sequence);

    /// <summary>The unacknowledged messages that satisfy a predicate.</summary>
    public List<ulong> FindUnacknowledged(Func<ulong, bool> isMeant) => [.. _pending.Sequences.Union(Failed.GivenUp).Where(isMeant)];

    /// <summary>Forgets a pending or given-up message; false if it was neither.</summary>
    public bool End(ulong sequence)
    {
        var isGivenUp = Failed.IsGivenUp(sequence);
        WaitNoMore(sequence);
        Failed.Forget(sequence);
        if (!Remove(sequence))
        {
            return isGivenUp;
        }

        _oldestEnded = Math.Min(_oldestEnded, sequence);
        if (_pending.Count == 0)
        {
            RaiseShownFloor();
        }

        return true;
    }

    /// <summary>
    /// Queues messages whose wait is over for redelivery. Messages that have reached the delivery limit are returned instead, and are no longer pending.
    /// </summary>
    public IReadOnlyList<ulong> Expire(long now)
    {
        _givenUp.Clear();
        while (_pending.TryTakeDue(now, out var sequence, out var dueAt))
        {
            ref var sent = ref _pending[sequence];
            sent.Since = dueAt;
            if (sent.IsGivenUp || (!sent.IsCounted && Failed.Add(sequence)))
            {
                RaiseShownFloor();
                _givenUp.Add(sequence);
                Remove(sequence);
            }
            else
            {
                sent.IsCounted = false;
                sent.IsWaitLogged |= _settings.Backoff.Length > 0;
                _again.Add(PlaceOf(sequence, sent));
            }
        }

        return _givenUp;
    }

    private static ChannelPolicy PolicyOf(ConsumerSettings settings) => new()
    {
        MaxDeliveries = settings.MaxDeliveries,
        CountsDeliveries = true,
    };

    private static (long Since, ulong Sequence) PlaceOf(ulong sequence, in Sent sent) => (sent.NeedsRoom ? DeliveryPump.Never : sent.Since, sequence);

    private long WaitAfter(uint deliveries) => AckWaitOf(_settings, Math.Max(deliveries, 1) - 1).Ticks;

    /// <summary>Moves the shown floor if the oldest pending message has ended. Not done for each ack, since it takes two searches.</summary>
    private void RaiseShownFloor()
    {
        if (_oldestEnded < ulong.MaxValue && !(_sequences.TryPeek(out _, out var oldest) && oldest < _oldestEnded))
        {
            _shownFloor = new(AckFloor.Deliveries, _pending.Count == 0 ? LastDelivered : AckFloor.Sequence);
        }

        _oldestEnded = ulong.MaxValue;
    }

    private void EndAllTo(ulong last)
    {
        var number = _pending.TryGet(last, out var sent) ? sent.Number : 0;
        while (_sequences.TryTake((long)last, out var sequence))
        {
            End(sequence);
        }

        if (number > 0)
        {
            (_shownFloor, _oldestEnded) = (new(number, last), ulong.MaxValue);
        }
    }

    /// <summary>Makes a message pending again that an earlier leader sent.</summary>
    private void Resume(ulong sequence, RedeliveryWait? wait, long now, long unixMilliseconds)
    {
        var failed = Failed.CountOf(sequence);
        if (wait is null)
        {
            // The message may not have been sent again since its last failed delivery. If every new leader counted a failure, it would be given up unsent.
            // Under a limit the log would have a wait for such a delivery, and one count too many would take the last one beyond the limit.
            var deliveries = _settings.MaxDeliveries > 0 ? Math.Max(1, failed) : 1 + failed;
            Keep(sequence, new Sent { Deliveries = deliveries, DueAt = now + WaitAfter(1 + failed), IsCounted = failed > 0 });
            return;
        }

        // A message that was only queued may have gone out after the last report. So a worker gets its time, but no delivery is used up.
        var isQueued = !wait.IsSent && failed == 0;
        var isAckWait = isQueued || (wait.IsSent && failed > 0 && _settings.Backoff.Length == 0);
        Keep(sequence, new Sent
        {
            Deliveries = wait.IsSent ? 1 + failed : Math.Max(1, failed),

            // A delay that was taken over from nats-server looks like an ack wait, and may be much longer than one.
            DueAt = now + Math.Max(isAckWait ? WaitAfter(1 + failed) : 0, TicksLeft(wait, unixMilliseconds)),
            IsCounted = !wait.IsSent,
            IsWaitLogged = true,
            NeedsRoom = isQueued,
        });
    }

    private void SendAgain(in ConsumerAck ack, long now)
    {
        ref var sent = ref _pending[ack.Sequence];
        if (Unsafe.IsNullRef(ref sent))
        {
            return;
        }

        // A late nak for an earlier delivery would give the key to a third worker while the second has it, or have it given up.
        if (sent.Number > 0 && ack.Deliveries > 0 && ack.Deliveries < sent.Deliveries && _settings.OrderBy is not ("" or ConsumerSettings.NoLongerOrdered))
        {
            return;
        }

        if (_again.Contains(PlaceOf(ack.Sequence, sent)))
        {
            if (ack.Delay <= TimeSpan.Zero)
            {
                return;
            }

            // Its ack wait has just run out, or an earlier leader sent it.
            WaitNoMore(ack.Sequence);
            sent.IsCounted = Failed.CountOf(ack.Sequence) > 0;
        }

        if (!sent.IsCounted || ack.Deliveries > Failed.CountOf(ack.Sequence))
        {
            sent.IsCounted = true;
            sent.IsGivenUp |= Failed.Add(ack.Sequence);
        }

        sent.NeedsRoom = false;
        sent.IsWaitLogged |= ack.Delay > TimeSpan.Zero;
        Reschedule(ack.Sequence, ref sent, sent.IsGivenUp ? now : now + ack.Delay.Ticks);
    }

    private void Reschedule(ulong sequence, ref Sent sent, long dueAt)
    {
        _pending.Schedule(sequence, ref sent, dueAt);
        if (sent.IsWaitLogged)
        {
            Failed.Renew(sequence);
        }
    }

    private void WaitNoMore(ulong sequence)
    {
        if (_again.Count > 0 && _pending.TryGet(sequence, out var sent))
        {
            _again.Remove(PlaceOf(sequence, sent));
        }
    }

    private void Wait(ulong sequence, long now, long wait)
    {
        ref var sent = ref _pending[sequence];
        if (!Unsafe.IsNullRef(ref sent) && (sent.DueAt != DeliveryPump.Never || IsInherited(sequence)))
        {
            WaitNoMore(sequence);
            Reschedule(sequence, ref sent, now + wait);
        }
    }

    /// <summary>Stores a message's entry, replacing any earlier one, and updates the counts and rankings.</summary>
    private void Keep(ulong sequence, in Sent sent)
    {
        var wasPending = _pending.Set(sequence, sent, out var kept);
        _repeatedCount += (sent.Deliveries > 1 ? 1 : 0) - (kept.Deliveries > 1 ? 1 : 0);
        if (!wasPending)
        {
            _sequences.Add(sequence, (long)sequence);
        }

        if (!wasPending || kept.FirstNumber != sent.FirstNumber)
        {
            _numbers.Add(sequence, (long)sent.FirstNumber);
        }
    }

    private bool Remove(ulong sequence)
    {
        var wasPending = _pending.Remove(sequence, out var sent);
        _repeatedCount -= sent.Deliveries > 1 ? 1 : 0;
        if (_pending.Count == 0)
        {
            _numbers.Clear();
            _sequences.Clear();
        }

        return wasPending;
    }

    private struct Sent : IPendingEntry
    {
        public uint Deliveries;

        /// <summary>Number of the message's first delivery among all deliveries of the consumer; 0 if an earlier leader made it.</summary>
        public ulong FirstNumber;

        /// <summary>Number of the message's latest delivery; 0 if an earlier leader made it.</summary>
        public ulong Number;

        public long SentAt;

        /// <summary>When the message's last wait ended.</summary>
        public long Since;

        /// <summary>The latest delivery is already counted as failed: the client asked for a redelivery, and may ask twice.</summary>
        public bool IsCounted;

        /// <summary>That failed delivery reached the delivery limit.</summary>
        public bool IsGivenUp;

        /// <summary>The next leader is to know of the wait: it is a delay or a backoff, or shows whether a delivery was used up.</summary>
        public bool IsWaitLogged;

        /// <summary>The message became pending without a delivery, so its next one keeps to the limit on pending messages.</summary>
        public bool NeedsRoom;

        public long DueAt { get; set; }
    }
}
