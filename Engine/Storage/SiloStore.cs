using System.Collections.Concurrent;
using Bayou.Records;
using Bayou.Storage.Checkpoints;
using Bayou.Storage.Disk;
using Bayou.Storage.Identity;
using Bayou.Storage.Journal;
using Bayou.Storage.Recovery;
using Bayou.Storage.Segments;
using Bayou.Storage.Unsynced;

namespace Bayou.Storage;

/// <summary>
/// Everything a silo stores: one journal for all groups, a log of segments per channel, and checkpoints that bound what a restart has to read. Acknowledged
/// writes are in the journal; segments and checkpoints follow lazily.
/// </summary>
public sealed partial class SiloStore : ISiloStore
{
    private readonly GuardedDisk _disk;
    private readonly StorageOptions _options;
    private readonly Action<string> _log;

    /// <summary>The policy that holds once the store has had peers.</summary>
    private readonly DamagePolicy _policy;
    private readonly DiskSpace _space;
    private readonly JournalFiles _files;
    private readonly JournalWriter _writer;
    private readonly SegmentServices _segments;
    private readonly CheckpointFile _checkpointFile;
    private readonly ConcurrentDictionary<GroupId, RecoveredChannel> _recovered;
    private readonly ConcurrentDictionary<GroupId, Lazy<ChannelLog>> _logs = [];
    private readonly Scrubber _scrubber;
    private readonly Compactor _compactor;
    private readonly Indexer _indexer;

    /// <summary>Held while the checkpoint, or the files that it names, are changed.</summary>
    private readonly Lock _changing = new();
    private CheckpointImage _checkpoint;
    private JournalThread? _thread;
    private Action<Func<bool>>? _waitUntil;
    private readonly ulong _identityFile;
    private int _checkpointing;
    private bool _isRoomWanted;

    /// <summary>
    /// Bytes of the segments that compaction has replaced since the last checkpoint began. They can be removed only after another checkpoint.
    /// </summary>
    private long _replacedBytes;
    private bool _mayLackGroups;

    /// <summary>Whether old journal files hold erased messages, of which no copy may stay.</summary>
    private bool _hasErased;

    /// <summary>Whether the running checkpoint must delete the old journal files, because they hold erased messages or are not needed for now.</summary>
    private bool _dropsSpares;
    private bool _isJournalIdle;
    private bool _isBlank;
    private volatile bool _isAbandoned;

    private SiloStore(GuardedDisk disk, StorageOptions options, DamagePolicy policy, Action<string> log, TimeProvider time)
    {
        _disk = disk;
        _options = options = options.For(disk.CapacityBytes);
        (_log, _policy) = (log, policy);
        _files = new JournalFiles(disk, options);
        var identity = IdentityFile.Read(disk, log) is { IsFormatted: true } found ? found : Format();
        if (identity.Level > options.Level)
        {
            throw new IOException(
                $"The store has formats of level {identity.Level}, and this server knows level {options.Level}. Start the newer server that had it last");
        }

        var recovery = new StoreRecovery(disk, identity, policy, log);
        if (policy == DamagePolicy.Report && options.HasHadPeers?.Invoke(StoreSurvey.Of(identity, recovery)) == false)
        {
            // Only the recovery has shown that. A second one throws the damage.
            policy = DamagePolicy.Refuse;
            recovery = recovery.DamagedFiles.Count > 0 || recovery.FaultNotes.Any() ? new StoreRecovery(disk, identity, policy, log) : recovery;
        }

        _segments = new SegmentServices(disk, options, policy, group => FaultFound?.Invoke(group));
        _checkpointFile = recovery.CheckpointFile;
        _checkpoint = recovery.Checkpoint;
        _recovered = new ConcurrentDictionary<GroupId, RecoveredChannel>(recovery.Channels);
        _mayLackGroups = recovery.MayLackGroups;
        Groups = recovery.Groups;
        _isBlank = recovery.Groups.Count == 0 && !recovery.MayLackGroups;

        // Files are changed only from here on, after all acknowledged data has been read.
        _space = new DiskSpace(disk, options, log) { BecameLow = AskForRoom };
        disk.MakeRoom = _space.TryGiveUpBallast;
        _checkpointFile.Repair();
        Settle(recovery);
        _files.FindSpares();
        _files.Distrust(recovery.DamagedFiles);
        _files.Recycle(_checkpoint.Start.File);
        var position = recovery.Position;
        _identityFile = position.File;
        var file = recovery.EndsInEmptyFile ? disk.OpenUnbuffered(JournalLayout.PathOf(position.File)) : _files.Create(position.File);
        identity = identity.Started(options.StartNonce ?? DrawNonce(), position.File);
        IdentityFile.Write(disk, identity);
        Identity = identity.Identity;
        Starts = identity.Starts;
        _segments.Level = Level = identity.Level;
        _writer = new JournalWriter(
            JournalLayout.SiloSeed(Identity.Silo), options, _files, time, position, file, recovery.Dirty, recovery.ReplayedBytes)
        {
            CheckpointDue = () => CheckpointDue?.Invoke(),
            CheckpointOverdue = () => CheckpointOverdue?.Invoke(),
            BatchWritten = _space.Count,
            Synced = elapsed => JournalSynced?.Invoke(elapsed),
            BatchCompleted = mayLinger => BatchCompleted?.Invoke(mayLinger),
        };
        _unsynced = new UnsyncedLog(disk, Identity, options.MaxUnsyncedBytes, Queue);
        foreach (var note in recovery.FaultNotes)
        {
            Append(note);
        }

        (_remains, MayLackUnsynced) = (recovery.Unsynced, recovery.Unsynced.MayLackEntries);
        _remains.Keep(Queue);
        _segments.WaitForJournal = () => WaitFor(JournalCommand.Barrier);
        _compactor = new Compactor(_segments, OpenLog);
        foreach (var group in recovery.Channels.Where(static channel => channel.Value.Manifest.Orders.Count > 0).Select(static channel => channel.Key))
        {
            _compactor.Add(group);
        }

        _indexer = new Indexer(_segments, () => Statistics.Bytes);
        _segments.IndexWanted = log =>
        {
            _indexer.Add(log);
            CompactionDue?.Invoke();
        };
        _segments.Ordered = group =>
        {
            _compactor.Add(group);
            CompactionDue?.Invoke();
        };
        _segments.Compacted = (group, isErasure, replacedBytes) =>
        {
            if (isErasure)
            {
                Volatile.Write(ref _hasErased, true);
            }

            Compacted?.Invoke(group, isErasure);
            if (Interlocked.Add(ref _replacedBytes, replacedBytes) >= options.CheckpointBytes)
            {
                AskForRoom();
            }
        };
        _scrubber = new Scrubber(_segments, GroupsToScrub, DescribeToScrub, OpenLog, VerifyCheckpoint);
        _segments.Condemned.Added = () =>
        {
            FilesGivenUp?.Invoke();
            if (_space.IsLow)
            {
                AskForRoom();
            }
        };
    }

    /// <inheritdoc/>
    public SiloIdentity Identity { get; private set; }

    /// <inheritdoc/>
    public IReadOnlyList<SiloStart> Starts { get; }

    /// <inheritdoc/>
    public int KnownLevel => _options.Level;

    /// <inheritdoc/>
    public int Level { get; private set; }

    /// <inheritdoc/>
    public IReadOnlyList<RecoveredGroup> Groups { get; private set; }

    /// <summary>Counters of the journal.</summary>
    public JournalStatistics Statistics => _writer.Statistics;

    /// <summary>
    /// Raised when <see cref="StorageOptions.CheckpointBytes"/> have been journaled since the last checkpoint began, and when the disk is nearly full and a
    /// checkpoint would free space; for each reason once until the next checkpoint begins. Any thread. A handler must be short and must not call the store.
    /// </summary>
    public event Action? CheckpointDue;

    /// <summary>
    /// Raised on the writer's thread when the journal reaches half of <see cref="StorageOptions.MaxJournalBytes"/> for lack of checkpoints; once until a
    /// checkpoint is completed. A handler must be short.
    /// </summary>
    public event Action? CheckpointOverdue;

    /// <inheritdoc/>
    public event Action<TimeSpan>? JournalSynced;

    /// <summary>
    /// Called when damage was found in a segment of a group, by a reader, an append or <see cref="Scrub"/>, on their thread;
    /// <see cref="ChannelLog.Faults"/> tells where. It must be short and must not call the store.
    /// </summary>
    public event Action<GroupId>? FaultFound;

    /// <summary>
    /// Raised when files are no longer needed; they are removed with the next checkpoint. Any thread. A handler must be short and must not call the store.
    /// </summary>
    public event Action? FilesGivenUp;

    /// <summary>Raised with the bytes freed when the files of deleted groups have been removed. A handler must be short and must not call the store.</summary>
    public event Action<long>? SpaceFreed;

    /// <inheritdoc/>
    public event Action? CompactionDue;

    /// <inheritdoc/>
    public event Action<GroupId, bool>? Compacted;

    /// <inheritdoc/>
    public event Action<bool>? BatchCompleted;

    /// <summary>Whether the disk holds a store, in any state, so that <see cref="Open"/> would not create a new one.</summary>
    public static bool Exists(IDisk disk) => IdentityFile.Exists(disk);

    /// <summary>
    /// Opens and recovers the store on <paramref name="disk"/>, taking ownership of the disk; an empty disk becomes a new store. Throws
    /// <see cref="StorageCorruptException"/>, without changing anything, if acknowledged data is damaged or missing. With <see cref="DamagePolicy.Report"/>
    /// it throws only if both copies of the checkpoint or of the identity are damaged, or if a newer version has written data that this version does not
    /// know; the directory must then be set aside, and the silo joins as a new one.
    /// </summary>
    /// <param name="disk">Where the files are.</param>
    /// <param name="options">Sizes.</param>
    /// <param name="fail">Called at most once, when a write or sync failed. It must stop the process: nothing is acknowledged any more.</param>
    /// <param name="log">Receives messages for the operator, such as that a spare copy had to be used.</param>
    /// <param name="time">Measures syncs.</param>
    /// <param name="policy">What to do about damage.</param>
    public static SiloStore Open(
        IDisk disk,
        StorageOptions options,
        Action<Exception> fail,
        Action<string>? log = null,
        TimeProvider? time = null,
        DamagePolicy policy = DamagePolicy.Refuse)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(fail);
        options.Validate();
        try
        {
            var guarded = new GuardedDisk(disk, fail);
            disk.Watch(guarded.Fail);
#pragma warning disable RS0030 // The default of an argument.
            return new SiloStore(guarded, options, policy, log ?? (_ => { }), time ?? TimeProvider.System) { _deferred = disk as DeferredDisk };
#pragma warning restore RS0030
        }
        catch
        {
            disk.Dispose();
            throw;
        }
    }

    /// <summary>Starts the writer's thread. A simulation does not call this and writes with <see cref="Pump"/> instead.</summary>
    public void Start()
    {
        if (_thread is not null)
        {
            throw new InvalidOperationException("The store has been started.");
        }

        _thread = new JournalThread(_writer, _disk.Fail);
    }

    /// <summary>
    /// Replaces <see cref="Start"/> in a simulation: the caller must call <see cref="Pump"/> whenever the store <see cref="HasWork"/>. A store method that
    /// has to wait for a write, or for another caller, calls <paramref name="waitUntil"/>, which must return once its condition is true.
    /// </summary>
    public void Drive(Action<Func<bool>> waitUntil)
    {
        if (_thread is not null)
        {
            throw new InvalidOperationException("The store has been started.");
        }

        _waitUntil = waitUntil;
    }

    /// <summary>Whether <see cref="Pump"/> would find something to write.</summary>
    public bool HasWork => _writer.HasWork;

    /// <summary>Writes one batch on the calling thread; false when nothing waited. Only for a store that was not started.</summary>
    public bool Pump()
    {
        if (_thread is not null)
        {
            throw new InvalidOperationException("The store has a thread that writes.");
        }

        return _writer.WriteBatch();
    }

    /// <summary>
    /// Queues a write, from any thread; writes reach the disk in the order of these calls. <see cref="JournalWrite.Completed"/> is
    /// called when it is durable, or never if the disk fails.
    /// </summary>
    public void Append(JournalWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        if (_disk.HasFailed)
        {
            throw new DiskFailureException("The disk failed earlier; nothing is written any more.");
        }

        _unsynced.HandOver(write.Group);
        Queue(write);
    }

    /// <summary>
    /// Writes an empty batch after the last one, so that damage to the last batch cannot be mistaken for an unfinished write. Call it when idle (50 ms
    /// after the last write is a good time). Does nothing if the last batch is already sealed.
    /// </summary>
    public void Seal() => _writer.Add(new JournalWrite { Command = JournalCommand.Seal });

    /// <inheritdoc cref="ISiloStore.OpenLog"/>
    public ChannelLog OpenLog(GroupId group)
    {
        while (true)
        {
            var opened = _logs.GetOrAdd(
                group,
                static (key, store) => new Lazy<ChannelLog>(
                    () => new ChannelLog(key, store._recovered.GetValueOrDefault(key, RecoveredChannel.Empty), store._segments)),
                this);
            if (!opened.Value.IsDeleted)
            {
                return opened.Value;
            }

            Forget(group, opened);
        }
    }

    IChannelLog ISiloStore.OpenLog(GroupId group) => OpenLog(group);

    SiloStore ISiloStore.Files => this;

    bool ISiloStore.IsRemote => false;

    bool ISiloStore.IsAway => false;

    void ISiloStore.Import(GroupId group, in RecordBatch batch, ulong logIndex) => OpenLog(group).Append(batch, logIndex);

    void ISiloStore.Import(GroupId group, ReadOnlySpan<RecordBatch> batches, ulong logIndex) => OpenLog(group).AppendRun(batches, logIndex);

    /// <summary>
    /// Begins a checkpoint: the journal goes on in a new file. Waits for what was queued before. One checkpoint at a time; not to be
    /// called from a callback of the store.
    /// </summary>
    public Checkpoint BeginCheckpoint()
    {
        if (Interlocked.Exchange(ref _checkpointing, 1) != 0)
        {
            throw new InvalidOperationException("A checkpoint is under way.");
        }

        Volatile.Write(ref _isRoomWanted, false);
        Volatile.Write(ref _replacedBytes, 0);
        _dropsSpares = Interlocked.Exchange(ref _hasErased, false) | Interlocked.Exchange(ref _isJournalIdle, false);
        if (_dropsSpares)
        {
            // The next journal file must not reuse a spare, which may hold erased messages.
            _files.RemoveSpares();
        }

        WaitFor(JournalCommand.Roll);
        var (dirty, start) = _writer.LastRoll;
        return new Checkpoint(this, dirty, start);
    }

    /// <inheritdoc/>
    public Guid BoundTo => _isBlank ? Guid.Empty : Identity.Cluster;

    /// <summary>
    /// Records the silo's cluster and its format level. The binding is permanent, unless the silo stops before it has written any data of that cluster:
    /// then it has promised the cluster nothing, and may join another after a restart.
    /// </summary>
    public void JoinCluster(Guid cluster, int level = 1)
    {
        if (BoundTo != Guid.Empty && BoundTo != cluster)
        {
            throw new InvalidOperationException($"The data belongs to cluster {Identity.Cluster}.");
        }

        Level = _isBlank ? level : Math.Max(level, Level);
        _isBlank = false;
        Identity = Identity with { Cluster = cluster };
        WriteIdentity();
    }

    /// <inheritdoc/>
    public void RequireLevel(int level)
    {
        Level = Math.Max(level, Level);
        WriteIdentity();
    }

    /// <summary>Discards the store and all its data: the next start finds an empty store with a new identity. The process must end afterwards.</summary>
    public void Abandon()
    {
        _isAbandoned = true;
        IdentityFile.Write(_disk, new StoredIdentity(Identity with { Epoch = Identity.Epoch + 1 }, IsFormatted: false, 1, []));
    }

    ICheckpoint ISiloStore.BeginCheckpoint() => BeginCheckpoint();

    /// <summary>Whether the current write to the disk has taken longer than the limit. Callers should then not count on the store.</summary>
    public bool IsStalled(TimeSpan limit) => _writer.WritingFor > limit;

    /// <inheritdoc/>
    public void ReleaseRecovered() => Groups = [];

    /// <summary>Segment files open now.</summary>
    public int OpenSegmentFiles => _segments.Files.Count;

    /// <summary>Memory of recent batches, over all channels.</summary>
    public long TailCacheBytes => _segments.Tails.Bytes;

    /// <inheritdoc />
    public void ReleaseCache() => _segments.Tails.ShrinkTo(0);

    /// <inheritdoc />
    public void AgeCache() => _segments.Tails.Age();

    /// <summary>Bytes that the disk can still take.</summary>
    public long FreeBytes => _disk.FreeBytes;

    /// <summary>Writes what is queued, stops the writer and closes all files.</summary>
    public void Dispose()
    {
        _unsynced.Close();
        _thread?.Dispose();
        _writer.Dispose();
        _unsynced.Dispose();
        _segments.Files.Dispose();
        _disk.Dispose();
    }

    internal ChannelManifest ManifestOf(GroupId group) =>
        _logs.TryGetValue(group, out var log) ? log.Value.ToManifest() : _recovered.GetValueOrDefault(group, RecoveredChannel.Empty).Manifest;

    internal void Complete(Checkpoint checkpoint)
    {
        using (Change())
        {
            CompleteAlone(checkpoint);
        }

        _space.TryRestoreBallast();
        Volatile.Write(ref _checkpointing, 0);
    }

    private void CompleteAlone(Checkpoint checkpoint)
    {
        WaitFor(JournalCommand.Barrier);
        foreach (var (group, dirty) in checkpoint.Dirty)
        {
            RequireComplete(checkpoint, group, dirty);
        }

        foreach (var log in _logs.Values)
        {
            log.Value.Flush();
        }

        _disk.SyncAll();
        var kept = _checkpoint.Records.Keys.Where(group => !checkpoint.Dirty.ContainsKey(group)).Order();
        var changed = checkpoint.Added.Values.Where(added => !_writer.HasDeleted(added.Group.Group)).OrderBy(added => added.Group.Group).ToArray();
        var condemned = Unnamed(checkpoint, changed);
        _checkpoint = _checkpointFile.Write(_checkpoint, checkpoint.Start, changed, kept, condemned, MayLackGroups);
        var freed = _segments.Condemned.Remove(condemned, _segments.Files, isNeeded: _writer.MayReferTo);
        foreach (var (group, log) in _logs.Where(static log => log.Value.Value.IsDeleted))
        {
            Forget(group, log);
        }

        _files.Recycle(checkpoint.Start.File);
        if (_dropsSpares)
        {
            _files.RemoveSpares();
        }

        _writer.GiveUpBeforeRoll();
        RemoveUselessStaged(_ => true);
        if (freed > 0)
        {
            SpaceFreed?.Invoke(freed);
        }
    }

    /// <summary>Forgets a log that was deleted: its group is gone, or is created again.</summary>
    private void Forget(GroupId group, Lazy<ChannelLog> deleted)
    {
        _recovered.TryRemove(group, out _);
        _logs.TryRemove(KeyValuePair.Create(group, deleted));
    }

    private void RequireComplete(Checkpoint checkpoint, GroupId group, DirtyGroup dirty)
    {
        if (dirty.Deleted || _writer.HasDeleted(group))
        {
            return;
        }

        if (!checkpoint.Added.TryGetValue(group, out var added))
        {
            throw new InvalidOperationException($"Group {group} was written since the last checkpoint and is missing in this one.");
        }

        var applied = added.Group.AppliedIndex;
        if (dirty.LastIndex > applied && !_writer.HasRewritten(group, applied + 1))
        {
            throw new InvalidOperationException(
                $"Group {group} has applied up to {applied} and has not journaled {applied + 1}..{dirty.LastIndex} again.");
        }
    }

#pragma warning disable RS0030 // The default of an option.
    private static ushort DrawNonce() => BitConverter.ToUInt16(Chance.SecretBytes(sizeof(ushort)));
#pragma warning restore RS0030

    private void WriteIdentity()
    {
        IdentityFile.Write(_disk, new StoredIdentity(Identity, IsFormatted: !_isAbandoned, _identityFile, Starts, Level));
        _segments.Level = Level;
    }

    private StoredIdentity Format()
    {
        // Formatting makes the identity durable first, so data without an identity means damage.
        if (IdentityFile.Read(_disk, _log) is null
            && _disk.List("").Any(name => name is JournalLayout.FolderName or SegmentKey.RootFolder or "CHECKPOINT.a" or "CHECKPOINT.b"))
        {
            throw new StorageCorruptException("IDENT.a", 0, "neither copy of the server's identity can be read, and there is data");
        }

#pragma warning disable RS0030 // The default of an option.
        var silo = _options.NewSiloId ?? new Guid(Chance.SecretBytes(16));
#pragma warning restore RS0030
        var identity = new SiloIdentity(silo, Guid.Empty, 0);
        IdentityFile.Write(_disk, new StoredIdentity(identity, IsFormatted: false, 1, []));
        _disk.CreateDirectory(JournalLayout.FolderName);
        _disk.CreateDirectory(SegmentKey.RootFolder);
        RemoveAbandoned();
        _disk.SyncDirectory("");
        _files.Create(1).Dispose();
        var start = new JournalPosition(File: 1, Batch: 1, PreviousCrc: 0);
        var nothing = new CheckpointImage(0, start, new Dictionary<GroupId, CheckpointSlot>(), [], MayLackGroups: false);
        new CheckpointFile(_disk, silo, _log).Write(nothing, start, [], [], [], mayLackGroups: false);

        // The caller writes the identity again, marked as formatted; a crash before that only repeats the formatting.
        return new StoredIdentity(identity, IsFormatted: false, 1, []);
    }

    /// <summary>Removes the files of a store that was abandoned, or whose formatting was interrupted.</summary>
    private void RemoveAbandoned()
    {
        string[] folders = [JournalLayout.FolderName, .. _disk.List(SegmentKey.RootFolder).Select(static group => $"{SegmentKey.RootFolder}/{group}")];
        foreach (var folder in folders.Where(folder => _disk.List(folder).Count > 0))
        {
            foreach (var file in _disk.List(folder))
            {
                _disk.Delete($"{folder}/{file}");
            }

            _disk.SyncDirectory(folder);
        }

        foreach (var copy in ((string[])["CHECKPOINT.a", "CHECKPOINT.b"]).Where(_disk.Exists))
        {
            _disk.Delete(copy);
        }
    }

    /// <summary>
    /// Returns the condemned files that the checkpoint does not name. Two kinds wait for the next checkpoint: files of a group whose record is copied from
    /// the last checkpoint and may name them (the group is dirty by then), and files that a snapshot journaled after the checkpoint's start may name.
    /// </summary>
    private SegmentKey[] Unnamed(Checkpoint checkpoint, IEnumerable<CheckpointGroup> changed)
    {
        var named = changed
            .SelectMany(added => added.Channel.Segments.Select(segment => segment.KeyIn(added.Group.Group)))
            .ToHashSet();
        return
        [
            .. _segments.Condemned.ToArray().Where(key => !named.Contains(key) && !_writer.HasSnapshot(key.Group)
                && (checkpoint.Dirty.ContainsKey(key.Group) || !_checkpoint.Records.ContainsKey(key.Group) || _segments.Condemned.IsOverdue(key))),
        ];
    }

    /// <summary>Locks the checkpoint and the files that it names, until the result is disposed.</summary>
    private Lock.Scope Change()
    {
        if (_waitUntil is null)
        {
            return _changing.EnterScope();
        }

        // In a simulation the lock's holder may stand still as long as this thread blocks. Once the lock is taken, entering again does not block.
        _waitUntil(_changing.TryEnter);
        var scope = _changing.EnterScope();
        _changing.Exit();
        return scope;
    }

    private void Queue(JournalWrite write)
    {
        write.EncodedBytes = JournalLayout.Measure(write);
        write.EncodedSnapshot = write.Snapshot?.Encode() ?? [];
        _writer.Add(write);
    }

    private void WaitFor(JournalCommand command)
    {
        using var done = new ManualResetEventSlim();
        _unsynced.HandOver();
        _writer.Add(new JournalWrite { Command = command, Completed = _ => done.Set() });
        if (_thread is not null)
        {
            _thread.WaitFor(done);
        }
        else if (_waitUntil is not null)
        {
            _waitUntil(() => done.IsSet);
        }
        else
        {
            while (!done.IsSet)
            {
                Pump();
            }
        }
    }
}
