using Bayou.Links;
using Bayou.Raft;
using Bayou.Records;
using Google.Protobuf;

namespace Bayou.Replication.Peers;

/// <summary>
/// Messages of one worker to other silos in one round: a frame per silo and lane, so that the messages of many groups travel together. Used by its worker only.
/// </summary>
internal sealed class OutgoingFrames(PeerDirectory peers, PeerLiveness liveness, IPeerNetwork network)
{
    /// <summary>A frame is sent before it grows beyond this; a single larger message goes alone.</summary>
    private const int TargetFrameBytes = 256 * 1024;

    /// <summary>The same for pieces of a copy, which their receiver should not have to put on the heap of large objects.</summary>
    private const int TargetBulkBytes = 80 * 1024;

    private const int LaneCount = 3;

    private readonly SortedList<SiloNumber, FrameBuilder[]> _frames = [];

    public void Add(GroupId group, in RaftMessage message)
    {
        var target = new ReplicaId(message.To).Silo;
        var lane = LaneOf(message.Kind);
        var frame = FrameFor(target, lane, RaftMessageCodec.Measure(message));
        frame.Add(group, message);
    }

    public void Add(SiloNumber target, PeerLane lane, FrameItem kind, IMessage content) =>
        FrameFor(target, lane, content.CalculateSize()).Add(kind, content);

    public void Flush()
    {
        for (var i = 0; i < _frames.Count; i++)
        {
            var (target, lanes) = (_frames.GetKeyAtIndex(i), _frames.GetValueAtIndex(i));
            for (var lane = 0; lane < LaneCount; lane++)
            {
                Flush(target, (PeerLane)lane, lanes[lane]);
            }
        }
    }

    private static PeerLane LaneOf(MessageKind kind) => kind switch
    {
        // Quiesce shares the append lane, so that it cannot overtake the entries before it.
        MessageKind.Append or MessageKind.AppendResponse or MessageKind.Quiesce => PeerLane.Append,
        MessageKind.Snapshot => PeerLane.Bulk,
        _ => PeerLane.Control,
    };

    private FrameBuilder FrameFor(SiloNumber target, PeerLane lane, int bytes)
    {
        if (!_frames.TryGetValue(target, out var lanes))
        {
            ForgetGone();
            _frames[target] = lanes = [new FrameBuilder(), new FrameBuilder(), new FrameBuilder()];
        }

        var frame = lanes[(int)lane];
        if (frame.Length + bytes > (lane == PeerLane.Bulk ? TargetBulkBytes : TargetFrameBytes))
        {
            Flush(target, lane, frame);
        }

        return frame;
    }

    /// <summary>Each replaced server has a new number, and the buffers of the former one may have grown to megabytes.</summary>
    private void ForgetGone()
    {
        for (var i = _frames.Count - 1; i >= 0; i--)
        {
            if (peers.Current.IsGone(_frames.GetKeyAtIndex(i)))
            {
                _frames.RemoveAt(i);
            }
        }
    }

    private void Flush(SiloNumber target, PeerLane lane, FrameBuilder frame)
    {
        if (frame.IsEmpty)
        {
            return;
        }

        // A silo that is not in the directory (any more) gets nothing: consensus tolerates lost messages.
        if (peers.Current.NameOf(target) is { } name)
        {
            network.Send(name, lane, frame.Complete(peers.Current.HeaderTo(target, liveness.StartsFor(target))));
        }

        frame.Clear();
    }
}
