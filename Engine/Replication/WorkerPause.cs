namespace Bayou.Replication;

/// <summary>
/// Stops all workers of a silo between two rounds, without blocking a thread. While they stand still no entry is applied, so nothing is acknowledged or
/// delivered that the replicas do not have already. The pause ends by itself at its limit. Any thread.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="limit">The longest time from the creation of the pause to its end.</param>
internal sealed class WorkerPause(TimeProvider time, TimeSpan limit)
{
    private readonly Lock _gate = new();
    private readonly List<ReplicaWorker> _stopped = [];
    private readonly TaskCompletionSource<bool> _complete = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long _begun = time.GetTimestamp();
    private ITimer? _timer;
    private long _ended;
    private volatile bool _isOver;

    public bool IsOver => _isOver;

    /// <summary>The time that the pause has lasted so far.</summary>
    public TimeSpan Length => _isOver ? time.GetElapsedTime(_begun, _ended) : time.GetElapsedTime(_begun);

    public TimeSpan TimeSinceEnd => _isOver ? time.GetElapsedTime(_ended) : TimeSpan.Zero;

    /// <summary>Stops the workers. True once all stand still; false if the pause was ended before.</summary>
    /// <param name="workers">The workers.</param>
    /// <param name="read">Runs on each worker as the last thing before it stops. It asks <see cref="HasTimeFor"/> before each long step.</param>
    public Task<bool> BeginAsync(IReadOnlyList<ReplicaWorker> workers, Action<ReplicaWorker> read)
    {
        lock (_gate)
        {
            _timer = _isOver ? null : time.CreateTimer(_ => End(), state: null, limit, Timeout.InfiniteTimeSpan);
        }

        foreach (var worker in workers)
        {
            worker.StopAfterRound(() => TryStop(worker, read, workers.Count));
        }

        return _complete.Task;
    }

    /// <summary>
    /// Whether work of this length ends within the limit. If not, the pause is ended at once. The timer alone would not do: it cannot interrupt a worker,
    /// and it gets no thread while the workers have them all.
    /// </summary>
    public bool HasTimeFor(TimeSpan work)
    {
        if (Length + work >= limit)
        {
            End();
        }

        return !_isOver;
    }

    /// <summary>Lets the workers go on. True if all of them have stood still until this call.</summary>
    public bool End()
    {
        lock (_gate)
        {
            if (_isOver)
            {
                return false;
            }

            _ended = time.GetTimestamp();
            _isOver = true;
        }

        _timer?.Dispose();
        var wasComplete = !_complete.TrySetResult(false);
        _stopped.ForEach(static worker => worker.Continue());
        return wasComplete;
    }

    private bool TryStop(ReplicaWorker worker, Action<ReplicaWorker> read, int count)
    {
        if (!HasTimeFor(TimeSpan.Zero))
        {
            return false;
        }

        read(worker);
        if (!HasTimeFor(TimeSpan.Zero))
        {
            return false;
        }

        lock (_gate)
        {
            if (_isOver)
            {
                return false;
            }

            _stopped.Add(worker);
            if (_stopped.Count == count)
            {
                _complete.SetResult(true);
            }

            return true;
        }
    }
}
