using System.Runtime.InteropServices;
using Bayou.Links;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Storage;
using Xunit;

namespace Bayou.Unit.Replication;

/// <summary>The buffers that a worker keeps for other silos.</summary>
public sealed class OutgoingFramesTests : IPeerNetwork
{
    private readonly List<WeakReference> _buffers = [];

    [Fact]
    public void BufferOfASiloThatWasReplaced_IsNotKept()
    {
        var peers = new PeerDirectory(new PeerDirectory.ClusterSnapshot("a", Guid.Empty, new SiloStart(1, 0)));
        var frames = new OutgoingFrames(peers, new PeerLiveness(TimeSpan.FromMilliseconds(500)), this);
        foreach (var silo in (SiloNumber[])[new(2), new(3), new(4)])
        {
            peers.Replace(peers.Current.With([KeyValuePair.Create(silo, new PeerIdentity("b", Guid.NewGuid()))], silo));
            frames.Add(silo, PeerLane.Control, FrameItem.Heartbeat, new Heartbeat());
            frames.Flush();
        }

        GC.Collect();

        Assert.Equal([false, false, true], _buffers.Select(static buffer => buffer.IsAlive));
        GC.KeepAlive(frames);
    }

    void IPeerNetwork.Send(string peer, PeerLane lane, ReadOnlyMemory<byte> frame) =>
        _buffers.Add(new WeakReference(MemoryMarshal.TryGetArray(frame, out var bytes) ? bytes.Array : null));
}
