using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Consumers;

/// <summary>
/// The receivers that a consumer serves in turn: pull requests of clients, or its push address. A receiver that leaves, for whatever reason, is flushed first.
/// Used in the turns of the delivery.
/// </summary>
/// <param name="settings">The consumer's settings.</param>
/// <param name="open">Opens a writer to a receiver.</param>
/// <param name="onRoom">Called when a busy receiver has room again.</param>
/// <param name="onFailed">Called with failures that no caller waits for.</param>
/// <param name="group">Chooses among the requests where they do not just take turns.</param>
internal sealed class ConsumerReceivers(
    ConsumerSettings settings, Func<ConsumerSettings, string, IReceiverWriter> open, Action onRoom, Action<Exception> onFailed, PriorityGroup group)
{
    /// <summary>How soon to check again whether an inbox has a subscriber: soon at first, and later less often.</summary>
    private static readonly long FirstLook = TimeSpan.FromMilliseconds(5).Ticks;

    private static readonly long LongestLook = TimeSpan.FromSeconds(1).Ticks;

    /// <summary>How long a request without a deadline is kept while its inbox has no subscriber.</summary>
    private static readonly long LongestAbsence = TimeSpan.FromSeconds(10).Ticks;

    /// <summary>Receivers that can take a message, in the order of their turns.</summary>
    private readonly LinkedList<ConsumerReceiver> _free = new();

    /// <summary>Receivers that have no room now.</summary>
    private readonly LinkedList<ConsumerReceiver> _busy = new();

    /// <summary>
    /// Receivers whose inbox has no subscriber any more, or not yet: if a client is connected to another server, its request may overtake the subscription to
    /// its inbox.
    /// </summary>
    private readonly LinkedList<ConsumerReceiver> _absent = new();

    /// <summary>All receivers by due time, so that a message does not cost a check of every receiver.</summary>
    private readonly Ranking<ConsumerReceiver> _due = new(static (receiver, dueAt) => receiver.DueAt == dueAt);

    /// <summary>Receivers that were written to since the last flush.</summary>
    private readonly List<ConsumerReceiver> _touched = [];

    /// <summary>No-wait pulls that end when no message is left.</summary>
    private readonly HashSet<ConsumerReceiver> _hasty = [];

    private ConsumerSettings _settings = settings;
    private ConsumerReceiver? _address;
    private IDisposable? _addressWatch;

    /// <summary>Number of free and busy receivers; absent ones do not count.</summary>
    public int Count { get; private set; }

    /// <summary>Number of waiting pull requests.</summary>
    public int RequestCount => _address is null ? Count : 0;

    /// <summary>Whether a client subscribes to the consumer's address.</summary>
    public bool IsBound => _settings.Address.Length > 0 && (_address?.Writer ?? open(_settings, _settings.Address)).IsHeard;

    private int MaxRequests => _settings.MaxWaiting > 0 ? _settings.MaxWaiting : 512;

    /// <summary>How soon to check whether an inbox still has its subscriber. A consumer with an inactive threshold has to know soon.</summary>
    private long LookPause =>
        _settings.InactiveThreshold > TimeSpan.Zero ? Math.Clamp(_settings.InactiveThreshold.Ticks / 4, FirstLook, LongestLook) : 10 * LongestLook;

    /// <summary>Applies new settings, and drops the push receiver, since the address may have changed.</summary>
    public void Change(ConsumerSettings settings)
    {
        _settings = settings;
        if (_address is { } former)
        {
            _address = null;
            _addressWatch?.Dispose();
            Leave(former);
            Finish(former);
        }
    }

    /// <summary>From now on messages are pushed to the consumer's address, if it has one.</summary>
    /// <param name="now">The time.</param>
    /// <param name="onSubscribed">Called on any thread when a client subscribes to the address; must lead to <see cref="LookAtAddress"/>.</param>
    public void BeginPush(long now, Action onSubscribed)
    {
        if (_address is null && _settings.Address.Length > 0)
        {
            _address = new ConsumerReceiver(open(_settings, _settings.Address), order: null, now);
            _addressWatch = _address.Writer.Watch(onSubscribed);
            Admit(_address, now);
        }
    }

    /// <summary>Finds out now whether the address has got a subscriber.</summary>
    public void LookAtAddress(long now)
    {
        if (_address is { } address && address.Place.List == _absent)
        {
            Leave(address);
            Admit(address, now);
        }
    }

    /// <summary>Adds a client's pull request. Messages and status replies go to the request's inbox.</summary>
    /// <param name="order">The request.</param>
    /// <param name="available">The messages that are left, for a request that does not wait; else null.</param>
    /// <param name="now">The time.</param>
    public void Add(PullOrder order, ulong? available, long now)
    {
        var request = new ConsumerReceiver(open(_settings, order.Inbox), order, now);
        request.HasFoundNothing = available == 0 && !request.HasDeadline;
        if (!group.Admit(request, now))
        {
            Finish(request, ReceiverNotice.PinMismatch);
        }
        else if (available > 0 && Count > 0 && IsThere(request, now) && IsWantedMore(available.Value, now))
        {
            Finish(request, ReceiverNotice.RequestsPending);
        }
        else
        {
            Admit(request, now);
        }
    }

    /// <summary>
    /// Ends expired requests, checks that inboxes have subscribers, and sends idle receivers a heartbeat with the consumer's delivery count and sequence.
    /// </summary>
    public void Attend(long now, ConsumerPlan plan)
    {
        while (_due.TryTake(now, out var receiver))
        {
            if (receiver.Place.List == _absent)
            {
                Leave(receiver);
                Admit(receiver, now);
                continue;
            }

            if (receiver.ExpiresAt <= now)
            {
                Leave(receiver);
                Finish(receiver, ReceiverNotice.Expired);
                continue;
            }

            if (receiver.LooksAt <= now && !IsThere(receiver, now))
            {
                Leave(receiver);
                Miss(receiver, now);
                continue;
            }

            if (HeartbeatAt(receiver) <= now)
            {
                receiver.Beat(plan.Deliveries, plan.LastSent, now);
                _touched.Add(receiver);
                if (plan.PendingCount > 0)
                {
                    receiver.Writer.AskForAcks();
                }
            }

            Schedule(receiver);
        }
    }

    /// <summary>The earliest time at which <see cref="Attend"/> has work; <c>long.MaxValue</c> for never.</summary>
    public long NextDue() => _due.Bound;

    /// <summary>Finds out now which requests have lost their clients.</summary>
    public void LookAtAll(long now)
    {
        foreach (var receiver in _free.Concat(_busy).ToList())
        {
            if (!IsThere(receiver, now))
            {
                Leave(receiver);
                Miss(receiver, now);
            }
        }
    }

    /// <summary>Gives a message to the next receiver that has room; false if there is no such receiver.</summary>
    public bool TryGive(in Record message, DeliveryNumbers numbers, int unacknowledged, long now)
    {
        while (Choose(numbers.Pending, unacknowledged) is { } receiver)
        {
            if (group.HasLostPin(receiver))
            {
                Leave(receiver);
                Finish(receiver, ReceiverNotice.PinLost);
                continue;
            }

            var pin = _settings.Priority == PullPriority.PinnedClient ? group.Offer(receiver) : null;
            numbers = numbers with { PinId = pin?.Id };
            if (!receiver.HasRoomFor(message, numbers))
            {
                Leave(receiver);
                Finish(receiver, ReceiverNotice.MessageTooLarge);
                continue;
            }

            // The receiver stays in the list during the write, so that it is flushed even if the write throws.
            _free.Remove(receiver.Place);
            _free.AddLast(receiver.Place);
            var wasTouched = receiver.IsTouched;
            if (!receiver.TryWrite(message, numbers, now))
            {
                Leave(receiver);
                Miss(receiver, now);
                continue;
            }

            if (pin is not null)
            {
                group.Confirm(receiver, pin, now);
            }

            if (receiver.Rest == 0)
            {
                // Without the notice, a client that counts bytes would wait for the remaining bytes.
                Leave(receiver);
                Finish(receiver, receiver.HasBytesLeft ? ReceiverNotice.BatchCompleted : null);
                return true;
            }

            if (!wasTouched)
            {
                _touched.Add(receiver);
            }

            if (receiver.IsHasty)
            {
                _hasty.Add(receiver);
            }

            return true;
        }

        return false;
    }

    /// <summary>Whether a request is waiting that ends as soon as there are no more messages.</summary>
    public bool HasHasty() => _hasty.Count > 0;

    /// <summary>Ends the no-wait pulls, and tells their clients that there are no more messages.</summary>
    public void DismissHasty()
    {
        foreach (var receiver in _hasty.Count == 0 ? [] : _hasty.ToArray())
        {
            Leave(receiver);
            Finish(receiver, ReceiverNotice.NoMessages);
        }
    }

    /// <summary>Flushes the receivers that were written to.</summary>
    public void Flush()
    {
        // By index: if a receiver has room again at once, more may be written and flushed during this loop.
        for (var i = 0; i < _touched.Count; i++)
        {
            if (_touched[i] is { IsTouched: true } receiver)
            {
                var flushing = receiver.FlushAsync();
                if (!flushing.IsCompletedSuccessfully)
                {
                    _ = WaitForRoomAsync(receiver, flushing);
                }
            }
        }

        _touched.Clear();
    }

    /// <summary>Removes all receivers. Pull requests are told the reason, if one is given.</summary>
    public void Clear(ReceiverNotice? reason)
    {
        _addressWatch?.Dispose();
        foreach (var receiver in _free.Concat(_busy).Concat(_absent).ToList())
        {
            Leave(receiver);
            Finish(receiver, receiver.Order is null ? null : reason);
        }
    }

    /// <summary>Removes the pull requests without telling their clients, and adds what is left of each to a queue, for another delivery.</summary>
    public void HandOver(Queue<PullOrder> rests, long now, ConsumerPlan plan)
    {
        foreach (var request in _free.Concat(_busy).Concat(_absent).Where(static receiver => receiver.Order is not null).ToList())
        {
            rests.Enqueue(request.RestOfOrder(now));

            // The next delivery begins a new pause between heartbeats, and clients give up after two pauses.
            if (request.Order!.Heartbeat > TimeSpan.Zero)
            {
                request.Beat(plan.Deliveries, plan.LastSent, now);
            }

            Leave(request);
            Finish(request);
        }
    }

    private bool IsWantedMore(ulong available, long now)
    {
        LookAtAll(now);
        return (ulong)_free.Concat(_busy).Sum(static receiver => (long)receiver.Rest) > available;
    }

    private ConsumerReceiver? Choose(ulong pendingAfter, int unacknowledged) => _settings.Priority == PullPriority.None
        ? _free.First?.Value
        : group.Choose(_settings.Priority, _free, (long)pendingAfter + 1, unacknowledged);

    /// <summary>Adds a receiver as free if its inbox has a subscriber, else as absent. Refuses a request when too many are waiting.</summary>
    private void Admit(ConsumerReceiver receiver, long now)
    {
        if (!IsThere(receiver, now))
        {
            Miss(receiver, now);
            return;
        }

        if (receiver.HasFoundNothing)
        {
            Finish(receiver, ReceiverNotice.NoMessages);
            return;
        }

        if (receiver.Order is not null && Count >= MaxRequests)
        {
            LookAtAll(now);
        }

        if (receiver.Order is not null && Count >= MaxRequests)
        {
            // A client that expects heartbeats notices their absence. If it were told, it would ask again at once, and go on so.
            Finish(receiver, receiver.Order.Heartbeat > TimeSpan.Zero ? null : ReceiverNotice.TooManyWaiting);
        }
        else
        {
            Join(_free, receiver);
            Count++;
            Schedule(receiver);
        }
    }

    private void Join(LinkedList<ConsumerReceiver> others, ConsumerReceiver receiver)
    {
        others.AddLast(receiver.Place);
        if (others == _free && receiver.IsHasty)
        {
            _hasty.Add(receiver);
        }
    }

    /// <summary>Removes a receiver from whichever list holds it.</summary>
    private void Leave(ConsumerReceiver receiver)
    {
        if (receiver.Place.List is { } others)
        {
            others.Remove(receiver.Place);
            Count -= others == _absent ? 0 : 1;
        }

        receiver.DueAt = ConsumerReceiver.Never;
        _hasty.Remove(receiver);
    }

    /// <summary>Schedules a receiver for its next heartbeat, inbox check or expiry. That time may have moved later when the receiver is attended to.</summary>
    private void Schedule(ConsumerReceiver receiver)
    {
        var heartbeatAt = receiver.Place.List == _absent ? ConsumerReceiver.Never : HeartbeatAt(receiver);
        receiver.DueAt = Math.Min(heartbeatAt, Math.Min(receiver.LooksAt, receiver.ExpiresAt));
        if (receiver.DueAt < ConsumerReceiver.Never)
        {
            _due.Add(receiver, receiver.DueAt);
        }
    }

    private bool IsThere(ConsumerReceiver receiver, long now)
    {
        receiver.LooksAt = now + LookPause;
        return receiver.Writer.IsHeard;
    }

    /// <summary>
    /// Handles a receiver whose inbox has no subscriber now. A request is dropped when its time is over or, oldest first, when too many are absent.
    /// </summary>
    private void Miss(ConsumerReceiver receiver, long now)
    {
        Finish(receiver);
        receiver.AbsentSince ??= now;
        var absence = now - receiver.AbsentSince.Value;
        if (receiver.Order is null || (receiver.HasDeadline ? receiver.ExpiresAt > now : absence < LongestAbsence))
        {
            if (_absent.Count >= MaxRequests)
            {
                Leave(_absent.First!.Value);
            }

            receiver.LooksAt = now + Math.Clamp(absence, FirstLook, LongestLook);
            Join(_absent, receiver);
            Schedule(receiver);
        }
    }

    private long HeartbeatAt(ConsumerReceiver receiver) =>
        (receiver.Order?.Heartbeat ?? _settings.Heartbeat) is var heartbeat && heartbeat > TimeSpan.Zero ? receiver.HeardAt + heartbeat.Ticks : long.MaxValue;

    /// <summary>Flushes a leaving receiver, after writing the reason if one is given.</summary>
    private void Finish(ConsumerReceiver receiver, ReceiverNotice? reason = null)
    {
        if (reason is { } notice)
        {
            receiver.Tell(notice);
        }

        _ = FinishAsync(receiver.FlushAsync());
        receiver.Writer.StopWaiting();
    }

    private async Task FinishAsync(ValueTask flushing)
    {
        try
        {
            await flushing;
        }
        catch (Exception exception)
        {
            onFailed(exception);
        }
    }

    private async Task WaitForRoomAsync(ConsumerReceiver receiver, ValueTask flushing)
    {
        Move(receiver, isBusy: true);
        await FinishAsync(flushing);
        Move(receiver, isBusy: false);
        onRoom();
    }

    /// <summary>Notes whether a receiver has room, unless it has left meanwhile.</summary>
    private void Move(ConsumerReceiver receiver, bool isBusy)
    {
        receiver.IsBusy = isBusy;
        if (receiver.Place.List is { } others && others != _absent)
        {
            _hasty.Remove(receiver);
            others.Remove(receiver.Place);
            Join(isBusy ? _busy : _free, receiver);
        }
    }
}
