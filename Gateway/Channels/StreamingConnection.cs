using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Channels;

/// <summary>
/// State of the streaming side for one NATS connection: requests under way, so that a close waits for what was sent before it, and sessions. A connection that
/// many clients share has one more of these for each of them.
/// </summary>
internal sealed class StreamingConnection : IOpenRequests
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

    /// <summary>A client that has sent nothing for so long, and has no answer, waits for it.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(20);

    private readonly StreamingConnection? _shared;
    private readonly ConnectionReader? _reader;
    private readonly Dictionary<byte[], StreamingConnection>? _clients;
    private readonly Lock _gate = new();
    private readonly HashSet<AckCollector> _openAcks = [];
    private readonly Dictionary<ClientId, SessionEpoch> _sessions = [];
    private readonly Queue<DeferredPublish> _deferred = new();
    private readonly List<(long Target, TaskCompletionSource Reached)> _waiting = [];
    private Queue<(ClientId Client, SessionEpoch Epoch)>? _closedSessions;
    private ChannelSubscriptions? _subscriptions;
    private PublishSource? _lastPublish;
    private AckCollector? _lastAcks;
    private Task _control = Task.CompletedTask;
    private int _waitingRequests;
    private long _issued;
    private long _completed;

    /// <summary>Requests that are answered in no order, and acks on their way.</summary>
    private int _requestCount;
    private TaskCompletionSource? _requestsEnded;

    /// <summary>Called on each publish and request while WhenWaitingAsync watches for the client to fall silent; otherwise null.</summary>
    private Action? _issuing;

    /// <summary>
    /// Creates the state of a client with a connection of its own, which <paramref name="reader"/> can hold back, or of a connection that many clients share.
    /// </summary>
    public StreamingConnection(bool isShared = false, ConnectionReader? reader = null)
    {
        _clients = isShared ? new(Utf8KeyComparer.Instance) : null;
        _reader = reader;
        OpenPublishes = reader is null ? null : new OpenPublishes();
    }

    /// <summary>Creates the state of a client behind a connection that it shares with others.</summary>
    private StreamingConnection(StreamingConnection shared) => _shared = shared;

    /// <summary>Publishes that are not stored yet; null where the connection cannot be held back for them, as others use it as well.</summary>
    public OpenPublishes? OpenPublishes { get; }

    /// <inheritdoc cref="ConnectionReader.Departure"/>
    public Task? Departure => _reader?.Departure;

    /// <summary>Publishers that got something in the present read of the connection.</summary>
    public List<ChannelPublisher> TouchedChannels { get; } = [];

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

    /// <summary>The state of a connection, made when it first speaks STAN. On its read loop only.</summary>
    public static StreamingConnection Of(Connection connection)
    {
        if (connection.StreamingState is StreamingConnection state)
        {
            return state;
        }

        var client = connection as ClientConnection;
        state = new StreamingConnection(isShared: client is null, client?.Session?.Reader);
        connection.StreamingState = state;

        // Those who sent to it lately remember the connection for a while, and would keep all of this.
        connection.RegisterClosed(static closed => closed.StreamingState = null);
        return state;
    }

    /// <summary>
    /// The part that is about one client. Clients that share a connection, a route or the uplink, keep to the order of what each of them sends, and do not wait
    /// for each other. On the read loop only.
    /// </summary>
    public StreamingConnection Of(ReadOnlySpan<byte> client)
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

        return known[client] = new StreamingConnection(this);
    }

    /// <summary>A publish has come. On the connection's read loop only.</summary>
    public void OnPublishIssued(int cost)
    {
        Interlocked.Increment(ref _issued);
        OpenPublishes?.Add(cost);
        Volatile.Read(ref _issuing)?.Invoke();
    }

    /// <summary>A request has come that is answered whatever comes before or after it, or an ack. Any thread.</summary>
    public void OnRequestIssued()
    {
        Interlocked.Increment(ref _requestCount);
        Volatile.Read(ref _issuing)?.Invoke();
    }

    /// <summary>Such a request was answered, or given up. Any thread.</summary>
    public void OnRequestEnded()
    {
        if (Interlocked.Decrement(ref _requestCount) == 0)
        {
            Interlocked.Exchange(ref _requestsEnded, null)?.TrySetResult();
        }
    }

    /// <summary>A publish was refused before it was on its way.</summary>
    public void OnPublishRefused(int cost)
    {
        OpenPublishes?.Remove(cost, areRefused: true);
        OnPublishesCompleted(1);
    }

    /// <summary>Has what came in the present read go on its way, and holds the client back if it is too fast for the store. On the read loop only.</summary>
    public void SendTouched(PublishBacklog backlog)
    {
        foreach (var channel in TouchedChannels)
        {
            channel.Send();
        }

        // Only then is asked who makes no progress: what is refused from there on ends the wait.
        if (OpenPublishes is { } open && open.CompleteRead(backlog.ShareBytes, out var caughtUp)
            && (IsDeferring || TouchedChannels.Exists(static channel => !channel.IsStuck)))
        {
            _reader!.Hold(caughtUp, PublishBacklog.Patience);
        }

        TouchedChannels.Clear();
    }

    public void OnPublishesCompleted(int count)
    {
        var completed = Interlocked.Add(ref _completed, count);
        lock (_gate)
        {
            for (var i = _waiting.Count - 1; i >= 0; i--)
            {
                if (_waiting[i].Target <= completed)
                {
                    _waiting[i].Reached.SetResult();
                    _waiting.RemoveAt(i);
                }
            }
        }
    }

    /// <summary>Completes once everything published so far is answered.</summary>
    public Task WhenPublishesCompletedAsync()
    {
        lock (_gate)
        {
            var target = Interlocked.Read(ref _issued);
            if (Interlocked.Read(ref _completed) >= target)
            {
                return Task.CompletedTask;
            }

            var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Add((target, reached));
            return reached.Task;
        }
    }

    /// <inheritdoc/>
    public Task WhenAnsweredAsync()
    {
        lock (_gate)
        {
            return Task.WhenAll(_control, WhenPublishesCompletedAsync(), WhenAcksDeliveredAsync(), WhenRequestsEndedAsync());
        }
    }

    /// <inheritdoc/>
    public async Task WhenWaitingAsync(TimeSpan patience, TimeProvider time)
    {
        var isWaiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var silence = time.CreateTimer(_ => OnSilence(), state: null, Silence, Timeout.InfiniteTimeSpan);
        await using var end = time.CreateTimer(_ => isWaiting.TrySetResult(), state: null, patience, Timeout.InfiniteTimeSpan);
        Volatile.Write(ref _issuing, () => silence.Change(Silence, Timeout.InfiniteTimeSpan));
        await isWaiting.Task;
        Volatile.Write(ref _issuing, null);

        void OnSilence()
        {
            var issued = Interlocked.Read(ref _issued);
            if (issued == 0 || issued > Interlocked.Read(ref _completed) || Volatile.Read(ref _requestCount) > 0)
            {
                isWaiting.TrySetResult();
            }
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
        Volatile.Read(ref _subscriptions)?.Remove(client);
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

    /// <inheritdoc cref="ChannelSubscriptions.To"/>
    public SubscriptionId[] SubscriptionsTo(ChannelName channel) => Volatile.Read(ref _subscriptions)?.To(channel) ?? [];

    public void OnSubscribed(ChannelName channel, SubscriptionId subscription, ClientId client) =>
        LazyInitializer.EnsureInitialized(ref _subscriptions).Add(channel, subscription, client);

    /// <inheritdoc cref="ChannelSubscriptions.Remove(ChannelName, SubscriptionId?)"/>
    public void OnUnsubscribed(ChannelName channel, SubscriptionId? subscription) => Volatile.Read(ref _subscriptions)?.Remove(channel, subscription);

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

    private bool IsIdle => !IsDeferring && Volatile.Read(ref _waitingRequests) == 0 && Interlocked.Read(ref _completed) >= Interlocked.Read(ref _issued);

    private Task WhenRequestsEndedAsync()
    {
        var added = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var ended = Interlocked.CompareExchange(ref _requestsEnded, added, null) ?? added;
        if (Volatile.Read(ref _requestCount) == 0)
        {
            ended.TrySetResult();
        }

        return ended.Task;
    }

    private async Task RunAfterAsync(Task previous, Func<Task> request)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await request();
        Interlocked.Decrement(ref _waitingRequests);
    }
}
