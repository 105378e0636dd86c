using System.Net;
using System.Net.Sockets;
using Bayou.Records.Network;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>One end of a connection, which closes and fails as a socket of .NET does on Linux.</summary>
internal sealed class VirtualSocket : ISocket
{
    private readonly Wire _wire;
    private VirtualSocket _peer = null!;
    private SocketError _error;
    private bool _isClosed;
    private bool _hasEndedOutput;
    private bool _isProbing;

    private VirtualSocket(Wire wire, VirtualNetwork owner, IPEndPoint local)
    {
        (_wire, Owner, LocalEndPoint) = (wire, owner, local);
        (Readable, Writable) = (new Readiness(owner.Process), new Readiness(owner.Process));
        wire.Sockets.Add(this);
        owner.Sockets.Add(this);
    }

    public VirtualNetwork Owner { get; }

    public EndPoint LocalEndPoint { get; }

    public EndPoint RemoteEndPoint => _peer.LocalEndPoint;

    public int Available => _isClosed ? throw new ObjectDisposedException(nameof(Socket)) : Inbound.Arrived;

    public Flow Outbound { get; private set; } = null!;

    public SilenceLimits? Limits { get; private set; }

    public Readiness Readable { get; }

    public Readiness Writable { get; }

    /// <summary>Whether the kernel has forgotten the connection.</summary>
    public bool IsBroken => _error != SocketError.Success;

    /// <summary>Whether bytes that arrive are answered with a reset.</summary>
    public bool IsGone => _isClosed || IsBroken;

    public bool CanRead => Inbound.Arrived > 0 || Inbound.HasEnded || IsGone;

    private Flow Inbound => _peer.Outbound;

    /// <summary>Makes both ends of a connection to a port.</summary>
    public static (VirtualSocket Caller, VirtualSocket Called) Pair(Wire wire, VirtualNetwork caller, IPEndPoint from, VirtualNetwork called, IPEndPoint to)
    {
        var (one, other) = (new VirtualSocket(wire, caller, from), new VirtualSocket(wire, called, to));
        (one._peer, one.Outbound) = (other, new Flow(wire, one, other));
        (other._peer, other.Outbound) = (one, new Flow(wire, other, one));
        return (one, other);
    }

    public ValueTask<int> PeekAsync(Memory<byte> buffer, CancellationToken cancellation) => ReceiveAsync(buffer, Access.Peek, cancellation);

    public ValueTask SendAllAsync(ReadOnlyMemory<byte> bytes) => SendAsync(bytes, Access.Socket, CancellationToken.None);

    public Stream OpenStream(bool ownsSocket)
    {
        ThrowIfClosed();
        return new VirtualStream(this, ownsSocket);
    }

    public void SetNoDelay() => ThrowIfClosed();

    public void LimitSilence(SilenceLimits limits)
    {
        ThrowIfClosed();
        Limits = limits;
        BeginProbing();
    }

    public void LimitUnsent(int bytes) => Outbound.LimitUnsent(bytes);

    public void EndOutput()
    {
        ThrowIfClosed();
        SendEnd();
    }

    public void Reset() => Close(isReset: true);

    /// <summary>The runtime resets a connection whose reads or writes it has to cancel, unless its output was ended before.</summary>
    public void Dispose() => Close(isReset: !_hasEndedOutput && (Readable.IsAwaited || Writable.IsAwaited));

    /// <summary>Ends the output, and closes as the end of the process does.</summary>
    public void Shut()
    {
        SendEnd();
        Close(isReset: false);
    }

    /// <summary>Closes the socket. With unread bytes, that is a reset in any case.</summary>
    public void Close(bool isReset)
    {
        if (_isClosed)
        {
            return;
        }

        if (!IsBroken && (isReset || Inbound.Arrived > 0))
        {
            Outbound.Send(PacketKind.Reset);
            _error = SocketError.OperationAborted;
        }

        SendEnd();
        _isClosed = true;
        Owner.Sockets.Remove(this);
        Leave();
    }

    /// <summary>Makes the kernel forget the connection without a word to the peer. Bytes that have arrived can still be read.</summary>
    public void Break(SocketError error)
    {
        if (!IsBroken)
        {
            _error = error;
            Outbound.Drop();
            Leave();
            _peer.BeginProbing();
        }
    }

    public async ValueTask<int> ReceiveAsync(Memory<byte> buffer, Access access, CancellationToken cancellation)
    {
        ThrowIfClosed();
        cancellation.ThrowIfCancellationRequested();
        if (!CanRead)
        {
            using var watch = Readable.Watch(cancellation);
            do
            {
                await Readable;
                cancellation.ThrowIfCancellationRequested();
            }
            while (!CanRead);
        }

        return Receive(buffer.Span, access);
    }

    public async ValueTask SendAsync(ReadOnlyMemory<byte> bytes, Access access, CancellationToken cancellation)
    {
        ThrowIfClosed();
        cancellation.ThrowIfCancellationRequested();

        // A write does not overtake one that waits.
        bytes = Writable.IsAwaited ? bytes : bytes[Send(bytes.Span, access)..];
        using var watch = Writable.Watch(bytes.IsEmpty ? CancellationToken.None : cancellation);
        while (!bytes.IsEmpty)
        {
            await Writable;
            cancellation.ThrowIfCancellationRequested();
            bytes = bytes[Send(bytes.Span, access)..];
        }
    }

    /// <summary>Reads, once <see cref="CanRead"/> holds.</summary>
    public int Receive(Span<byte> buffer, Access access) =>
        _isClosed ? throw Failure(SocketError.OperationAborted, access, "read data from")
        : Inbound.Arrived > 0 || Inbound.HasEnded ? Inbound.Read(buffer, access == Access.Peek)
        : throw Failure(_error, access, "read data from");

    /// <summary>Writes what there is room for, and returns the number of bytes.</summary>
    public int Send(ReadOnlySpan<byte> bytes, Access access) => IsGone || _hasEndedOutput
        ? throw Failure(_isClosed ? SocketError.OperationAborted : IsBroken ? _error : SocketError.Shutdown, access, "write data to")
        : Outbound.Write(bytes);

    public void ThrowIfClosed() => ObjectDisposedException.ThrowIf(_isClosed, typeof(Socket));

    /// <summary>Called at the end of an event that has delivered packets.</summary>
    public void OnArrived(bool hasRoom)
    {
        if (hasRoom)
        {
            Writable.RaiseNow();
        }

        if (CanRead)
        {
            Readable.RaiseNow();
        }
    }

    public void OnWireChanged()
    {
        if (_wire.IsOpen)
        {
            // Both directions, since a peer that has closed is no longer told, and may still have bytes under way.
            Outbound.SendAgain();
            Inbound.SendAgain();
        }
        else
        {
            BeginProbing();
        }
    }

    private static Exception Failure(SocketError error, Access access, string verb)
    {
        var failure = new SocketException((int)error);
        return access == Access.Stream ? new IOException($"Unable to {verb} the transport connection: {failure.Message}.", failure) : failure;
    }

    private void SendEnd()
    {
        if (!_hasEndedOutput && !IsGone)
        {
            _hasEndedOutput = true;
            Outbound.Send(PacketKind.End);
        }
    }

    private void Leave()
    {
        _wire.Sockets.Remove(this);
        Readable.Raise();
        Writable.Raise();
    }

    /// <summary>Probes, for keep-alive and for room, cost events, so they are sent only when one might fail.</summary>
    private void BeginProbing()
    {
        if (IsGone || (_wire.IsOpen && !_peer.IsBroken))
        {
            return;
        }

        if (Writable.IsAwaited)
        {
            Outbound.Send(PacketKind.Bytes, length: 0);
        }

        if (Limits is not null && !_isProbing)
        {
            _isProbing = true;
            ScheduleProbe(unanswered: 0);
        }
    }

    private void ScheduleProbe(int unanswered) => _wire.Internet.Loop.Schedule(TimeSpan.FromSeconds(Limits!.KeepAliveSeconds), () => Probe(unanswered));

    private void Probe(int unanswered)
    {
        if (IsGone || (_wire.IsOpen && !_peer.IsBroken))
        {
            _isProbing = false;
        }
        else if (_wire.IsOpen)
        {
            Break(SocketError.ConnectionReset);
        }
        else if (unanswered >= Limits!.Probes || (unanswered > 0 && (unanswered + 1) * Limits.KeepAliveSeconds >= Limits.UnconfirmedSeconds))
        {
            Break(SocketError.TimedOut);
        }
        else
        {
            ScheduleProbe(unanswered + 1);
        }
    }
}

/// <summary>The way in which a socket is used. A stream wraps its failures in <see cref="IOException"/>.</summary>
internal enum Access
{
    Socket,
    Peek,
    Stream,
}
