using Bayou.Records;

namespace Bayou.Storage;

/// <summary>
/// Everything a silo stores, in files or in a database: acknowledged writes, each group's state at the last checkpoint, and the channels' messages. Only a
/// file store handles damage and repair; use <see cref="Files"/> for that.
/// </summary>
public interface ISiloStore : IDisposable
{
    /// <summary>This store as a file store; null for a database store, which holds the only replica of each group.</summary>
    SiloStore? Files { get; }

    /// <summary>Owner of the data. The epoch is one higher than at any start before.</summary>
    SiloIdentity Identity { get; }

    /// <summary>The remembered starts of the silo on these data, the current one first.</summary>
    IReadOnlyList<SiloStart> Starts { get; }

    /// <summary>The cluster that <see cref="JoinCluster"/> has permanently bound the silo to; empty if there is none.</summary>
    Guid BoundTo { get; }

    /// <summary>The newest format level that this server knows.</summary>
    int KnownLevel { get; }

    /// <summary>The format level that a server must know to open the store. No format of a higher level may be written.</summary>
    int Level { get; }

    /// <summary>Groups that were recovered, in order of their ids; empty after <see cref="ReleaseRecovered"/>.</summary>
    IReadOnlyList<RecoveredGroup> Groups { get; }

    /// <summary>
    /// Whether publishes should be refused for lack of space. Other writes must continue, since acknowledgements, trims and checkpoints free space. Cheap
    /// enough to check for every publish.
    /// </summary>
    bool IsNearlyFull { get; }

    /// <summary>
    /// Like <c>IsNearlyFull</c>, but stays true until there is clearly more room, so that work moved to other silos need not move back at once. Queries the
    /// disk, so check it only now and then.
    /// </summary>
    bool IsShortOfSpace { get; }

    /// <summary>Whether a read may wait for another machine, and so must not run on a thread that others wait for.</summary>
    bool IsRemote { get; }

    /// <summary>Whether the store is unreachable for now. Writes become durable once it is back, so callers should queue little.</summary>
    bool IsAway { get; }

    /// <summary>Whether another server may have the store by now, so that what this one knows of it may be outdated.</summary>
    bool MayBeTakenOver => false;

    /// <summary>Counters of what was written.</summary>
    JournalStatistics Statistics { get; }

    /// <summary>
    /// Raised when enough has been written since the last checkpoint began, or when a checkpoint would free needed space; once until the next checkpoint
    /// begins. Any thread. A handler must be short and must not call the store.
    /// </summary>
    event Action? CheckpointDue;

    /// <summary>
    /// Raised on the writer's thread after all writes of a batch were completed. True means that no write is waiting or the batch was small, so the handler
    /// may take its time; on false it should return quickly, to free the thread for the next batch.
    /// </summary>
    event Action<bool>? BatchCompleted;

    /// <summary>Called on the writer's thread with the time that making a batch durable took. It must be short.</summary>
    event Action<TimeSpan>? JournalSynced;

    /// <summary>Raised when a channel has work for <see cref="Compact"/>. Any thread. A handler must be short and must not call the store.</summary>
    event Action? CompactionDue;

    /// <summary>
    /// Raised when a group's files differ from those that the last checkpoint names. The group's owner must write something, if only an empty
    /// <see cref="JournalWrite"/>, so that the next checkpoint includes the group. True means an erasure, of which copies remain until that checkpoint. Any
    /// thread. A handler must be short and must not call the store.
    /// </summary>
    event Action<GroupId, bool>? Compacted;

    /// <summary>
    /// Whether lost data may have held the only records of groups missing from <see cref="Groups"/>. Stays true until
    /// <see cref="SiloStore.ConfirmGroups"/>.
    /// </summary>
    bool MayLackGroups { get; }

    /// <summary>Confirms that the sequences of lost messages are skipped: <see cref="RecoveredGroup.LostCount"/>, or unsynced ones of a file store.</summary>
    void ConfirmLosses();

    /// <summary>Begins to write.</summary>
    void Start();

    /// <summary>
    /// Queues a write, from any thread; writes become durable in the order of these calls. <see cref="JournalWrite.Completed"/> is called then, or
    /// never if the store fails.
    /// </summary>
    void Append(JournalWrite write);

    /// <summary>
    /// Opens a channel's message log. Every call returns the same object until the log is deleted; after that, a new log for the re-created group.
    /// </summary>
    IChannelLog OpenLog(GroupId group);

    /// <summary>Adds a batch from another server to a channel of an empty store. The import is durable only with the first checkpoint.</summary>
    void Import(GroupId group, in RecordBatch batch, ulong logIndex);

    /// <summary>Adds many batches in the same way, with consecutive log indexes. The caller may use their memory again afterwards.</summary>
    void Import(GroupId group, ReadOnlySpan<RecordBatch> batches, ulong logIndex);

    /// <summary>Begins a checkpoint. May wait for what was queued before. One at a time; not to be called from a callback of the store.</summary>
    ICheckpoint BeginCheckpoint();

    /// <summary>Records the cluster that the silo belongs to, and the level that is in force there.</summary>
    void JoinCluster(Guid cluster, int level = 1);

    /// <summary>From now on only servers that know this format level can open the store. Blocks until that is durable; one call at a time.</summary>
    void RequireLevel(int level);

    /// <summary>Whether a write has waited longer than the limit without anything becoming durable. Callers should then not count on the store.</summary>
    bool IsStalled(TimeSpan limit);

    /// <summary>Frees <see cref="Groups"/>, once the groups' owners have taken what they need.</summary>
    void ReleaseRecovered();

    /// <summary>Drops the newest messages from memory, where they are kept for readers that keep up. Any thread.</summary>
    void ReleaseCache();

    /// <summary>Drops the cached messages that were already cached at the previous call. One thread at a time.</summary>
    void AgeCache();

    /// <summary>Runs one step of compaction, reading and writing about the given number of bytes. One call at a time.</summary>
    CompactionStep Compact(long byteBudget);
}

/// <summary>A checkpoint in progress. Once complete, it is the state that a restart begins from.</summary>
public interface ICheckpoint
{
    /// <summary>Groups written since the last checkpoint or found faulty at the start, in order. The owner of each must add it.</summary>
    IReadOnlyList<GroupId> DirtyGroups { get; }

    /// <summary>
    /// Adds a group's current state. Called by the group's owner, from any thread, while its channel log is at the applied index. Before
    /// <see cref="Complete"/>, the owner must append all entries above the applied index to the store again, in order, and also any appended snapshot that
    /// the state does not contain yet. It need not wait for these writes, since the store keeps their order.
    /// </summary>
    void Add(GroupCheckpoint group);

    /// <summary>Makes the checkpoint durable and releases the data that it replaces. Blocks.</summary>
    void Complete();
}

/// <summary>Result of one call of <see cref="ISiloStore.Compact"/>.</summary>
/// <param name="Bytes">Bytes read and written. 0 means that the compaction cannot proceed now.</param>
/// <param name="IsDone">Nothing is left to do.</param>
public readonly record struct CompactionStep(long Bytes, bool IsDone);
