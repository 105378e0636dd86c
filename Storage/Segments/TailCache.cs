using System.Collections.Concurrent;

namespace Bayou.Storage.Segments;

/// <summary>
/// Bounds what all channels together keep in memory: the oldest batch of the silo goes first, whichever channel it belongs to. Channels that are deleted
/// are not kept by the batches that they had.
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

    /// <summary>Counts a batch in and lets the oldest ones go. Must be called without a channel's lock: it takes those of others.</summary>
    public void Add(WeakReference<ITail> tail, ulong last, int bytes)
    {
        _byAge.Enqueue((tail, last));
        Interlocked.Add(ref _bytes, bytes);
        Interlocked.Increment(ref _added);
        ShrinkTo(capacity);
    }

    /// <summary>Lets the oldest batches go until no more than so many bytes are left. Must be called without a channel's lock.</summary>
    public void ShrinkTo(long bytes)
    {
        // Where trims keep the channels small, what is in the queue is mostly gone.
        while ((Bytes > bytes || Volatile.Read(ref _added) - Volatile.Read(ref _evicted) > bytes / TailBatch.Overhead) && TryEvictOldest())
        {
        }
    }

    /// <summary>Lets the batches go that were here at the last call already. One thread at a time, without a channel's lock.</summary>
    public void Age()
    {
        while (Volatile.Read(ref _evicted) < _aged && TryEvictOldest())
        {
        }

        _aged = Volatile.Read(ref _added);
    }

    /// <summary>Counts out what a channel has let go.</summary>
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
    /// <summary>Lets batches up to <paramref name="last"/> go from memory, and counts them out of the cache.</summary>
    void EvictThrough(ulong last);
}
