using Bayou.Links;
using Bayou.Raft;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Replication.Repair;
using Bayou.Replication.Snapshots;
using Google.Protobuf;

namespace Bayou.Replication;

/// <summary>Messages between a replica and other silos.</summary>
internal sealed partial class Replica
{
    public void Step(in RaftMessage message)
    {
        if (_isStopped)
        {
            Overhear(message);
        }
        else if (!_isRetired && message.To == Id.Value)
        {
            Wake().Step(message);
            _worker.Touch(this);
        }
    }

    public void Send(in RaftMessage message)
    {
        if (!_isRetired)
        {
            _worker.OutgoingFrames.Add(Group, message);
        }
    }

    /// <inheritdoc cref="ReplicaWorker.Send"/>
    public void Send(SiloNumber target, PeerLane lane, FrameItem kind, IMessage content) => _worker.Send(target, lane, kind, content);

    public void OnChunk(Chunk chunk) => _driver?.OnChunk(chunk);

    public void OnPrepared(ImportPrepared outcome)
    {
        if (!IsGivenUp)
        {
            _driver?.OnPrepared(outcome);
        }
    }

    public void OnManifestRequest(ManifestRequest request)
    {
        if (!_isRetired && request.To == Id.Value && Messages is { } messages)
        {
            Send(new ReplicaId(request.From).Silo, PeerLane.Bulk, FrameItem.Manifest, new Manifest
            {
                Group = Group.Value,
                From = Id.Value,
                To = request.From,
                Data = UnsafeByteOperations.UnsafeWrap(messages.Describe().Encode()),
            });
        }
    }

    public void OnManifest(SiloNumber from, Manifest manifest)
    {
        if (!_isRetired && manifest.To == Id.Value)
        {
            Wake().OnManifest(from, manifest);
        }
    }

    public void OnSnapshotFailed(SnapshotFailed failure) => _driver?.OnSnapshotFailed(failure);

    public void OnLogStatusRequest(LogStatusRequest request)
    {
        if (!_isRetired && request.To == Id.Value)
        {
            Send(new ReplicaId(request.From).Silo, PeerLane.Control, FrameItem.LogStatus, LogRecovery.Answer(request, Wake().Node, IsVoteless));
        }
    }

    public void OnLogStatus(LogStatus status)
    {
        if (!_isRetired && status.To == Id.Value)
        {
            Wake().OnLogStatus(status);
            _worker.Touch(this);
        }
    }

    /// <summary>Another silo fetches a part of the leader's snapshot.</summary>
    public void OnChunkServed(SiloNumber silo) => _driver?.OnChunkServed(silo);

    /// <summary>A silo has restarted: messages that were on their way to it are lost.</summary>
    public void OnPeerRestarted(SiloNumber silo) => _driver?.OnPeerRestarted(silo);
}
