namespace Bayou.Replication;

/// <summary>
/// Stops all workers of a silo between two rounds, without blocking a thread. While they stand still no entry is applied, so nothing is acknowledged or
/// delivered that the replicas do not have already. The owner must end the pause soon. Any thread.
/// </summary>
internal sealed class WorkerPause
{
    private readonly Lock _gate = new();
    private readonly List<ReplicaWorker> _stopped = [];
    private readonly TaskCompletionSource<bool> _complete = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isOver;

    public bool IsOver => _isOver;

    /// <summary>Stops the workers. True once all stand still; false if the pause was ended before.</summary>
    /// <param name="workers">The workers.</param>
    /// <param name="read">Runs on each worker as the last thing before it stops.</param>
    public Task<bool> BeginAsync(IReadOnlyList<ReplicaWorker> workers, Action<ReplicaWorker> read)
    {
        foreach (var worker in workers)
        {
            worker.StopAfterRound(() => TryStop(worker, read, workers.Count));
        }

        return _complete.Task;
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

            _isOver = true;
        }

        var wasComplete = !_complete.TrySetResult(false);
        _stopped.ForEach(static worker => worker.Continue());
        return wasComplete;
    }

    private bool TryStop(ReplicaWorker worker, Action<ReplicaWorker> read, int count)
    {
        if (_isOver)
        {
            return false;
        }

        read(worker);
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
