using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Finds the sequence up to which a channel's messages are old enough for one subscription (<c>delivery_delay</c>). Reads ahead of the deliveries batch by
/// batch, since a batch has one timestamp, and no further than asked. Time is an argument, in Unix nanoseconds as in the batches.
/// </summary>
internal sealed class DeliveryDelay : IDisposable
{
    /// <summary>How soon to look again at a message that cannot be read.</summary>
    private static readonly TimeSpan RepairPause = TimeSpan.FromSeconds(1);

    private readonly IBatchReader _reader;
    private readonly long _delay;
    private RecordBatch? _next;
    private ulong _last;

    /// <summary>Begins after the message <paramref name="after"/>.</summary>
    public DeliveryDelay(IBatchReader reader, TimeSpan delay, ulong after)
    {
        _reader = reader;
        _delay = delay.Ticks * 100;
        _last = after;
        _reader.Seek(after + 1);
    }

    /// <summary>Time from the last call until the next message may be delivered; null if no message up to the limit was held back.</summary>
    public TimeSpan? UntilNext { get; private set; }

    /// <summary>The newest message that may be delivered now, up to <paramref name="limit"/>, which must be in the channel.</summary>
    public ulong Reach(ulong limit, long now)
    {
        UntilNext = null;
        while (_last < limit && UntilNext is null)
        {
            if (TryPeek(out var batch))
            {
                Pass(batch, now);
            }
            else
            {
                UntilNext = RepairPause;
            }
        }

        return Math.Min(_last, limit);
    }

    public void Dispose() => _reader.Dispose();

    private void Pass(in RecordBatch batch, long now)
    {
        var rest = batch.Timestamp + _delay - now;
        if (rest > 0)
        {
            UntilNext = TimeSpan.FromTicks((rest / 100) + 1);
        }
        else
        {
            _last = batch.LastSequence;
            _next = null;
        }
    }

    private bool TryPeek(out RecordBatch batch)
    {
        try
        {
            if (_next is null && _reader.TryRead(out var next))
            {
                _next = next;
            }
        }
        catch (UnreadableException)
        {
            // The log has recorded the damage, and is being repaired.
            _reader.Seek(_last + 1);
        }

        batch = _next.GetValueOrDefault();
        return _next is not null;
    }
}
