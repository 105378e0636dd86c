using System.IO.Hashing;
using System.Net.Sockets;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Network;

internal enum PacketKind
{
    Bytes,

    /// <summary>The sender has read enough for the receiver to write again.</summary>
    Room,
    End,
    Reset,
}

/// <summary>
/// One direction of a connection. A write puts its bytes into the one buffer at once; its packet only says when the receiver may see them. Packets arrive in
/// their order, and wait while the wire is not open.
/// </summary>
internal sealed class Flow
{
    private const int WritesPerSplit = 16;

    /// <summary>Time after which Linux gives up sending again, unless the socket has limits of its own.</summary>
    private static readonly TimeSpan LongestStall = TimeSpan.FromSeconds(924);

    private readonly Wire _wire;
    private readonly VirtualSocket _from;
    private readonly VirtualSocket _to;
    private readonly Action _deliver;
    private readonly ByteQueue _unread = new();
    private readonly Queue<Packet> _packets = new();
    private int _capacity;
    private TimeSpan _lastDue;
    private bool _isStalled;
    private bool _isWriterHeld;
    private long _progress;

    public Flow(Wire wire, VirtualSocket from, VirtualSocket to)
    {
        (_wire, _from, _to, _deliver) = (wire, from, to, Deliver);

        // The buffers of both kernels together, which real ones size by the traffic: 128 KiB to 4 MiB.
        _capacity = (128 * 1024) << wire.Internet.Random.Next(6);
    }

    /// <summary>Bytes that the receiver can read.</summary>
    public int Arrived { get; private set; }

    /// <summary>Whether the sender's end of output has arrived.</summary>
    public bool HasEnded { get; private set; }

    private EventLoop Loop => _wire.Internet.Loop;

    public void LimitUnsent(int bytes) => _capacity = Math.Min(_capacity, bytes + (_capacity / 2));

    /// <summary>Sends as many bytes as there is room for, and returns their number.</summary>
    public int Write(ReadOnlySpan<byte> bytes)
    {
        var count = Math.Clamp(_capacity - _unread.Count, 0, bytes.Length);
        if (count > 0)
        {
            _unread.Add(bytes[..count]);

            // With only the length in the hash, a figure of the real process would show in it only when it gains a digit.
            Loop.Trace.Note(XxHash3.HashToUInt64(bytes[..count]));
            var random = _wire.Internet.Random;
            var rest = count > 1 && random.Next(WritesPerSplit) == 0 ? random.Next(1, count) : 0;
            Send(PacketKind.Bytes, count - rest);
            if (rest > 0)
            {
                _lastDue += TimeSpan.FromMicroseconds(random.Next(1, 100));
                Send(PacketKind.Bytes, rest);
            }
        }

        if (count < bytes.Length && !_isWriterHeld)
        {
            HoldWriter();
        }

        return count;
    }

    public int Read(Span<byte> buffer, bool isPeek)
    {
        var count = Math.Min(buffer.Length, Arrived);
        _unread.Span[..count].CopyTo(buffer);
        if (!isPeek && count > 0)
        {
            _unread.Remove(count);
            Arrived -= count;
            if (_isWriterHeld && _unread.Count <= _capacity / 2)
            {
                _isWriterHeld = false;
                _to.Outbound.Send(PacketKind.Room);
            }
        }

        return count;
    }

    public void Send(PacketKind kind, int length = 0)
    {
        var due = Loop.Now + _wire.DrawDelay();
        _lastDue = due > _lastDue ? due : _lastDue;
        _packets.Enqueue(new Packet(_lastDue, kind, length));
        Loop.Schedule(_lastDue - Loop.Now, _deliver);
    }

    /// <summary>Sends what has waited for the wire.</summary>
    public void SendAgain()
    {
        if (_isStalled)
        {
            Loop.Schedule(_wire.DrawDelay(), _deliver);
        }
    }

    /// <summary>Loses the packets under way. No bytes may be written afterwards.</summary>
    public void Drop()
    {
        _packets.Clear();
        _isStalled = false;
    }

    private void Deliver()
    {
        if (!_packets.TryPeek(out var packet) || packet.Due > Loop.Now)
        {
            return;
        }

        if (!_wire.IsOpen)
        {
            Stall();
            return;
        }

        var hasRoom = false;
        (_isStalled, _progress) = (false, _progress + 1);
        for (; _packets.TryPeek(out packet) && packet.Due <= Loop.Now; _packets.TryDequeue(out _))
        {
            Loop.Trace.Note(((ulong)packet.Kind << 32) | (uint)packet.Length);
            hasRoom |= packet.Kind == PacketKind.Room;
            Take(packet);
        }

        _to.OnArrived(hasRoom);
    }

    private void Take(Packet packet)
    {
        if (_to.IsGone)
        {
            if (packet.Kind is PacketKind.Bytes or PacketKind.End && !_from.IsGone)
            {
                _to.Outbound.Send(PacketKind.Reset);
            }
        }
        else if (packet.Kind == PacketKind.Reset)
        {
            _to.Break(SocketError.ConnectionReset);
        }
        else
        {
            Arrived += packet.Length;
            HasEnded |= packet.Kind == PacketKind.End;
        }
    }

    private void Stall()
    {
        if (_from.IsBroken)
        {
            // A kernel that has forgotten the connection sends nothing a second time, not even its reset.
            Drop();
        }
        else if (!_isStalled)
        {
            _isStalled = true;
            var progress = _progress;
            GiveUpAfter(_from.Limits is { } limits ? TimeSpan.FromSeconds(limits.UnconfirmedSeconds) : LongestStall, () => _isStalled && _progress == progress);
        }
    }

    /// <summary>Linux applies the limit for unconfirmed bytes also to a receiver that answers and makes no room.</summary>
    private void HoldWriter()
    {
        _isWriterHeld = true;
        if (_from.Limits is { } limits)
        {
            var removed = _unread.Removed;
            GiveUpAfter(TimeSpan.FromSeconds(limits.UnconfirmedSeconds), () => _isWriterHeld && _unread.Removed == removed);
        }
    }

    private void GiveUpAfter(TimeSpan time, Func<bool> isStuck) => Loop.Schedule(time, () =>
    {
        if (isStuck())
        {
            _from.Break(SocketError.TimedOut);
        }
    });

    private readonly record struct Packet(TimeSpan Due, PacketKind Kind, int Length);
}
