using System.Collections.Concurrent;

namespace Bayou.Storage.Segments;

/// <summary>
/// Limits the memory of recent batches over all channels: the silo's oldest batch is evicted first, whichever channel it belongs to. Channels are
/// referenced weakly, so their queued batches do not keep deleted channels alive.
/// </summary>
internal sealed class TailCache(long capacity)
{
    private readonly ConcurrentQueue<(WeakReference<ITail> Tail, ulong Last)> _byAge = [];
    private long _bytes;
    private long _added;
    private long _evicted;

    /// <summary><see cref="_added"/> at the last call of <see cref="Age"/>.</summary>
    private long _aged;

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Counts a new batch and evicts the oldest ones. Must be called without a channel's lock: it takes the locks of other channels.</summary>
    public void Add(WeakReference<ITail> tail, ulong last, int bytes)
    {
        _byAge.Enqueue((tail, last));
        Interlocked.Add(ref _bytes, bytes);
        Interlocked.Increment(ref _added);
        ShrinkTo(capacity);
    }

    /// <summary>Evicts the oldest batches until at most the given bytes are left. Must be called without a channel's lock.</summary>
    public void ShrinkTo(long bytes)
    {
        // The queue's length is limited too: when trims keep the channels small, most of its entries are for batches that are already gone.
        while ((Bytes > bytes || Volatile.Read(ref _added) - Volatile.Read(ref _evicted) > bytes / TailBatch.Overhead) && TryEvictOldest())
        {
        }
    }

    /// <summary>Evicts the batches that were already cached at the previous call. One thread at a time, without a channel's lock.</summary>
    public void Age()
    {
        while (Volatile.Read(ref _evicted) < _aged && TryEvictOldest())
        {
        }

        _aged = Volatile.Read(ref _added);
    }

    /// <summary>Subtracts the bytes of batches that a channel has dropped.</summary>
    public void Remove(long bytes) => Interlocked.Add(ref _bytes, -bytes);

    private bool TryEvictOldest()
    {
        if (!_byAge.TryDequeue(out var oldest))
        {
            return false;
        }

        Interlocked.Increment(ref _evicted);
        if (oldest.Tail.TryGetTarget(out var owner))
        {
            owner.EvictThrough(oldest.Last);
        }

        return true;
    }
}

/// <summary>The newest batches of a channel, as far as they are in memory.</summary>
internal interface ITail
{
    /// <summary>Evicts the batches up to <paramref name="last"/> from memory, and subtracts their bytes from the cache.</summary>
    void EvictThrough(ulong last);
}
