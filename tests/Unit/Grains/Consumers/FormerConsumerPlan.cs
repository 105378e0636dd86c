using System.Runtime.InteropServices;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>
/// Messages that a consumer has given out, and times at which they go out again. Pure: time is an argument, in ticks of 100 ns from any fixed origin, and
/// nothing here sends. Invariant: a message that was given out is pending until it is acknowledged or given up, no matter which receiver got it. A message that
/// was given up may still be acknowledged.
/// </summary>
internal sealed class FormerConsumerPlan : IDeliveryProgress
{
    private readonly Dictionary<ulong, Sent> _pending = [];

    /// <summary>Pending messages that are to go out again, by the end of their wait: one that is always refused does not hold up the others.</summary>
    private readonly SortedSet<(long Since, ulong Sequence)> _again = [];

    /// <summary>Pending messages by the time at which their wait is over.</summary>
    private readonly Ranking<ulong> _due;

    /// <summary>Pending messages by the number of their first delivery.</summary>
    private readonly Ranking<ulong> _numbers;

    /// <summary>Pending messages by their sequence.</summary>
    private readonly Ranking<ulong> _sequences;
    private readonly List<ulong> _givenUp = [];
    private readonly ulong _inheritedFloor;
    private ConsumerSettings _settings;
    private ChannelPolicy _policy;
    private int _repeatedCount;

    /// <summary>Goes on from what the log knows. A client may still be working on a pending message, so its ack wait restarts.</summary>
    public FormerConsumerPlan(ConsumerSettings settings, SubscriptionSnapshot? state, ulong startAfter, long now)
    {
        _settings = settings;
        _policy = PolicyOf(settings);
        _due = new Ranking<ulong>((sequence, dueAt) => _pending.TryGetValue(sequence, out var sent) && sent.DueAt == dueAt);
        _numbers = new Ranking<ulong>((sequence, number) => _pending.TryGetValue(sequence, out var sent) && sent.FirstNumber == (ulong)number);
        _sequences = new Ranking<ulong>((sequence, _) => _pending.ContainsKey(sequence));
        Failed = FailedDeliveries.Of(_policy, state?.Failed);
        LastSent = state?.LastSent ?? startAfter;
        MaybeSent = state?.ReservedTo ?? 0;
        Deliveries = state?.Deliveries ?? settings.StartDeliveries;
        foreach (var range in state?.Pending ?? [])
        {
            for (var sequence = range.First; sequence <= range.Last; sequence++)
            {
                if (!Failed.IsGivenUp(sequence))
                {
                    Resume(sequence, now + WaitAfter(1 + Failed.CountOf(sequence)));
                }
            }
        }

        _inheritedFloor = Deliveries - Math.Min(Deliveries, (ulong)_pending.Count);
    }

    public ulong LastSent { get; private set; }

    public ulong MaybeSent { get; }

    public FailedDeliveries Failed { get; }

    public ulong Deliveries { get; private set; }

    public bool HasReceivers { get; set; }

    /// <summary>Which messages it gets; null for all.</summary>
    public WantedMessages? Selection { get; set; }

    public ulong Reach => _settings.MaxPending > 0 ? (ulong)_settings.MaxPending : 1024;

    public int PendingCount => _pending.Count;

    /// <summary>Messages without an ack that went out more than once, or as often as they may.</summary>
    public int RedeliveredCount => _repeatedCount + Failed.GivenUp.Count;

    /// <summary>Whether a message that was not given out yet may be.</summary>
    public bool HasRoom => _settings.MaxPending <= 0 || _pending.Count < _settings.MaxPending;

    /// <summary>When <see cref="Expire"/> has something to do next; null for never.</summary>
    public long? NextDeadline => _due.Bound is < long.MaxValue and var deadline ? deadline : null;

    /// <summary>
    /// All deliveries up to the first of these, and all messages up to the second, are acknowledged. The numbers of an earlier leader's deliveries are not
    /// known: its pending messages count as its last ones.
    /// </summary>
    public (ulong Deliveries, ulong Sequence) AckFloor => _numbers.TryPeek(out var number, out _) && _sequences.TryPeek(out _, out var sequence)
        ? (number > 0 ? (ulong)number - 1 : _inheritedFloor, sequence - 1)
        : (Deliveries, LastSent);

    /// <summary>Whether nothing was delivered yet, or the first delivery waits for its ack.</summary>
    public bool IsBeforeFirstAck => Deliveries == 0 || Deliveries == (ulong)_pending.Count || (_numbers.TryPeek(out var number, out _) && number == 1);

    /// <summary>
    /// Goes on with other settings. Messages that were given up, and may go out more often now, do so. Another wait holds for those that are out, too, from
    /// when their wait began.
    /// </summary>
    public void Change(ConsumerSettings settings)
    {
        var hasOtherWaits = settings.AckWait != _settings.AckWait || !settings.Backoff.AsSpan().SequenceEqual(_settings.Backoff);
        var waiting = hasOtherWaits
            ? _pending.Where(static pair => !pair.Value.IsCounted && pair.Value.DueAt != Sent.Never)
                .Select(pair => (pair.Key, Begun: pair.Value.DueAt - WaitAfter(pair.Value.Deliveries))).ToList()
            : [];
        (_settings, _policy) = (settings, PolicyOf(settings));
        foreach (var (sequence, begun) in waiting)
        {
            ref var sent = ref CollectionsMarshal.GetValueRefOrNullRef(_pending, sequence);
            Postpone(sequence, ref sent, begun + WaitAfter(sent.Deliveries));
        }

        foreach (var sequence in Failed.Change(_policy))
        {
            Resume(sequence, dueAt: 0);
        }
    }

    public ulong CountTo(ulong sequence) => Selection is { } selection ? selection.Count(LastSent, sequence)
        : sequence > LastSent ? sequence - LastSent
        : 0;

    public ulong Ahead(ulong count) => Selection?.Ahead(LastSent, count) ?? LastSent + count;

    /// <summary>The next message that is to go out again.</summary>
    public bool TryPeekAgain(out ulong sequence)
    {
        sequence = _again.Min.Sequence;
        return _again.Count > 0;
    }

    /// <summary>How often a message will have been given out with the next time.</summary>
    public uint DeliveriesOf(ulong sequence) => _pending.TryGetValue(sequence, out var sent) ? sent.Deliveries + 1 : sequence <= MaybeSent ? 2U : 1U;

    /// <summary>Notes that a message is being sent. True if that finishes it, because the consumer takes no acks.</summary>
    public bool Send(ulong sequence, long now)
    {
        var deliveries = DeliveriesOf(sequence);
        LastSent = Math.Max(LastSent, sequence);
        Deliveries++;
        WaitNoMore(sequence);
        if (_settings.Acks == ConsumerAcks.None)
        {
            return true;
        }

        var first = _pending.TryGetValue(sequence, out var before) && before.FirstNumber > 0 ? before.FirstNumber : Deliveries;
        Keep(sequence, new Sent { Deliveries = deliveries, FirstNumber = first, Number = Deliveries, SentAt = now, DueAt = now + WaitAfter(deliveries) });
        return false;
    }

    /// <summary>An earlier leader has sent a message behind <see cref="LastSent"/>; it goes out again.</summary>
    public void Inherit(ulong sequence)
    {
        LastSent = sequence;
        Keep(sequence, new Sent { Deliveries = 1, DueAt = Sent.Never });
        _again.Add((0, sequence));
    }

    /// <summary>Nothing up to here is wanted that was not given out.</summary>
    public void PassTo(ulong sequence) => LastSent = Math.Max(LastSent, sequence);

    /// <summary>Takes an ack; the messages that are done with by it, from the first one on that may be pending.</summary>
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
                var last = ack.Sequence;
                while (_sequences.TryTake((long)last, out var sequence))
                {
                    End(sequence);
                }

                return new SequenceRange(1, last);
            default:
                return End(ack.Sequence) ? new SequenceRange(ack.Sequence, ack.Sequence) : null;
        }
    }

    /// <summary>The last delivery of a pending message; null if there was none under the present leader.</summary>
    public AcknowledgedDelivery? FindDelivery(ulong sequence, long now) => _pending.TryGetValue(sequence, out var sent) && sent.Number > 0
        ? new(sequence, sent.Deliveries, sent.Number, TimeSpan.FromTicks(now - sent.SentAt))
        : null;

    /// <summary>The messages without an ack for which something holds.</summary>
    public List<ulong> FindUnacknowledged(Func<ulong, bool> isMeant) => [.. _pending.Keys.Union(Failed.GivenUp).Where(isMeant)];

    /// <summary>A message is done with; false if it was before.</summary>
    public bool End(ulong sequence)
    {
        var isGivenUp = Failed.IsGivenUp(sequence);
        WaitNoMore(sequence);
        Failed.Forget(sequence);
        return Remove(sequence) || isGivenUp;
    }

    /// <summary>
    /// Has messages go out again whose wait is over. Those that were given out as often as they may be are returned, and are not pending any more.
    /// </summary>
    public IReadOnlyList<ulong> Expire(long now)
    {
        _givenUp.Clear();
        while (_due.TryTake(now, out var sequence))
        {
            ref var sent = ref CollectionsMarshal.GetValueRefOrNullRef(_pending, sequence);
            sent.Since = sent.DueAt;
            sent.DueAt = Sent.Never;
            if (sent.IsGivenUp || (!sent.IsCounted && Failed.Add(sequence)))
            {
                _givenUp.Add(sequence);
                Remove(sequence);
            }
            else
            {
                sent.IsCounted = false;
                _again.Add((sent.Since, sequence));
            }
        }

        return _givenUp;
    }

    private static ChannelPolicy PolicyOf(ConsumerSettings settings) => new()
    {
        MaxDeliveries = settings.MaxDeliveries,
        RedeliveryWaits = settings.Backoff,
        CountsDeliveries = true,
    };

    private long WaitAfter(uint deliveries) =>
        _policy.WaitAfter(Math.Max(deliveries, 1) - 1, _settings.Backoff.Length > 0 ? TimeSpan.Zero : _settings.AckWait).Ticks;

    /// <summary>Goes on with a message that another leader has sent, or gave up.</summary>
    private void Resume(ulong sequence, long dueAt)
    {
        var failed = Failed.CountOf(sequence);

        // Whether it went out again since the last time that was in vain is not known. Counted by each leader, it would be given up unsent.
        Keep(sequence, new Sent { Deliveries = 1 + failed, DueAt = dueAt, IsCounted = failed > 0 });
    }

    private void SendAgain(in ConsumerAck ack, long now)
    {
        if (!_pending.TryGetValue(ack.Sequence, out var pending) || _again.Contains((pending.Since, ack.Sequence)))
        {
            return;
        }

        ref var sent = ref CollectionsMarshal.GetValueRefOrNullRef(_pending, ack.Sequence);
        if (!sent.IsCounted || ack.Deliveries > Failed.CountOf(ack.Sequence))
        {
            sent.IsCounted = true;
            sent.IsGivenUp |= Failed.Add(ack.Sequence);
        }

        Postpone(ack.Sequence, ref sent, sent.IsGivenUp ? now : now + ack.Delay.Ticks);
    }

    private void WaitNoMore(ulong sequence)
    {
        if (_again.Count > 0 && _pending.TryGetValue(sequence, out var sent))
        {
            _again.Remove((sent.Since, sequence));
        }
    }

    private void Wait(ulong sequence, long now, long wait)
    {
        ref var sent = ref CollectionsMarshal.GetValueRefOrNullRef(_pending, sequence);
        if (!System.Runtime.CompilerServices.Unsafe.IsNullRef(ref sent) && sent.DueAt != Sent.Never)
        {
            Postpone(sequence, ref sent, now + wait);
        }
    }

    private void Postpone(ulong sequence, ref Sent sent, long dueAt)
    {
        if (sent.DueAt != dueAt)
        {
            sent.DueAt = dueAt;
            _due.Add(sequence, dueAt);
        }
    }

    /// <summary>Whatever was known of the message before, this holds now.</summary>
    private void Keep(ulong sequence, in Sent sent)
    {
        ref var kept = ref CollectionsMarshal.GetValueRefOrAddDefault(_pending, sequence, out var wasPending);
        _repeatedCount += (sent.Deliveries > 1 ? 1 : 0) - (kept.Deliveries > 1 ? 1 : 0);
        if (!wasPending)
        {
            _sequences.Add(sequence, (long)sequence);
        }

        if (!wasPending || kept.FirstNumber != sent.FirstNumber)
        {
            _numbers.Add(sequence, (long)sent.FirstNumber);
        }

        kept = sent;
        if (sent.DueAt != Sent.Never)
        {
            _due.Add(sequence, sent.DueAt);
        }
    }

    private bool Remove(ulong sequence)
    {
        var wasPending = _pending.Remove(sequence, out var sent);
        _repeatedCount -= sent.Deliveries > 1 ? 1 : 0;
        return wasPending;
    }

    private struct Sent
    {
        /// <summary>Time of a message that waits to go out again without a date.</summary>
        public const long Never = long.MaxValue;

        public uint Deliveries;

        /// <summary>Number of the message's first delivery among all deliveries of the consumer; 0 if an earlier leader made it.</summary>
        public ulong FirstNumber;

        /// <summary>The same for the message's last delivery.</summary>
        public ulong Number;

        public long SentAt;

        public long DueAt;

        /// <summary>When its last wait was over.</summary>
        public long Since;

        /// <summary>Its last delivery counts as one in vain already: its client wants it again, and may say so twice.</summary>
        public bool IsCounted;

        /// <summary>That was the last one.</summary>
        public bool IsGivenUp;
    }
}
