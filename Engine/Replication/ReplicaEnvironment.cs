using Bayou.Links;
using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Replication;

/// <summary>The outside world of a replica host: time, randomness, the network and threads. The disk belongs to the store.</summary>
public sealed record ReplicaEnvironment
{
    public TimeProvider Time { get; init; } = TimeProvider.System;

    public required IPeerNetwork Network { get; init; }

    public required IReplicaScheduler Scheduler { get; init; }

    /// <summary>Draws election timeouts and the like; the same seed and the same events give the same run.</summary>
    public required Random Random { get; init; }

    /// <summary>Groups are spread over this many workers, each of which runs on one thread at a time.</summary>
    public required int Workers { get; init; }

    /// <summary>Whether a fault in a channel stops only that channel. If not, the whole silo fails, which a simulation cannot overlook.</summary>
    public bool IsolatesFaults { get; init; }

    internal IReplicationObserver Observer { get; init; } = new Unobserved();

    /// <summary>Pool threads, one worker per core.</summary>
    /// <param name="network">Null for a server alone.</param>
    /// <param name="time">The clock.</param>
    /// <param name="scheduler">Null for the threads of the pool, and one for the journal.</param>
    public static ReplicaEnvironment Of(IPeerNetwork? network, TimeProvider time, IReplicaScheduler? scheduler = null) => new()
    {
        Time = time,
        Network = network ?? NoPeers.Instance,
        Scheduler = scheduler ?? PoolScheduler.Instance,
        Random = Chance.Random,
        Workers = Environment.ProcessorCount,
        IsolatesFaults = true,
    };

    private sealed class Unobserved : IReplicationObserver;
}

/// <summary>Where the work of replicas runs: pool threads in the server, one event queue in a simulation.</summary>
public interface IReplicaScheduler
{
    /// <summary>Lets a worker run soon. It is queued at most once at a time and never runs twice at once.</summary>
    void Schedule(IThreadPoolWorkItem worker);

    /// <summary>Starts writing the store's journal.</summary>
    void StartJournal(ISiloStore store);

    /// <summary>Runs a job that may wait for the disk, away from the workers. It handles its own failures.</summary>
    void RunLong(Func<Task> job);

    /// <summary>
    /// Runs a step of the store's upkeep that waits long for the disk, or for another such step. The pool has one thread for each core at first, so two of
    /// these on it would stop every client of a small machine. A simulation runs the step at once.
    /// </summary>
    Task<T> RunBlockingAsync<T>(Func<T> step) => Task.FromResult(step());
}

/// <summary>Runs workers and long jobs on the threads of the pool, and each blocking step on a thread of its own.</summary>
internal sealed class PoolScheduler : IReplicaScheduler
{
    public static readonly PoolScheduler Instance = new();

    public void Schedule(IThreadPoolWorkItem worker) => ThreadPool.UnsafeQueueUserWorkItem(worker, preferLocal: false);

    public void StartJournal(ISiloStore store) => store.Start();

    public void RunLong(Func<Task> job) => _ = Task.Run(job);

    public Task<T> RunBlockingAsync<T>(Func<T> step) => Task.Factory.StartNew(
        step, CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);
}
