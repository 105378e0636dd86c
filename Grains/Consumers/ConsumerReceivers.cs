using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Those whom a consumer gives messages, one after the other: requests of clients, or the address that messages are pushed to. A receiver that leaves, for
/// whatever reason, is sent first what was written for it. In the turns of the delivery.
/// </summary>
/// <param name="settings">What the consumer is.</param>
/// <param name="open">Opens the way to a receiver.</param>
/// <param name="onRoom">A receiver that had no room has some.</param>
/// <param name="onFailed">Is told of what went wrong.</param>
internal sealed class ConsumerReceivers(
    ConsumerSettings settings, Func<ConsumerSettings, string, IReceiverWriter> open, Action onRoom, Action<Exception> onFailed)
{
    /// <summary>How soon to check again whether an inbox has a subscriber: soon at first, and later less often.</summary>
    private static readonly long FirstLook = TimeSpan.FromMilliseconds(5).Ticks;

    private static readonly long LongestLook = TimeSpan.FromSeconds(1).Ticks;

    /// <summary>How long a request without a deadline is kept while its inbox has no subscriber.</summary>
    private static readonly long LongestAbsence = TimeSpan.FromSeconds(10).Ticks;

    /// <summary>Those that can be given a message, in the order of their turns.</summary>
    private readonly LinkedList<ConsumerReceiver> _free = new();

    /// <summary>Those that have no room now.</summary>
    private readonly LinkedList<ConsumerReceiver> _busy = new();

    /// <summary>
    /// Receivers whose inbox has no subscriber any more, or not yet: if a client is connected to another server, its request may overtake the subscription to
    /// its inbox.
    /// </summary>
    private readonly LinkedList<ConsumerReceiver> _absent = new();

    /// <summary>All by the time at which there is something to see to: with many, a message is not to cost a look at each.</summary>
    private readonly Ranking<ConsumerReceiver> _due = new(static (receiver, dueAt) => receiver.DueAt == dueAt);

    /// <summary>Something was written to them since the last flush.</summary>
    private readonly List<ConsumerReceiver> _touched = [];

    /// <summary>Those that may leave when there is nothing more.</summary>
    private readonly HashSet<ConsumerReceiver> _hasty = [];

    private ConsumerSettings _settings = settings;
    private ConsumerReceiver? _address;

    /// <summary>How many are there to be given messages.</summary>
    public int Count { get; private set; }

    /// <summary>Requests among them.</summary>
    public int RequestCount => _address is null ? Count : 0;

    /// <summary>Whether a client subscribes to the consumer's address.</summary>
    public bool IsBound => _settings.Address.Length > 0 && (_address?.Writer ?? open(_settings, _settings.Address)).IsHeard;

    private int MaxRequests => _settings.MaxWaiting > 0 ? _settings.MaxWaiting : 512;

    /// <summary>How soon to check whether an inbox still has its subscriber. A consumer with an inactive threshold has to know soon.</summary>
    private long LookPause =>
        _settings.InactiveThreshold > TimeSpan.Zero ? Math.Clamp(_settings.InactiveThreshold.Ticks / 4, FirstLook, LongestLook) : 10 * LongestLook;

    /// <summary>The consumer has other settings, and perhaps another address.</summary>
    public void Change(ConsumerSettings settings)
    {
        _settings = settings;
        if (_address is { } former)
        {
            _address = null;
            Leave(former);
            Finish(former);
        }
    }

    /// <summary>From now on messages are pushed to the consumer's address, if it has one.</summary>
    public void BeginPush(long now)
    {
        if (_address is null && _settings.Address.Length > 0)
        {
            _address = new ConsumerReceiver(open(_settings, _settings.Address), order: null, now);
            Admit(_address, now);
        }
    }

    /// <summary>A client asks for messages. Whatever becomes of that it is told at its inbox.</summary>
    public void Add(PullOrder order, long now) => Admit(new ConsumerReceiver(open(_settings, order.Inbox), order, now), now);

    /// <summary>
    /// Sends away requests that have waited long enough, looks who listens, and says to those that hear nothing how far the consumer is: the number of its
    /// deliveries, and its sequence.
    /// </summary>
    public void Attend(long now, ulong number, ulong sequence)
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
                receiver.Beat(number, sequence, now);
                _touched.Add(receiver);
            }

            Schedule(receiver);
        }
    }

    /// <summary>When <see cref="Attend"/> has something to do next, at the earliest; the largest number of all for never.</summary>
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
    public bool TryGive(in Record message, in DeliveryNumbers numbers, long now)
    {
        while (_free.First is { Value: var receiver } first)
        {
            if (!receiver.HasRoomFor(message, numbers))
            {
                Leave(receiver);
                Finish(receiver, ReceiverNotice.MessageTooLarge);
                continue;
            }

            // It stays among the others while something is written, so that it is flushed whatever goes wrong.
            _free.RemoveFirst();
            _free.AddLast(first);
            var wasTouched = receiver.IsTouched;
            if (!receiver.TryWrite(message, numbers, now))
            {
                Leave(receiver);
                Miss(receiver, now);
                continue;
            }

            if (receiver.Rest == 0)
            {
                // Clients that count bytes would wait for the others.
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

    /// <summary>Ends those requests, and tells their clients that there are no more messages.</summary>
    public void DismissHasty()
    {
        foreach (var receiver in _hasty.ToList())
        {
            Leave(receiver);
            Finish(receiver, receiver.HasSome ? ReceiverNotice.Expired : ReceiverNotice.NoMessages);
        }
    }

    /// <summary>Sends what was written.</summary>
    public void Flush()
    {
        // A receiver that has room at once may have more written, and flushed, in the meantime.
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

    /// <summary>Sends all away. Requests are told why, if there is a reason for it.</summary>
    public void Clear(ReceiverNotice? reason)
    {
        foreach (var receiver in _free.Concat(_busy).Concat(_absent).ToList())
        {
            Leave(receiver);
            Finish(receiver, receiver.Order is null ? null : reason);
        }
    }

    /// <summary>Takes a receiver in, once its inbox has a subscriber.</summary>
    private void Admit(ConsumerReceiver receiver, long now)
    {
        if (!IsThere(receiver, now))
        {
            Miss(receiver, now);
            return;
        }

        if (receiver.Order is not null && Count >= MaxRequests)
        {
            LookAtAll(now);
        }

        if (receiver.Order is not null && Count >= MaxRequests)
        {
            Finish(receiver, ReceiverNotice.TooManyWaiting);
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

    /// <summary>Takes a receiver away from the others, wherever it is.</summary>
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

    /// <summary>Sees to a receiver again when the next thing is due, however late that may be by then.</summary>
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

    /// <summary>Sends what was written, and the reason why there will be no more, if there is something to say.</summary>
    private void Finish(ConsumerReceiver receiver, ReceiverNotice? reason = null)
    {
        if (reason is { } notice)
        {
            receiver.Tell(notice);
        }

        _ = FinishAsync(receiver.FlushAsync());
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
