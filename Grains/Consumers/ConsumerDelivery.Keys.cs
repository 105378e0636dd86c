using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Order by key. The plan knows only the messages that were delivered, and the <see cref="KeyOrder"/> those that were passed over. In the log both are pending,
/// and those that have been delivered for a moment have a count of failed deliveries, which may be 0.
/// </summary>
internal sealed partial class ConsumerDelivery
{
    /// <summary>Blocked keys that are described, those first that are blocked longest.</summary>
    private const int MaxShownKeys = 20;

    /// <summary>Bytes of a turn that a message uses up if it is held or gone.</summary>
    private const int PassedBytes = 16;

    /// <summary>A sweep looks at every waiting message. For each so many, the pause before the next one grows by a millisecond.</summary>
    private const ulong SweptPerMillisecond = 256;

    /// <summary>Null for a consumer that was never ordered, as is <see cref="_keys"/>.</summary>
    private KeyOrder? _order;
    private KeyReader? _keys;
    private bool _trustsLog;

    /// <summary>How many messages were gone from the channel at the last sweep.</summary>
    private ulong _sweptGone;
    private long _sweepsAt;

    /// <summary>Whether a message that is gone could hold up its key, or keep its place, for longer than an ack wait.</summary>
    private bool MayBeHeldUp => _plan.Failed.GivenUp.Count > 0 || _order is { WaitingCount: > 0 };

    /// <summary>When to check whether a message is gone that holds up its key.</summary>
    private long LooksForBlockersAt => _order is not null && _receivers.Count > 0 && MayBeHeldUp ? _tidiesAt : Never;

    /// <summary>Whether a held message is about to be sent.</summary>
    private bool HasHeldToSend =>
        _order is { } order && (order.ShouldSettle || IsSettling || order.TryPeekReady(out _) || (!order.IsFull && order.TryFindInherited(0, out _)));

    /// <summary>Ends the delivery, so that one with other settings goes on from the log. Completes when the log has all that this one knows.</summary>
    /// <param name="settings">The other settings.</param>
    /// <param name="pulls">Gets the waiting pull requests, which the caller must pass on or answer, also after a failure.</param>
    /// <returns>Whether the log names each pending message that was ever sent, so that the next delivery may <see cref="TrustLog"/>.</returns>
    public async Task<bool> HandOverAsync(ConsumerSettings settings, Queue<PullOrder> pulls)
    {
        var isLogWhole = await Executor.RunAsync(async () =>
        {
            _isHeld = true;
            _plan.Change(settings);

            // A message that only waits for its first delivery must not look as if it had had one.
            _plan.FindUnacknowledged(sequence => settings.OrderBy.Length > 0 && _plan.DeliveriesOf(sequence) > 1).ForEach(_plan.Failed.NoteSent);
            return _order is { } order && (_trustsLog || !order.TryFindInherited(0, out _)) && Progress is { } progress && await progress.ReportAsync();
        });
        await Executor.RunAsync(() =>
        {
            _receivers.HandOver(pulls, Now, _plan);
            return EndInOrderAsync();
        });
        return isLogWhole;
    }

    /// <summary>Says that the pending messages of which the log notes no delivery have only been held, and come for the first time.</summary>
    public void TrustLog() => Executor.Post(() => _trustsLog = true);

    /// <summary>Starts the order from the log, and returns the state with only those pending messages that are known to be delivered.</summary>
    private SubscriptionSnapshot? BeginOrder(SubscriptionSnapshot? state)
    {
        if (Settings.OrderBy.Length == 0)
        {
            return state;
        }

        (_order, _keys) = (new KeyOrder(Settings.MaxHeld > 0 ? Settings.MaxHeld : ChannelPolicy.DefaultMaxHeld), _keys ?? new(Channel, Settings.OrderBy));
        if (state is null)
        {
            return null;
        }

        var delivered = state.InheritInto(_order, state.Failed.Keys);
        var failed = ConsumerPlan.FailedOf(Settings, state);
        foreach (var sequence in delivered.Select(static one => one.First).Where(sequence => KeysWaitForLetters || !failed.IsGivenUp(sequence)))
        {
            Adopt(sequence);
        }

        return state with { Pending = delivered };
    }

    private void Adopt(ulong sequence)
    {
        if (_keys!.FindHash(sequence) is { } key)
        {
            _order!.Start(sequence, key, Now);
        }
    }

    /// <summary>Prepares an ack for a message that an earlier leader sent without noting it in the log.</summary>
    private void AdoptInherited(KeyOrder order, ulong sequence)
    {
        if (order.IsInherited(sequence))
        {
            Adopt(sequence);
            order.Claim(sequence);
            _plan.Queue(sequence, deliveries: 1);
            _plan.Failed.NoteSent(sequence);
        }
    }

    /// <summary>Sends the messages whose keys have become free. Then it reads on, and holds each message whose key is busy.</summary>
    private void WriteInOrder(KeyOrder order, long now, ref int bytes)
    {
        while (bytes < TargetBytes && _receivers.Count > 0 && _plan.HasRoom && _nextAt is null)
        {
            if (!(order.TryPeekReady(out var ready) ? TryWriteReady(order, ready, now, ref bytes)
                : (order.TryFindInherited(0, out var next) || TryFindNew(out next)) && TryWriteOrHold(order, next, now, ref bytes)))
            {
                break;
            }
        }

        if (order.WaitingCount == 0)
        {
            _keys!.Messages.Forget();
        }
    }

    private bool TryWriteReady(KeyOrder order, ulong sequence, long now, ref int bytes)
    {
        if (!TryRead(_keys!.Messages, sequence, out var record))
        {
            order.DropReady();
            End(sequence);
            bytes += PassedBytes;
            return true;
        }

        if (IsLeftToOthers(record))
        {
            order.DropReady();
            bytes += PassedBytes;
            return true;
        }

        // A message that was held behind another cannot have been sent by any leader.
        if (HasToWait(record, now) || !TryWrite(record, deliveries: 1, order.WaitingCount - 1, now, ref bytes))
        {
            return false;
        }

        order.StartReady(now);
        return true;
    }

    private bool TryWriteOrHold(KeyOrder order, ulong sequence, long now, ref int bytes)
    {
        var isInherited = sequence <= _plan.LastSent;
        if (!TryRead(_keys!.Messages, sequence, out var record))
        {
            Pass(sequence);
            End(sequence);
        }
        else if (isInherited && IsLeftToOthers(record))
        {
            // It stays pending in the log, since an ack would remove it from the queue. So it comes again if the filter is put back.
        }
        else if (_keys.HashOf(record) is var key && !order.IsBusy(key))
        {
            var deliveries = !isInherited ? _plan.DeliveriesOf(sequence) : _trustsLog ? 1U : 2U;
            if (HasToWait(record, now) || !TryWrite(record, deliveries, order.WaitingCount - (isInherited ? 1U : 0), now, ref bytes))
            {
                return false;
            }

            order.Start(sequence, key, now);
        }
        else if (order.IsFull)
        {
            return false;
        }
        else
        {
            order.Hold(sequence, key);
            _plan.PassTo(sequence);
        }

        order.Claim(sequence);
        bytes += PassedBytes;
        PassOlder();
        return true;
    }

    private void SweepIfDue(long now)
    {
        if (_order is not { WaitingCount: > 0 } order || now < _sweepsAt)
        {
            return;
        }

        var last = Channel.LastSequence;
        var gone = last - Channel.CountBetween(0, last);
        if (gone != _sweptGone)
        {
            (_sweptGone, _sweepsAt) = (gone, now + ((long)(order.WaitingCount / SweptPerMillisecond) * TimeSpan.TicksPerMillisecond));
            Sweep();
        }
    }

    /// <summary>Forgets the waiting messages that were removed from the stream.</summary>
    private void Sweep()
    {
        foreach (var sequence in _order?.Sweep(Channel.IsDeleted) ?? [])
        {
            Progress?.Acknowledge(new SequenceRange(sequence, sequence));
        }
    }

    /// <summary>Lowers an ack floor to before the first message that waits for its key.</summary>
    private ulong BeforeWaiting(ulong floor) => _order is { } order ? Math.Min(floor, order.FindFirstWaiting() - 1) : floor;

    private OrderStats? InspectOrder()
    {
        if (_order is not { } order || Settings.OrderBy == ConsumerSettings.NoLongerOrdered || IsStopped)
        {
            return null;
        }

        HoldInherited(order);
        var (now, time) = (Now, UnixNow);
        var blocked = order.ListStarted().Where(key => key.HeldCount > 0 || _plan.Failed.CountOf(key.Sequence) > 0).ToList();
        return new OrderStats(blocked.Count, order.WaitingCount, order.IsFull, [.. blocked
            .OrderBy(static key => (key.Since, key.Sequence)).Take(MaxShownKeys)
            .Select(key => new BlockedKey(
                ShowKey(key.Sequence), key.Sequence, time - ((now - key.Since) * TimeSpan.NanosecondsPerTick), key.HeldCount,
                _plan.Failed.DeliveriesOf(key.Sequence), _plan.Failed.IsGivenUp(key.Sequence)))]);
    }

    /// <summary>
    /// Puts inherited messages behind their busy keys, so that the keys show them. A turn does that only while a client asks for messages. Each call begins
    /// with the oldest, or a held message could overtake an inherited one of its key.
    /// </summary>
    private void HoldInherited(KeyOrder order)
    {
        const int MaxRead = 4096;
        try
        {
            var sequence = 0UL;
            for (var read = 0; read < MaxRead && !order.IsFull && order.TryFindInherited(sequence + 1, out sequence); read++)
            {
                if (_keys!.FindHash(sequence) is { } key && order.IsBusy(key))
                {
                    order.Hold(sequence, key);
                    order.Claim(sequence);
                }
            }
        }
        catch (UnreadableException)
        {
            // The segment is being repaired. The total still counts the remaining messages.
        }
    }

    private string ShowKey(ulong sequence)
    {
        try
        {
            return _keys!.Show(sequence);
        }
        catch (UnreadableException)
        {
            // The segment is being repaired. The sequence still names the message.
            return "";
        }
    }
}
