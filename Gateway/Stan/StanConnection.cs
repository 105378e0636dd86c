using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Stan;

/// <summary>
/// State of NATS Streaming for one NATS connection: sessions, acks in transit, and queued requests. A connection that many clients share has an additional
/// instance for each client.
/// </summary>
internal sealed class StanConnection : IProtocolState
{
    /// <summary>Most requests that may be queued on one connection; stock clients send one at a time.</summary>
    private const int MaxWaitingRequests = 4 * 1024;

    /// <summary>Most pings under way on one connection, which may carry many sessions. Further ones queue with the requests.</summary>
    private const int MaxPings = 256;

    /// <summary>Most publishes that may wait for their sender's session to be looked up; more than stock clients leave unacknowledged.</summary>
    private const int MaxDeferred = 32 * 1024;

    /// <summary>
    /// Most clients with their own state on a shared connection. At the limit idle clients are forgotten; if none is idle, new clients share the connection's
    /// state.
    /// </summary>
    private const int MaxClients = 16 * 1024;

    /// <summary>Closed sessions that are remembered, so that a repeated close does not end the session of the next client with that id.</summary>
    private const int MaxClosedSessions = 64;

    private readonly StanConnection? _shared;
    private readonly Dictionary<byte[], StanConnection>? _clients;
    private readonly Lock _gate = new();
    private readonly HashSet<AckCollector> _openAcks = [];
    private readonly Dictionary<ClientId, SessionEpoch> _sessions = [];
    private readonly Queue<DeferredPublish> _deferred = new();
    private Queue<(ClientId Client, SessionEpoch Epoch)>? _closedSessions;
    private PublishSource? _lastPublish;
    private AckCollector? _lastAcks;
    private Task _control = Task.CompletedTask;
    private int _waitingRequests;
    private int _pings;

    /// <summary>Creates the state of a client with a connection of its own, or of a connection that many clients share.</summary>
    public StanConnection(StreamingConnection publishes, bool isShared = false)
    {
        _clients = isShared ? new(Utf8KeyComparer.Instance) : null;
        Publishes = publishes;
        publishes.Protocol = this;
    }

    /// <summary>Creates the state of a client behind a connection that it shares with others.</summary>
    private StanConnection(StanConnection shared) : this(new StreamingConnection()) => _shared = shared;

    public StreamingConnection Publishes { get; }

    /// <summary>Sender and channel of the last publish, with NATS Streaming. On the read loop only.</summary>
    public PublishSource LastPublish => _lastPublish ??= new();

    /// <summary>Number of publishes in the current read of the connection.</summary>
    public int PublishCount { get; set; }

    /// <summary>Size of these publishes in bytes.</summary>
    public long PublishBytes { get; set; }

    /// <summary>Collectors that got an ack during the current read of the connection.</summary>
    public List<AckCollector> TouchedAcks { get; } = [];

    /// <summary>Whether publishes are queued until their sender's session has been looked up. Later publishes queue behind them.</summary>
    public bool IsDeferring { get; private set; }

    private bool IsIdle => !IsDeferring && Volatile.Read(ref _waitingRequests) == 0 && Volatile.Read(ref _pings) == 0 && Publishes.IsIdle;

    /// <summary>The state of a connection, made when it first speaks STAN. On its read loop only.</summary>
    public static StanConnection Of(IPublisher publisher)
    {
        var publishes = StreamingConnection.Of(publisher);
        return publishes.Protocol as StanConnection ?? new StanConnection(publishes, isShared: publisher.Kind != ConnectionKind.Client);
    }

    /// <summary>
    /// The state of one client on this connection. Clients that share a connection (a route or the uplink) each keep their own order, and do not wait for each
    /// other. On the read loop only.
    /// </summary>
    public StanConnection Of(ReadOnlySpan<byte> client)
    {
        if (_clients is null)
        {
            return this;
        }

        var known = _clients.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (known.TryGetValue(client, out var state))
        {
            return state;
        }

        if (_clients.Count >= MaxClients)
        {
            foreach (var (id, _) in _clients.Where(static pair => pair.Value.IsIdle).ToList())
            {
                _clients.Remove(id);
            }

            if (_clients.Count >= MaxClients)
            {
                return this;
            }
        }

        return known[client] = new StanConnection(this);
    }

    /// <inheritdoc/>
    public Task WhenAnsweredAsync()
    {
        lock (_gate)
        {
            return Task.WhenAll(_control, WhenAcksDeliveredAsync());
        }
    }

    /// <summary>Queues a publish until its sender is known. If <paramref name="mustResolve"/> is set, the caller has to start the lookup.</summary>
    /// <returns>False if too many wait already.</returns>
    public bool TryDefer(DeferredPublish publish, out bool mustResolve)
    {
        lock (_gate)
        {
            mustResolve = !IsDeferring;
            if (_deferred.Count >= MaxDeferred)
            {
                return false;
            }

            _deferred.Enqueue(publish);
            IsDeferring = true;
            return true;
        }
    }

    /// <summary>Takes the next deferred publish; ends the deferring if there is none.</summary>
    public bool TryTakeDeferred(out DeferredPublish publish)
    {
        lock (_gate)
        {
            if (_deferred.TryDequeue(out publish))
            {
                return true;
            }

            IsDeferring = false;
            return false;
        }
    }

    /// <summary>Runs requests of one connection one after the other; false if too many wait already.</summary>
    public bool TryEnqueueControl(Func<Task> request)
    {
        lock (_gate)
        {
            if (Volatile.Read(ref _waitingRequests) >= MaxWaitingRequests)
            {
                return false;
            }

            Interlocked.Increment(ref _waitingRequests);
            _control = RunAfterAsync(_control, request);
            return true;
        }
    }

    /// <summary>
    /// Runs a ping beside the requests and the other pings, since those may wait for longer than a client waits for its pings; false if too many wait already.
    /// </summary>
    public bool TryRunPing(Func<Task> ping)
    {
        if (Interlocked.Increment(ref _pings) > MaxPings)
        {
            Interlocked.Decrement(ref _pings);
            return TryEnqueueControl(ping);
        }

        _ = RunPingAsync(ping);
        return true;
    }

    /// <summary>The collector of the last ack, if that ack came on this subject; otherwise null. On the connection's read loop only.</summary>
    public AckCollector? LastAcksOn(ReadOnlySpan<byte> subject) => _lastAcks is { } last && subject.SequenceEqual(last.Subject) ? last : null;

    /// <summary>Remembers the collector and subject of the last ack. On the connection's read loop only.</summary>
    public void RememberAcks(AckCollector acks, ReadOnlySpan<byte> subject)
    {
        _lastAcks = acks;
        if (acks.Subject.Length == 0)
        {
            acks.Subject = subject.ToArray();
        }
    }

    /// <summary>Notes that a collector now has acks to deliver, or has none left. Any thread.</summary>
    public void OnAcksChanged(AckCollector acks)
    {
        lock (_gate)
        {
            // IsDelivered is read under the lock, so that of two concurrent calls the later one sees the final state.
            _ = acks.IsDelivered ? _openAcks.Remove(acks) : _openAcks.Add(acks);
        }
    }

    /// <summary>Completes once every ack taken over this connection so far has reached its subscription.</summary>
    public Task WhenAcksDeliveredAsync()
    {
        if (_shared is not null)
        {
            return _shared.WhenAcksDeliveredAsync();
        }

        AckCollector[] open;
        lock (_gate)
        {
            open = [.. _openAcks];
        }

        return Task.WhenAll(open.Select(static acks => acks.WhenDeliveredAsync()));
    }

    public void OnSessionOpened(ClientId client, SessionEpoch epoch)
    {
        lock (_gate)
        {
            _sessions[client] = epoch;
        }
    }

    /// <summary>Notes that a client has closed its session, which also ends its subscriptions.</summary>
    public void OnSessionClosed(ClientId client)
    {
        Publishes.OnUnsubscribed(client);
        lock (_gate)
        {
            if (_sessions.TryGetValue(client, out var epoch))
            {
                (_closedSessions ??= new()).Enqueue((client, epoch));
            }

            if (_closedSessions?.Count > MaxClosedSessions && _closedSessions.Dequeue() is var oldest
                && _sessions.GetValueOrDefault(oldest.Client) == oldest.Epoch)
            {
                _sessions.Remove(oldest.Client);
            }
        }
    }

    /// <summary>
    /// The last session opened over this connection under a client id, if any. Null on a shared connection, where that would not identify the sender of a
    /// request.
    /// </summary>
    public SessionEpoch? SessionOf(ClientId client)
    {
        lock (_gate)
        {
            return _shared is null && _clients is null && _sessions.TryGetValue(client, out var epoch) ? epoch : null;
        }
    }

    private async Task RunPingAsync(Func<Task> ping)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await ping();
        Interlocked.Decrement(ref _pings);
    }

    private async Task RunAfterAsync(Task previous, Func<Task> request)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await request();
        Interlocked.Decrement(ref _waitingRequests);
    }
}

/// <summary>A publish that waits until its sender is known: copies of its payload and its reply subject.</summary>
/// <param name="Payload">The message.</param>
/// <param name="ReplyTo">The subject for its pub ack.</param>
/// <param name="RestrictedUser">The user that sent it, if it may use only its own sessions; else null.</param>
/// <param name="Sender">Its <see cref="PubMsg.Sender"/>.</param>
/// <param name="Arrived">The timestamp at which it was read.</param>
internal readonly record struct DeferredPublish(byte[] Payload, byte[] ReplyTo, string? RestrictedUser = null, byte[]? Sender = null, long? Arrived = null);
