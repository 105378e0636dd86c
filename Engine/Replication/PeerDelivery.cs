using System.Runtime.InteropServices;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Replication.Snapshots;
using Google.Protobuf;

namespace Bayou.Replication;

/// <summary>Items of one frame for the groups of one worker.</summary>
internal sealed class PeerDelivery(SiloNumber from, ChunkServer chunks) : WorkerTask
{
    private readonly List<(GroupId Group, RaftMessage Message)> _messages = new(1);
    private List<(GroupId Group, IMessage Content)>? _others;

    public required ReplicaWorker Worker { get; init; }

    /// <summary>The items of the same frame for another worker.</summary>
    public PeerDelivery? Next { get; init; }

    public override bool MayOvertake => true;

    public void Add(GroupId group, in RaftMessage message) => _messages.Add((group, message));

    public void Add(GroupId group, IMessage content) => (_others ??= []).Add((group, content));

    public override void Run(ReplicaWorker worker)
    {
        foreach (ref readonly var item in CollectionsMarshal.AsSpan(_messages))
        {
            worker.Deliver(item.Group, item.Message);
        }

        foreach (var (group, content) in CollectionsMarshal.AsSpan(_others))
        {
            if (worker.Find(group) is { } replica)
            {
                Deliver(replica, content);
                worker.Touch(replica);
            }
        }
    }

    private void Deliver(Replica replica, IMessage content)
    {
        switch (content)
        {
            case ChunkRequest request:
                chunks.Serve(replica, from, request);
                break;
            case Chunk chunk:
                replica.OnChunk(chunk);
                break;
            case LogStatusRequest request:
                replica.OnLogStatusRequest(request);
                break;
            case LogStatus status:
                replica.OnLogStatus(status);
                break;
            case SnapshotFailed failed:
                replica.OnSnapshotFailed(failed);
                break;
            case ManifestRequest request:
                replica.OnManifestRequest(request);
                break;
            case Manifest manifest:
                replica.OnManifest(from, manifest);
                break;
            default:
                throw new InvalidOperationException($"Nothing is done with a {content.GetType().Name}.");
        }
    }
}
