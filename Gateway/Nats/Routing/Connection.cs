using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Routing;

/// <summary>One TCP connection, as the rest of the server sees it: a client (<see cref="SubscriberConnection"/>), or a <see cref="Peer"/>.</summary>
/// <remarks>
/// A connection ends in one of two ways. <see cref="Close"/> is for peers that cannot or must not get another byte: pending bytes are dropped and the
/// socket is aborted. <see cref="CloseAfterFlush"/> is graceful: the reason is recorded, the read loop stops, and the loop's owner writes the pending
/// bytes before it closes. Only the first reason is kept.
/// </remarks>
public abstract class Connection : IPublisher
{
    private const int StillOpen = -1;

    private static readonly SenderHeader Guest = new("client", AccountNames.Global);
    private static readonly SenderHeader OfRoute = new("route");
    private static readonly SenderHeader OfUplink = new("uplink");
    private static readonly SenderHeader OfCluster = new("gateway");

    private readonly Lock _gate = new();
    private readonly IConnectionTransport _transport;
    private List<Action<IPublisher>>? _closedCallbacks = [];
    private int _closedReason = StillOpen;
    private TaskCompletionSource? _closing;

    private protected Connection(
        ConnectionKind kind, ConnectionId id, IConnectionTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
    {
        Kind = kind;
        Id = id;
        _transport = transport;
        Outbound = outbound;
        Statistics = statistics;
        Sender = kind switch { ConnectionKind.Client => Guest, ConnectionKind.Uplink => OfUplink, ConnectionKind.SuperCluster => OfCluster, _ => OfRoute };
        Dispatcher = router.CreateDispatcher(isOfClient: kind is ConnectionKind.Client or ConnectionKind.Leaf);
    }

    /// <summary>The connection's id, unique in this process.</summary>
    public ConnectionId Id { get; }

    /// <inheritdoc/>
    public ConnectionKind Kind { get; }

    /// <inheritdoc/>
    public virtual string? User => null;

    /// <summary>The sender of the message that is being dispatched, if another server has named it. On the read loop only.</summary>
    public PassedUser? PassedUser { get; internal set; }

    /// <inheritdoc/>
    public SenderHeader Sender { get; private protected set; }

    /// <inheritdoc/>
    public virtual ClientDetails? Details => null;

    /// <inheritdoc/>
    public virtual IPublishRights? Rights => null;

    /// <summary>The permissions of a client or leaf as they were given; null for none. Unlike <see cref="Rights"/>, any thread may read them.</summary>
    public virtual UserPermissions? Granted => null;

    /// <inheritdoc/>
    public virtual IReadControl? ReadControl => null;

    /// <inheritdoc/>
    public object? StreamingState { get; set; }

    /// <summary>Bytes that wait to be written to the peer.</summary>
    public long PendingBytes => Outbound.PendingBytes;

    /// <summary>The write deadline does not hold while fewer bytes wait, since the server itself queues that many ahead of the reader.</summary>
    internal long PacedBytes { get; set; }

    /// <summary>Whether the connection has ended or is about to.</summary>
    public bool IsClosed => Volatile.Read(ref _closedReason) != StillOpen;

    /// <summary>Why the connection ended; null while it is open.</summary>
    public ClosedReason? ClosedReason => Volatile.Read(ref _closedReason) is var reason && reason == StillOpen ? null : (ClosedReason)reason;

    /// <summary>Completes when there is a <see cref="ClosedReason"/>.</summary>
    internal Task Closing
    {
        get
        {
            var closing = LazyInitializer.EnsureInitialized(ref _closing, static () => new(TaskCreationOptions.RunContinuationsAsynchronously));
            if (IsClosed)
            {
                closing.TrySetResult();
            }

            return closing.Task;
        }
    }

    /// <summary>The peer's address.</summary>
    public IPEndPoint? RemoteEndPoint => _transport.RemoteEndPoint;

    /// <summary>When a message last went either way, or a subscription last changed. Pings do not count.</summary>
    internal Moment LastActivity => Statistics.Start.At(Outbound.LastDelivery > Statistics.LastUse ? Outbound.LastDelivery : Statistics.LastUse);

    /// <summary>The name that the other side has given itself; null for none.</summary>
    internal virtual string? RemoteName => null;

    /// <summary>Whether the other side's login was refused, and the log has the reason.</summary>
    internal virtual bool IsLoginRefused => false;

    /// <summary>Whether the other side understands the lines of NATS.</summary>
    private protected virtual bool SpeaksNats => true;

    /// <summary>Null unless the connection's user has limits that its connections share.</summary>
    internal UserSeat? Seat { get; set; }

    /// <summary>Logs what goes in and out; null if tracing is off for this connection.</summary>
    internal ProtocolTrace? Trace { get; set; }

    internal OutboundQueue Outbound { get; }

    internal MessageDispatcher Dispatcher { get; }

    internal ConnectionStatistics Statistics { get; }

    /// <summary>Completes when fewer than <paramref name="belowBytes"/> bytes are pending, or the connection is closed.</summary>
    public ValueTask WaitUntilDrainedAsync(long belowBytes, CancellationToken cancellationToken) =>
        PendingBytes < belowBytes ? ValueTask.CompletedTask : new ValueTask(Outbound.WaitUntilDrainedAsync(belowBytes, cancellationToken));

    /// <inheritdoc/>
    public void RegisterClosed(Action<IPublisher> callback)
    {
        lock (_gate)
        {
            if (_closedCallbacks is not null)
            {
                _closedCallbacks.Add(callback);
                return;
            }
        }

        callback(this);
    }

    /// <summary>Ends the connection at once, without another byte. Any thread.</summary>
    public void Close(ClosedReason reason)
    {
        NoteReason(reason);
        Outbound.Close();
        _transport.Abort();
    }

    /// <summary>Ends the connection after the pending bytes have been written. Any thread.</summary>
    internal void CloseAfterFlush(ClosedReason reason)
    {
        if (NoteReason(reason))
        {
            _transport.CancelRead();
        }
    }

    /// <inheritdoc/>
    public virtual Task SettleAsync() => Task.CompletedTask;

    /// <inheritdoc/>
    public virtual void RefusePublish(ReadOnlySpan<byte> subject)
    {
        // The protocols between servers have no such notice.
    }

    /// <summary>Counts published messages against the rate limits, and returns how long reading must pause.</summary>
    internal virtual TimeSpan Pace(long messages, long bytes) => TimeSpan.Zero;

    /// <summary>Sends a PING to the peer. Any thread.</summary>
    internal virtual void Ping() => Send(ServerWriter.Ping);

    /// <summary>Sends a control line at once. Any thread.</summary>
    internal void Send(ReadOnlySpan<byte> line)
    {
        Trace?.OnSent(line);
        if (Outbound.Append(line) == AppendResult.FlushOwed)
        {
            Outbound.Flush();
        }
    }

    /// <summary>Sends the error's line, and closes the connection if the error is fatal.</summary>
    internal void Fail(ProtocolError error)
    {
        var line = ProtocolErrors.Line(error);
        if (!line.IsEmpty && SpeaksNats)
        {
            Send(line);
        }

        if (ProtocolErrors.Closes(error) is { } reason)
        {
            CloseAfterFlush(reason);
        }
    }

    /// <summary>Records why the connection ends, unless a reason is already recorded.</summary>
    internal bool NoteReason(ClosedReason reason)
    {
        var isFirst = Interlocked.CompareExchange(ref _closedReason, (int)reason, StillOpen) == StillOpen;
        Volatile.Read(ref _closing)?.TrySetResult();
        return isFirst;
    }

    /// <summary>Writes what publishers could not write at once, until the connection ends.</summary>
    internal async Task RunWriterAsync()
    {
        try
        {
            await Outbound.RunAsync();
        }
        catch (Exception e) when (e is IOException or SocketException && _transport.Arrived is { } arrived)
        {
            // The read loop handles what the client has sent before it left, and then finds the end of the input.
            arrived.NoteFailure(Protocol.ClosedReason.WriteError);
            Outbound.Close();
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            Close(Protocol.ClosedReason.WriteError);
        }
    }

    /// <summary>
    /// Ends the connection in the order that other code relies on: first stops deliveries, then writes the last bytes within the time budget. Called
    /// once by the owner of the read loop, after the last read.
    /// </summary>
    internal async Task EndAsync(Task writing, TimeSpan budget, TimeProvider time)
    {
        OnEnded();
        await EndOutputAsync(ClosedReason ?? Protocol.ClosedReason.ClientClosed, budget, time);
        Outbound.Dispose();
        await writing;
        Statistics.Stop = Moment.Now(time);
    }

    /// <summary>Writes the pending bytes, then shuts down the sending side. Input can still be read until the peer closes too.</summary>
    internal async Task EndOutputAsync(ClosedReason reason, TimeSpan budget, TimeProvider time)
    {
        using var timeout = new CancellationTokenSource(TimerRange.Fit(budget), time);
        if (!await Outbound.FinishAsync(timeout.Token))
        {
            return;
        }

        try
        {
            // TLS has last bytes of its own, for which a peer that reads nothing leaves no room.
            await using var aborting = timeout.Token.UnsafeRegister(static transport => ((IConnectionTransport)transport!).Abort(), _transport);
            await _transport.EndOutputAsync(reason);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // The peer has already disconnected.
        }
    }

    /// <summary>Ends deliveries, and runs the callbacks that were registered for the end of the connection.</summary>
    internal void OnEnded()
    {
        EndInterest();
        List<Action<IPublisher>>? callbacks;
        lock (_gate)
        {
            (callbacks, _closedCallbacks) = (_closedCallbacks, null);
        }

        foreach (var callback in callbacks ?? [])
        {
            callback(this);
        }
    }

    /// <summary>Removes all subscriptions of this connection.</summary>
    private protected abstract void EndInterest();
}

/// <summary>The number of one TCP connection, counted from 1 in this process; <c>cid</c> in monitoring.</summary>
public readonly record struct ConnectionId(ulong Value)
{
    /// <inheritdoc/>
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>Counters of a connection for <c>/connz</c>. Written by its read loop once per read; read by anyone.</summary>
internal sealed class ConnectionStatistics(Moment start)
{
    public Moment Start { get; } = start;

    /// <summary>When the peer last sent anything, by the monotonic clock.</summary>
    public TimeSpan LastHeard { get; set; } = start.Monotonic;

    /// <summary>When the peer last sent a message or changed a subscription, by the monotonic clock.</summary>
    public TimeSpan LastUse { get; set; } = start.Monotonic;

    /// <summary>Until when the server has last held back the peer's input, by the monotonic clock; null if it never has.</summary>
    public TimeSpan? HeldUntil { get; set; }

    /// <summary>The time that its messages have waited for the limits of its user.</summary>
    public TimeSpan SlowedFor { get; set; }

    public Moment? Stop { get; set; }

    public TimeSpan RoundTripTime { get; set; }

    public long InMessageCount { get; set; }

    public long InBytes { get; set; }
}
