using Bayou.Gateway.Channels;
using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Stan;

/// <summary>
/// State of NATS Streaming for one NATS connection: sessions, acks on their way, and requests that wait for each other. A connection that many clients share
/// has one more of these for each of them.
/// </summary>
internal sealed class StanConnection : IProtocolState
{
    /// <summary>Requests that may wait for each other on one connection; stock clients send one at a time.</summary>
    private const int MaxWaitingRequests = 4 * 1024;

    /// <summary>Publishes that may wait for their sender to be found; more than stock clients leave unacknowledged.</summary>
    private const int MaxDeferred = 32 * 1024;

    /// <summary>
    /// Clients remembered behind a connection that they share; beyond that, those that have nothing under way are forgotten, or new ones share one state.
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

    /// <summary>Publishes that came in the present read of the connection.</summary>
    public int PublishCount { get; set; }

    /// <summary>Their size in bytes.</summary>
    public long PublishBytes { get; set; }

    /// <summary>Collectors that got something in the present read of the connection.</summary>
    public List<AckCollector> TouchedAcks { get; } = [];

    /// <summary>Whether publishes are queued until their sender's session has been looked up. Later publishes queue behind them.</summary>
    public bool IsDeferring { get; private set; }

    private bool IsIdle => !IsDeferring && Volatile.Read(ref _waitingRequests) == 0 && Publishes.IsIdle;

    /// <summary>The state of a connection, made when it first speaks STAN. On its read loop only.</summary>
    public static StanConnection Of(Connection connection)
    {
        var publishes = StreamingConnection.Of(connection);
        return publishes.Protocol as StanConnection ?? new StanConnection(publishes, isShared: connection is not ClientConnection);
    }

    /// <summary>
    /// The part that is about one client. Clients that share a connection, a route or the uplink, keep to the order of what each of them sends, and do not wait
    /// for each other. On the read loop only.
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

    /// <summary>Keeps a publish until its sender is known. <paramref name="mustResolve"/>: the caller has to find out.</summary>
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

    /// <summary>The next publish that waits; ends the deferring if there is none.</summary>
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

    /// <summary>The collector of acks on a subject, if the last ack came on the same. On the connection's read loop only.</summary>
    public AckCollector? LastAcksOn(ReadOnlySpan<byte> subject) => _lastAcks is { } last && subject.SequenceEqual(last.Subject) ? last : null;

    /// <summary>The last ack was for this collector, and came on this subject. On the connection's read loop only.</summary>
    public void RememberAcks(AckCollector acks, ReadOnlySpan<byte> subject)
    {
        _lastAcks = acks;
        if (acks.Subject.Length == 0)
        {
            acks.Subject = subject.ToArray();
        }
    }

    /// <summary>A collector has acks to deliver, or has none left. Any thread.</summary>
    public void OnAcksChanged(AckCollector acks)
    {
        lock (_gate)
        {
            // Asked in here: when both happen at the same time, the last one to come in sees what is true.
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

    /// <summary>Its client has closed a session, with which its subscriptions end.</summary>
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
    /// The session that was opened over this connection last under that id, if any. Where clients share it, that says nothing about who sent a request.
    /// </summary>
    public SessionEpoch? SessionOf(ClientId client)
    {
        lock (_gate)
        {
            return _shared is null && _clients is null && _sessions.TryGetValue(client, out var epoch) ? epoch : null;
        }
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
/// <param name="ReplyTo">Where its pub ack goes.</param>
/// <param name="RestrictedUser">The user that sent it, if it may use only its own sessions; else null.</param>
internal readonly record struct DeferredPublish(byte[] Payload, byte[] ReplyTo, string? RestrictedUser = null);
