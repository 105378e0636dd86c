using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Replication;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// The committed messages of a channel as other threads see them, and the listeners for changes. The channel's worker copies them from the state after it has
/// applied entries; any thread may read.
/// </summary>
internal sealed class CommittedMessages(TimeProvider time)
{
    private readonly Listeners _news = new();
    private Listeners<Action<SequenceRange>>? _removals;
    private ulong _first;
    private ulong _last;
    private ulong _bytes;
    private long _count;
    private volatile bool _isEnded;
    private volatile MirrorStage _mirror;
    private volatile RangeSet _deleted = new();
    private volatile SequenceSet _removed = new();

    public ulong FirstSequence => Volatile.Read(ref _first);

    public ulong LastSequence => Volatile.Read(ref _last);

    public long Count => Volatile.Read(ref _count);

    /// <inheritdoc cref="ChannelStateMachine.ReadableCount"/>
    public long ReadableCount => Math.Max(0, Count - (long)_deleted.CountIn(new(0, ulong.MaxValue), except: _removed));

    public long Bytes => (long)Volatile.Read(ref _bytes);

    public bool IsEnded => _isEnded;

    public MirrorStage Mirror => _mirror;

    /// <summary>The sequences that were removed from the middle of a stream.</summary>
    public SequenceSet Removed => _removed;

    /// <summary>Whether the message at a sequence was removed, on request or by a limit. Any thread.</summary>
    public bool IsDeleted(ulong sequence) =>
        sequence < FirstSequence || (_deleted is { IsEmpty: false } deleted && deleted.Contains(sequence)) || _removed.Contains(sequence);

    /// <summary>The first sequence from this one on that may have a message; one beyond the newest where there is none. Any thread.</summary>
    public ulong NextHeld(ulong sequence)
    {
        sequence = _removed.NextOutside(Math.Max(sequence, FirstSequence));
        while (IsDeleted(sequence))
        {
            sequence = _removed.NextOutside(sequence + 1);
        }

        return sequence;
    }

    /// <summary>Counts the messages after one sequence and up to another. Any thread.</summary>
    public ulong CountBetween(ulong after, ulong until)
    {
        after = Math.Max(after, FirstSequence - 1);
        return after >= until ? 0 : until - after - _removed.CountIn(after + 1, until) - _deleted.CountIn(new(after + 1, until), except: _removed);
    }

    /// <summary>Calls <paramref name="onNews"/>, which must not block, when messages are stored or removed, until the result is disposed.</summary>
    public IDisposable Listen(Action onNews) => _news.Add(onNews);

    /// <inheritdoc cref="IChannelView.ListenForRemovals"/>
    public IDisposable ListenForRemovals(Action<SequenceRange> onRemoved) => LazyInitializer.EnsureInitialized(ref _removals).Add(onRemoved);

    /// <summary>Waits for this replica to have everything up to a message; false if that takes too long.</summary>
    public async Task<bool> ReachesAsync(ulong last, TimeSpan limit)
    {
        if (limit <= TimeSpan.Zero || LastSequence >= last)
        {
            return limit > TimeSpan.Zero;
        }

        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listening = Listen(() =>
        {
            if (LastSequence >= last)
            {
                reached.TrySetResult();
            }
        });
        return LastSequence >= last || await reached.Task.EndsWithinAsync(limit, time);
    }

    /// <summary>Waits for a message after a sequence, but no longer than the limit, or than the channel lives. Any thread.</summary>
    public async Task WaitForMessageAsync(ulong after, TimeSpan limit)
    {
        if (limit <= TimeSpan.Zero || LastSequence > after)
        {
            return;
        }

        var news = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listening = Listen(Look);
        Look();
        await news.Task.EndsWithinAsync(limit, time);

        void Look()
        {
            if (LastSequence > after || IsEnded)
            {
                news.TrySetResult();
            }
        }
    }

    /// <summary>On the worker: takes over the figures of the state, and wakes the listeners if the messages have changed.</summary>
    public void Update(ChannelStateMachine machine)
    {
        var known = (FirstSequence, LastSequence, Count, _deleted, _isEnded);
        Volatile.Write(ref _first, machine.FirstSequence);
        Volatile.Write(ref _last, machine.LastSequence);
        Volatile.Write(ref _bytes, machine.Bytes);
        Volatile.Write(ref _count, machine.MessageCount);
        _isEnded |= machine.IsEnded;
        _mirror = machine.Mirror;
        _deleted = machine.Deleted;
        _removed = machine.Removed;
        Interlocked.MemoryBarrier();

        // One consumer's progress is no news for the others, of which there may be thousands.
        if (known != (FirstSequence, LastSequence, Count, _deleted, _isEnded))
        {
            _news.Tell();
        }
    }

    /// <summary>On the worker: marks the channel as ended, whatever its log says.</summary>
    public void End()
    {
        _isEnded = true;
        _news.Tell();
    }

    public void TellRemoved(Remove entry)
    {
        // A listener added concurrently checks the channel afterwards: either that check sees this removal, or this loop sees the listener.
        Interlocked.MemoryBarrier();
        foreach (var listener in Volatile.Read(ref _removals) is { } listeners ? listeners.All : [])
        {
            foreach (var (first, last) in listener is null ? [] : RemovedRuns.Read(entry))
            {
                listener!(new SequenceRange(first, last));
            }
        }
    }
}
