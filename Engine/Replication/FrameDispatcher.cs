using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Replication.Snapshots;

namespace Bayou.Replication;

/// <summary>
/// Splits frames from other silos into items and delivers each to its worker or receiver. Drops frames from strangers, from earlier starts of their sender, and
/// frames meant for another silo or another start of this one. Any thread.
/// </summary>
internal sealed class FrameDispatcher(
    PeerDirectory peers, IncarnationHistory starts, PeerLiveness liveness, Func<GroupId, ReplicaWorker> workerOf, ChunkServer chunks, IFrameReceiver receiver,
    Func<long> now)
{
    public void Dispatch(string peer, ReadOnlyMemory<byte> frame)
    {
        if (!FrameHeader.TryRead(frame.Span, out var header) || header.Silo == peers.Current.OwnSilo)
        {
            return;
        }

        if (IsForThisSilo(header) && !starts.Remembers(header.ToStart))
        {
            receiver.OnOutdated();
            return;
        }

        var isMember = IsFromMember(peer, header);
        if (isMember)
        {
            liveness.OnTold(header.From, header.ToStart);
        }

        if (isMember && liveness.IsStale(header.From, header.Start, header.Follows))
        {
            return;
        }

        if (IsFromUnlisted(header))
        {
            receiver.OnUnlisted(peer, header);
        }

        if (isMember && liveness.OnHeard(header.From, header.Start, header.Follows, now()) is var heard and not HeardStart.Same)
        {
            receiver.OnSiloStarted(header.From, heard);
        }

        var reader = new FrameReader(frame);
        PeerDelivery? deliveries = null;
        while (reader.TryNext(out var kind, out var content))
        {
            if (kind == FrameItem.Formation)
            {
                receiver.OnFormation(peer, header, Peers.Wire.Formation.Parser.ParseFrom(content.Span));
            }
            else if (isMember)
            {
                Take(header.From, kind, content, ref deliveries);
            }
        }

        for (; deliveries is not null; deliveries = deliveries.Next)
        {
            deliveries.Worker.Post(deliveries);
        }
    }

    /// <summary>Whether the sender is the listed member of this cluster that it claims to be, and addresses this silo.</summary>
    private bool IsFromMember(string peer, in FrameHeader header)
    {
        var current = peers.Current;
        return header.Cluster == current.Cluster
            && header.Cluster != Guid.Empty
            && current.Silos.TryGetValue(header.From, out var identity)
            && identity == new PeerIdentity(peer, header.Silo)
            && header.To == current.Own;
    }

    /// <summary>Whether the sender claims to belong to this cluster and addresses this silo by its number, which no other silo has ever had.</summary>
    private bool IsForThisSilo(in FrameHeader header)
    {
        var current = peers.Current;
        return header.Cluster == current.Cluster && header.Cluster != Guid.Empty && header.To == current.Own && header.To != SiloNumber.None;
    }

    /// <summary>Whether the sender claims to belong to this cluster, under a number that no listed silo has.</summary>
    private bool IsFromUnlisted(in FrameHeader header)
    {
        var current = peers.Current;
        return header.Cluster == current.Cluster
            && header.Cluster != Guid.Empty
            && header.From != SiloNumber.None
            && header.To == current.Own
            && !current.Silos.ContainsKey(header.From);
    }

    private void Take(SiloNumber from, FrameItem kind, ReadOnlyMemory<byte> content, ref PeerDelivery? deliveries)
    {
        switch (kind)
        {
            case FrameItem.Raft:
                var message = RaftMessageCodec.Read(content, out var group);
                DeliveryFor(from, group, ref deliveries).Add(group, message);
                break;
            case FrameItem.Heartbeat:
                receiver.OnHeartbeat(from, Heartbeat.Parser.ParseFrom(content.Span));
                break;
            case FrameItem.ChunkRequest:
                var request = ChunkRequest.Parser.ParseFrom(content.Span);
                DeliveryFor(from, new GroupId(request.Group), ref deliveries).Add(new GroupId(request.Group), request);
                break;
            case FrameItem.Chunk:
                var chunk = Chunk.Parser.ParseFrom(content.Span);
                DeliveryFor(from, new GroupId(chunk.Group), ref deliveries).Add(new GroupId(chunk.Group), chunk);
                break;
            case FrameItem.LogStatusRequest:
                var question = LogStatusRequest.Parser.ParseFrom(content.Span);
                DeliveryFor(from, new GroupId(question.Group), ref deliveries).Add(new GroupId(question.Group), question);
                break;
            case FrameItem.LogStatus:
                var status = LogStatus.Parser.ParseFrom(content.Span);
                DeliveryFor(from, new GroupId(status.Group), ref deliveries).Add(new GroupId(status.Group), status);
                break;
            case FrameItem.SnapshotFailed:
                var failed = SnapshotFailed.Parser.ParseFrom(content.Span);
                DeliveryFor(from, new GroupId(failed.Group), ref deliveries).Add(new GroupId(failed.Group), failed);
                break;
            case FrameItem.ManifestRequest:
                var inquiry = ManifestRequest.Parser.ParseFrom(content.Span);
                DeliveryFor(from, new GroupId(inquiry.Group), ref deliveries).Add(new GroupId(inquiry.Group), inquiry);
                break;
            case FrameItem.Manifest:
                var manifest = Manifest.Parser.ParseFrom(content.Span);
                DeliveryFor(from, new GroupId(manifest.Group), ref deliveries).Add(new GroupId(manifest.Group), manifest);
                break;
            case FrameItem.Command:
                receiver.OnCommand(from, Command.Parser.ParseFrom(content.Span));
                break;
            case FrameItem.CommandResult:
                receiver.OnCommandResult(CommandResult.Parser.ParseFrom(content.Span));
                break;
            default:
                receiver.OnOther(from, kind, content);
                break;
        }
    }

    /// <summary>The delivery for the worker of a group, which is added to the frame's list if there is none yet.</summary>
    private PeerDelivery DeliveryFor(SiloNumber from, GroupId group, ref PeerDelivery? deliveries)
    {
        var worker = workerOf(group);
        for (var known = deliveries; known is not null; known = known.Next)
        {
            if (known.Worker == worker)
            {
                return known;
            }
        }

        return deliveries = new PeerDelivery(from, chunks) { Worker = worker, Next = deliveries };
    }
}

/// <summary>Receiver of frames from other silos that concern the silo rather than a group. Any thread.</summary>
internal interface IFrameReceiver
{
    /// <summary>A silo is heard for the first time, or has restarted since it was last heard.</summary>
    void OnSiloStarted(SiloNumber silo, HeardStart heard);

    /// <summary>A silo knows a start of this one that its data directory does not remember.</summary>
    void OnOutdated();

    void OnHeartbeat(SiloNumber from, Heartbeat heartbeat);

    /// <summary>A peer reports the state of its cluster formation; it need not belong to this cluster.</summary>
    void OnFormation(string peer, FrameHeader header, Peers.Wire.Formation word);

    /// <summary>A peer claims to belong to this cluster under a number that is not listed here: it is a former member, or has joined since.</summary>
    void OnUnlisted(string peer, FrameHeader header);

    void OnCommand(SiloNumber from, Command command);

    void OnCommandResult(CommandResult result);

    /// <summary>Handles an item that is not about replicas. A newer version may send more kinds; unknown kinds may be ignored.</summary>
    void OnOther(SiloNumber from, FrameItem kind, ReadOnlyMemory<byte> content);
}
