using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Consumers;

/// <summary>
/// A destination for a consumer's messages: a client's pull request, or the address that they are pushed to. Used in the turns of the delivery.
/// </summary>
internal sealed class ConsumerReceiver
{
    /// <summary>When nothing is due for a receiver.</summary>
    public const long Never = long.MaxValue;

    /// <summary>Bytes that the receiver still accepts; null for no limit.</summary>
    private long? _restBytes;

    public ConsumerReceiver(IReceiverWriter writer, PullOrder? order, long now)
    {
        Place = new LinkedListNode<ConsumerReceiver>(this);
        (Writer, Order, HeardAt) = (writer, order, now);
        _restBytes = order is { MaxBytes: > 0 } ? order.MaxBytes : null;
        Rest = order?.Batch ?? int.MaxValue;
        PinId = order?.Rank?.PinId is { Length: > 0 } pin ? pin : null;
        ExpiresAt = order is { Expires: var expires } && expires > TimeSpan.Zero ? now + expires.Ticks : Never;
    }

    /// <summary>The receiver's node in the list of free, busy or absent receivers.</summary>
    public LinkedListNode<ConsumerReceiver> Place { get; }

    public IReceiverWriter Writer { get; }

    /// <summary>The pull request; null for a push address.</summary>
    public PullOrder? Order { get; }

    /// <summary>The pin that the request came with, or was given; null for none.</summary>
    public string? PinId { get; set; }

    /// <summary>Messages that the receiver still accepts.</summary>
    public int Rest { get; private set; }

    /// <summary>When the receiver was last sent a message or a heartbeat.</summary>
    public long HeardAt { get; private set; }

    /// <summary>When the request expires; <c>Never</c> if it has no deadline.</summary>
    public long ExpiresAt { get; }

    public bool HasDeadline => ExpiresAt < Never;

    /// <summary>Whether this is a no-wait pull that came when no message was left. Its client is told so once its inbox has a subscriber.</summary>
    public bool HasFoundNothing { get; set; }

    /// <summary>Since when the receiver's inbox has had no subscriber; null if it had one at the last check.</summary>
    public long? AbsentSince { get; set; }

    /// <summary>When to check again whether the inbox has a subscriber.</summary>
    public long LooksAt { get; set; }

    /// <summary>The earliest time at which a heartbeat, an inbox check or the expiry is due.</summary>
    public long DueAt { get; set; } = Never;

    /// <summary>Whether something was written to the receiver since the last flush.</summary>
    public bool IsTouched { get; private set; }

    /// <summary>Whether the receiver has no room now.</summary>
    public bool IsBusy { get; set; }

    private bool HasSome => Rest < Order?.Batch;

    /// <summary>Whether this is a no-wait pull that ends when no message is left. One with a deadline waits for its first message until then.</summary>
    public bool IsHasty => Order is { HasToWait: false } && !IsBusy && (HasSome || !HasDeadline);

    /// <summary>Whether the request got its full batch of messages without using up its byte limit.</summary>
    public bool HasBytesLeft => Rest == 0 && _restBytes > 0;

    /// <summary>The rest of the pull request, as a request that comes now.</summary>
    public PullOrder RestOfOrder(long now) => Order! with
    {
        Batch = Rest,
        MaxBytes = _restBytes ?? 0,
        Expires = HasDeadline && !IsHasty ? TimeSpan.FromTicks(Math.Max(1, ExpiresAt - now)) : TimeSpan.Zero,
    };

    public bool HasRoomFor(in Record message, in DeliveryNumbers numbers) => _restBytes is not { } rest || Writer.SizeOf(message, numbers) <= rest;

    /// <summary>Writes a message to the receiver; false if its inbox has no subscriber any more.</summary>
    public bool TryWrite(in Record message, in DeliveryNumbers numbers, long now)
    {
        if (!Writer.TryWrite(message, numbers))
        {
            return false;
        }

        (IsTouched, HeardAt, AbsentSince) = (true, now, null);
        _restBytes = _restBytes is { } rest ? rest - Writer.SizeOf(message, numbers) : null;
        Rest = Order is null ? Rest : _restBytes == 0 ? 0 : Rest - 1;
        return true;
    }

    public void Beat(ulong number, ulong sequence, long now)
    {
        Writer.Beat(number, sequence);
        (IsTouched, HeardAt) = (true, now);
    }

    public void Tell(ReceiverNotice notice)
    {
        Writer.Tell(notice, Order is null ? 0 : Rest, _restBytes ?? 0);
        IsTouched = true;
    }

    /// <summary>Sends what was written. Completed when the receiver has room for more.</summary>
    public ValueTask FlushAsync()
    {
        IsTouched = false;
        return Writer.FlushAsync();
    }
}
