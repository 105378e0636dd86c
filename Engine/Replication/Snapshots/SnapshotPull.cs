using Bayou.Links;
using Bayou.Raft;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Storage;

namespace Bayou.Replication.Snapshots;

/// <summary>
/// Fetches the segments of a leader's snapshot that this replica lacks, before the snapshot is passed to the Raft node. Segments that are here already, and
/// pieces that an earlier try fetched, are not fetched again. A newer snapshot replaces an older one. Runs on the group's worker.
/// </summary>
internal sealed class SnapshotPull(Replica replica, ReplicaServices services)
{
    private RaftMessage _offered;
    private SegmentImport? _import;
    private SegmentFetch? _fetch;
    private State _state;

    private enum State
    {
        None,
        Fetching,
        Preparing,
        Ready,
    }

    public bool IsUnderWay => _state != State.None;

    /// <summary>A leader sent a snapshot.</summary>
    /// <exception cref="InvalidDataException">The local data differ from the leader's in a range of messages that both have.</exception>
    public void Offer(in RaftMessage message)
    {
        if (_state == State.Preparing || (_state != State.None && IsNoNewer(message)))
        {
            return;
        }

        Cancel();
        _offered = message;
        if (replica.Messages is not { } messages)
        {
            _state = State.Ready;
            return;
        }

        if (messages.IsImporting)
        {
            // Damage is being mended, or an earlier snapshot has come and is not durable yet.
            GiveUp(isUnsound: false);
            return;
        }

        _import = messages.BeginImport(SnapshotContent.Of(message.Snapshot!).Manifest);

        // The import may replace a file with early frames of entries that this replica has acknowledged.
        replica.Wake().JournalAgain();
        _fetch = new SegmentFetch(replica, services, _import, SourceOf(message));
        _state = State.Fetching;
        GoOn();
    }

    /// <summary>Takes the message that brought the snapshot, once all its segments are here. The caller completes the import, or disposes of it.</summary>
    public bool TryTake(out RaftMessage message, out SegmentImport? import)
    {
        if (_state == State.Ready && _import is { IsOutgrown: true })
        {
            // Another leader has sent entries while this snapshot was being fetched.
            GiveUp(isUnsound: false);
        }

        (message, import) = (_offered, _import);
        if (_state != State.Ready)
        {
            return false;
        }

        Reset();
        return true;
    }

    public void OnChunk(Chunk chunk)
    {
        if (_state == State.Fetching)
        {
            _fetch!.OnChunk(chunk);
            GoOn();
        }
    }

    public void Tick()
    {
        if (_state == State.Fetching)
        {
            _fetch!.Tick();
            GoOn();
        }
    }

    /// <summary>Handles the check of the fetched content.</summary>
    public void OnPrepared(ImportPrepared outcome)
    {
        if (_state != State.Preparing || _import != outcome.Import)
        {
            return;
        }

        _state = State.Ready;
        if (!outcome.IsSound)
        {
            GiveUp(isUnsound: true);
        }
    }

    private static SiloNumber SourceOf(in RaftMessage message) => new ReplicaId(message.From).Silo;

    private bool IsNoNewer(in RaftMessage message) =>
        message.Term == _offered.Term && message.Snapshot!.Index <= _offered.Snapshot!.Index;

    private void GoOn()
    {
        if (_fetch!.HasFailed)
        {
            GiveUp(isUnsound: false);
        }
        else if (_fetch.IsComplete)
        {
            _state = State.Preparing;
            ImportPrepared.Begin(replica, services, _import!);
        }
    }

    private void GiveUp(bool isUnsound)
    {
        replica.Send(SourceOf(_offered), PeerLane.Control, FrameItem.SnapshotFailed, new SnapshotFailed
        {
            Group = replica.Group.Value,
            From = replica.Id.Value,
            To = _offered.From,
            IsUnsound = isUnsound,
        });
        Cancel();
    }

    /// <summary>Cancels the pull at any stage; pieces that were fetched are kept for the next pull.</summary>
    public void Cancel()
    {
        _import?.Dispose();
        Reset();
    }

    private void Reset()
    {
        _offered = default;
        _import = null;
        _fetch = null;
        _state = State.None;
    }
}

/// <summary>Reports that fetched segments have been checked and synced. That work is slow, so it runs off the worker.</summary>
internal sealed class ImportPrepared(Replica replica, SegmentImport import, bool isSound) : ReplicaTask(replica)
{
    public SegmentImport Import => import;

    /// <summary>Whether the fetched segments match the manifest.</summary>
    public bool IsSound => isSound;

    /// <summary>Always true: the content that was prepared is moved into place right after it.</summary>
    public override bool MayBlock => true;

    /// <summary>A replica that retires while it waits for its turn has given up the import, and perhaps its files.</summary>
    public static void Begin(Replica replica, ReplicaServices services, SegmentImport import) => services.Scheduler.RunLong(async () =>
        replica.Post(new ImportPrepared(replica, import, await services.Imports.RunAsync(() => !replica.IsRetired && TryPrepare(import)))));

    protected override void Run() => Replica.OnPrepared(this);

    private static bool TryPrepare(SegmentImport import)
    {
        try
        {
            import.Prepare();
            return true;
        }
        catch (Exception exception) when (exception is StorageCorruptException or IOException)
        {
            // The data are damaged or unreadable. A failed write would have stopped the process.
            return false;
        }
    }
}
