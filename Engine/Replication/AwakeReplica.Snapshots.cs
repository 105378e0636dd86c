using Bayou.Raft;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Replication.Snapshots;
using Bayou.Storage;

namespace Bayou.Replication;

/// <summary>Sending and receiving snapshots, and repair of damaged segments, which uses the same chunk transfer.</summary>
internal sealed partial class AwakeReplica
{
    /// <summary>Notes that a follower is fetching the segments of the leader's snapshot, so the snapshot was not lost.</summary>
    public void OnChunkServed(SiloNumber silo) => _duties.OnChunkServed(silo);

    public void OnSnapshotFailed(SnapshotFailed failure)
    {
        _node.ReportSnapshot(failure.From, isInstalled: false);
        if (failure.IsUnsound)
        {
            _repair.Verify();
        }
    }

    public void OnChunk(Chunk chunk)
    {
        _pull.OnChunk(chunk);
        _repair.OnChunk(chunk);
    }

    public void OnPrepared(ImportPrepared outcome)
    {
        _pull.OnPrepared(outcome);
        _repair.OnPrepared(outcome);
    }

    public void OnManifest(SiloNumber from, Manifest manifest) => _repair.OnManifest(from, manifest, _pull.IsUnderWay);

    private void Pull(in RaftMessage message)
    {
        // The leader offers another snapshot when this one is not fetched in time.
        var snapshot = message.Snapshot!;
        if (!_machine.TryReserve(new ReplicaPosition().Restore(SnapshotContent.Of(snapshot).State, snapshot.Index, snapshot.Term, out _)))
        {
            return;
        }

        try
        {
            _pull.Offer(message);
        }
        catch (InvalidDataException)
        {
            _replica.OnDiverged(snapshot.Index);
        }
    }

    /// <summary>Passes a snapshot to the Raft node once all its segments are here. If the node no longer needs it, the import is discarded.</summary>
    private void StepSnapshot(in RaftMessage message, SegmentImport? import)
    {
        var snapshot = message.Snapshot!;
        if (message.Term < _node.Term || snapshot.Index <= _node.CommitIndex)
        {
            import?.Dispose();
            return;
        }

        import?.Complete();
        _node.Step(message);
        if (_node.FirstIndex != snapshot.Index + 1)
        {
            // The entries that the snapshot covers have arrived meanwhile, and only have to be applied.
            import?.Dispose();
        }
    }

    /// <summary>Takes a snapshot; null while segments are damaged, since a follower could not complete it and must not take the damage for its own.</summary>
    private Snapshot? CaptureSnapshot() =>
        _repair.IsNeeded ? null : SnapshotContent.Capture(_replica.Id, _position, _machine, _replica.Messages);

    private void Install(Snapshot snapshot)
    {
        var content = SnapshotContent.Of(snapshot);
        _machine.Restore(_position.Restore(content.State, snapshot.Index, snapshot.Term, out _));
        _replica.Messages?.Install(content.Manifest);
        _log.Entries.ApplySnapshot(snapshot with { Data = default });
        _machine.OnApplied();
        _reads.Release(_position.AppliedIndex);
        _services.Observer.OnSnapshotInstalled(_replica.Group, snapshot.Index, snapshot.Term);
    }
}
