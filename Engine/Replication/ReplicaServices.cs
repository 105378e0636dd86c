using Bayou.Replication.Balance;
using Bayou.Replication.Peers;
using Bayou.Storage;

namespace Bayou.Replication;

/// <summary>Services that the replicas of a silo share.</summary>
internal sealed record ReplicaServices(
    ISiloStore Store,
    TimeProvider Time,
    Random Random,
    PeerDirectory Peers,
    PeerLiveness Liveness,
    IReplicaScheduler Scheduler,
    ReplicationOptions Options,
    IReplicationObserver Observer)
{
    private readonly long _started = Time.GetTimestamp();

    /// <summary>Which formats may be written.</summary>
    public ClusterLevel Level { get; } = new(Store.KnownLevel, Store.Level);

    /// <summary>Channels that this silo leads.</summary>
    public LeaderCount Led { get; } = new();

    /// <summary>How many channels each of the other eligible silos leads.</summary>
    public LeaderLoads Loads { get; } = new(Options.LeaderProbation);

    /// <summary>The groups of which a replica has stopped after a fault.</summary>
    public StoppedGroups Stopped { get; } = new(Peers, Liveness);

    /// <inheritdoc cref="LaggingReplicas"/>
    public LaggingReplicas Lagging { get; } = new(Peers, Liveness, Options);

    /// <inheritdoc cref="ClusterRoom"/>
    public ClusterRoom Room { get; } = new(Liveness);

    /// <summary>Searches for damage. They may take minutes, so nothing that a client waits for shares their turns.</summary>
    public BlockingTurns Verifications { get; } = new(Scheduler, atOnce: 1);

    /// <summary>Checks and syncs of fetched segments.</summary>
    public BlockingTurns Imports { get; } = new(Scheduler, Math.Max(4, Environment.ProcessorCount));

    /// <summary>Reads of long streams by their new leaders.</summary>
    public BlockingTurns LeaderReads { get; } = new(Scheduler, Math.Max(4, Environment.ProcessorCount));

    /// <summary>Checkpoints that are wanted before they are due.</summary>
    public CheckpointRequests Checkpoints { get; } = new();

    /// <summary>
    /// Completed once the channel settings known here are at least as recent as this silo's start. Until then no limit removes anything, since the settings in
    /// the last checkpoint may be out of date.
    /// </summary>
    public TaskCompletionSource SettingsKnown { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Time since the start, in ticks of 100 ns; never goes back.</summary>
    public long Now => Time.GetElapsedTime(_started).Ticks;

    /// <summary>Whether this silo's wall clock agrees with the other silos' clocks, so that it may be used to judge the age of messages.</summary>
    public bool IsClockTrusted => Liveness.OwnClockAhead().Duration() <= Options.MaxClockDeviation;
}

/// <summary>How many channels this silo leads. Any thread.</summary>
internal sealed class LeaderCount
{
    private int _value;

    public int Value => Volatile.Read(ref _value);

    public void Add(int change) => Interlocked.Add(ref _value, change);
}
