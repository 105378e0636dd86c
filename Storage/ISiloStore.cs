using Bayou.Records;

namespace Bayou.Storage;

/// <summary>
/// Everything a silo keeps, whatever it is kept on: what was acknowledged, where each group stood at the last checkpoint, and the messages of
/// the channels. Only files can be damaged and mended: that is asked of <see cref="Files"/>.
/// </summary>
public interface ISiloStore : IDisposable
{
    /// <summary>The same store as files; null in a database, which holds the only replica of each group.</summary>
    SiloStore? Files { get; }

    /// <summary>Owner of the data. The epoch is one higher than at any start before.</summary>
    SiloIdentity Identity { get; }

    /// <summary>The starts that the data have been through, the present one first, as far as they are remembered.</summary>
    IReadOnlyList<SiloStart> Starts { get; }

    /// <summary>The cluster that the silo belongs to for good, by <see cref="JoinCluster"/>; empty if there is none.</summary>
    Guid BoundTo { get; }

    /// <summary>The newest level of formats that this server knows.</summary>
    int KnownLevel { get; }

    /// <summary>The level that a server has to know to open the store. Nothing of a higher one may be written.</summary>
    int Level { get; }

    /// <summary>Groups that were recovered, in order of their ids; empty after <see cref="ReleaseRecovered"/>.</summary>
    IReadOnlyList<RecoveredGroup> Groups { get; }

    /// <summary>
    /// Publishes should be refused, and nothing else: acknowledgements, trims and checkpoints are what makes room again. Cheap enough to ask for
    /// every publish.
    /// </summary>
    bool IsNearlyFull { get; }

    /// <summary>
    /// The same until there is clearly more room, so that others can take over meanwhile and need not give back at once. Looks at the disk: for a question now
    /// and then.
    /// </summary>
    bool IsShortOfSpace { get; }

    /// <summary>Whether a read may wait for another machine, and so must not run on a thread that others wait for.</summary>
    bool IsRemote { get; }

    /// <summary>The store is out of reach for now: what is written becomes durable once it is back, and had better not be much.</summary>
    bool IsAway { get; }

    /// <summary>Counters of what was written.</summary>
    JournalStatistics Statistics { get; }

    /// <summary>
    /// Called when enough has been written since the last checkpoint began, or one would make room that is needed, once until the next one begins. Any
    /// thread. It must be short and must not call the store.
    /// </summary>
    event Action? CheckpointDue;

    /// <summary>
    /// Called on the writer's thread after every write of a batch was completed. True says that nothing waits to be written, or that the batch was
    /// small: the handler may take its time then, where otherwise it should leave the thread to the next batch.
    /// </summary>
    event Action<bool>? BatchCompleted;

    /// <summary>Called on the writer's thread with the time that making a batch durable took. It must be short.</summary>
    event Action<TimeSpan>? JournalSynced;

    /// <summary>Called when a channel has something for <see cref="Compact"/>. Any thread. It must be short and must not call the store.</summary>
    event Action? CompactionDue;

    /// <summary>
    /// Called when a group has other files than the last checkpoint names: its owner has to write something, if only an empty
    /// <see cref="JournalWrite"/>, for the next one to hold it. True says that something was erased, of which copies remain until then. Any thread. It must be
    /// short and must not call the store.
    /// </summary>
    event Action<GroupId, bool>? Compacted;

    /// <summary>
    /// Something is lost that may have been the only record of groups that are not in <see cref="Groups"/>, until <see cref="SiloStore.ConfirmGroups"/>.
    /// </summary>
    bool MayLackGroups { get; }

    /// <summary>The sequences of messages that were lost (<see cref="RecoveredGroup.LostCount"/>) are left out from here on.</summary>
    void ConfirmLosses();

    /// <summary>Begins to write.</summary>
    void Start();

    /// <summary>
    /// Queues a write, from any thread; writes become durable in the order of these calls. <see cref="JournalWrite.Completed"/> is called then, or
    /// never if the store fails.
    /// </summary>
    void Append(JournalWrite write);

    /// <summary>The messages of a channel. The same object for every call, until it is deleted: then one for the group's next life.</summary>
    IChannelLog OpenLog(GroupId group);

    /// <summary>Adds a batch of another server's to a channel of an empty store; the first checkpoint makes it all durable, and nothing before that.</summary>
    void Import(GroupId group, in RecordBatch batch, ulong logIndex);

    /// <summary>Begins a checkpoint. May wait for what was queued before. One at a time; not to be called from a callback of the store.</summary>
    ICheckpoint BeginCheckpoint();

    /// <summary>Records the cluster that the silo belongs to, and the level that is in force there.</summary>
    void JoinCluster(Guid cluster, int level = 1);

    /// <summary>From here on only servers that know this level open the store. Blocks until that is durable; one call at a time.</summary>
    void RequireLevel(int level);

    /// <summary>Whether a write has waited longer than the limit without anything becoming durable. Callers should then not count on the store.</summary>
    bool IsStalled(TimeSpan limit);

    /// <summary>Lets go of <see cref="Groups"/>, once their owners have what they need.</summary>
    void ReleaseRecovered();

    /// <summary>Drops the newest messages from memory, where they are kept for readers that keep up. Any thread.</summary>
    void ReleaseCache();

    /// <summary>Drops the messages from memory that were there at the last call already. One thread at a time.</summary>
    void AgeCache();

    /// <summary>Reads and writes about so many bytes to give back what deleted messages take. One call at a time.</summary>
    CompactionStep Compact(long byteBudget);
}

/// <summary>A checkpoint under way: what a restart begins from.</summary>
public interface ICheckpoint
{
    /// <summary>Groups written since the last checkpoint or found faulty at the start, in order: each must be given by its owner.</summary>
    IReadOnlyList<GroupId> DirtyGroups { get; }

    /// <summary>
    /// Takes a group as it stands. Called by the group's owner, from any thread, when its channel log stands at the applied index.
    /// Entries above the applied index must be appended to the store again, in order and up to the last one, before
    /// <see cref="Complete"/>; that needs no waiting, the store keeps the order. So must a snapshot that was appended and that the
    /// state does not contain yet.
    /// </summary>
    void Add(GroupCheckpoint group);

    /// <summary>Makes it all durable and gives up what it replaces. Blocks.</summary>
    void Complete();
}

/// <summary>Result of one call of <see cref="ISiloStore.Compact"/>.</summary>
/// <param name="Bytes">Bytes read and written. 0 means that something is in the way.</param>
/// <param name="IsDone">Nothing is left to do.</param>
public readonly record struct CompactionStep(long Bytes, bool IsDone);
