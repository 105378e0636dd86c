using Bayou.Gateway.Clients;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Channels;

/// <summary>
/// Tracks the unanswered publishes and requests of one NATS connection, so that a client that is faster than the store is held back, and a close waits for
/// everything that was sent before it.
/// </summary>
public sealed class StreamingConnection : IOpenRequests
{
    /// <summary>Publishes in the first fifth of a departure. A client that sends fewer would not fill a usual window before its time is up.</summary>
    private const int FastClientPublishes = 1000;

    /// <summary>A client that has sent nothing for this long and still lacks an answer is taken to be waiting for that answer.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(20);

    /// <summary>Channel publishers that got a publish during the current read of the connection.</summary>
    private readonly List<ChannelPublisher> _touched = [];

    private readonly IReadControl? _reader;
    private readonly Lock _gate = new();
    private readonly List<(long Target, TaskCompletionSource Reached)> _waiting = [];
    private OwnSubscriptions? _subscriptions;
    private volatile StreamingConnection? _captured;
    private volatile IProtocolState? _protocol;
    private long _issued;
    private long _completed;
    private long _refusalCount;

    /// <summary>Number of open requests that may be answered in any order, plus acks in transit.</summary>
    private int _requestCount;
    private TaskCompletionSource? _requestsEnded;

    /// <summary>Called on each publish and request while WhenWaitingAsync watches for the client to fall silent; otherwise null.</summary>
    private Action? _issuing;

    /// <summary>Pass a <paramref name="reader"/> for a client that has a connection of its own, and so can be held back.</summary>
    public StreamingConnection(IReadControl? reader = null)
    {
        _reader = reader;
        OpenPublishes = reader is null ? null : new OpenPublishes();
    }

    /// <summary>The protocol's sessions, acks and requests, if it keeps any; set on the read loop.</summary>
    public IProtocolState? Protocol
    {
        get => _protocol;
        set => _protocol = value;
    }

    /// <summary>Whether every publish is answered.</summary>
    public bool IsIdle => Interlocked.Read(ref _completed) >= Interlocked.Read(ref _issued);

    /// <summary>Called whenever <see cref="IsIdle"/> becomes true, on the thread that answers, which may hold <c>ChannelPublisher._answering</c>.</summary>
    public Action? Idled { get; set; }

    /// <summary>Gets the refusals of a protocol that has no inbox for each ack, before they count as answered; null for any other protocol.</summary>
    public RefusalNotes? Refusals { get; set; }

    /// <summary>Counts publishes that were not stored, before they count as answered, unless <see cref="Refusals"/> has them.</summary>
    public long RefusalCount => Interlocked.Read(ref _refusalCount);

    /// <summary>Whether this is a connection from another cluster, which is not held back for a channel that makes no progress.</summary>
    internal bool IsOtherCluster { get; private init; }

    /// <summary>Publishes that are not stored yet; null for a shared connection, which cannot be held back.</summary>
    internal OpenPublishes? OpenPublishes { get; }

    /// <inheritdoc cref="IReadControl.Departure"/>
    public Task? Departure => _reader?.Departure;

    /// <summary>
    /// Tracks the connection's messages that streams of other accounts capture through imports. They slow the client down like its own, but their refusals are
    /// not reported to it. On the read loop only.
    /// </summary>
    public StreamingConnection Captured => _captured ??= new StreamingConnection(_reader) { IsOtherCluster = IsOtherCluster };

    /// <summary>The state of a connection, created when the connection first sends something for a channel. On its read loop only.</summary>
    public static StreamingConnection Of(IPublisher publisher)
    {
        // This runs for every message. Nearly all come from NATS clients, whose sealed class needs no call through the interface.
        if ((publisher is ClientConnection client ? client.StreamingState : publisher.StreamingState) is StreamingConnection state)
        {
            return state;
        }

        state = new StreamingConnection(publisher.ReadControl) { IsOtherCluster = publisher is { Kind: ConnectionKind.SuperCluster, ReadControl: not null } };
        publisher.StreamingState = state;

        // Recent senders to the connection keep a reference to it for a while, which would keep all this state alive.
        publisher.RegisterClosed(static closed => closed.StreamingState = null);
        return state;
    }

    /// <summary>Whether a reply subject asks for no ack, since its publisher's protocol has its own. The publisher would take an ack for a response.</summary>
    public static bool IsReplyForOthers(in PublishedMessage message) =>
        !message.ReplyTo.IsEmpty && (message.Publisher as ClientConnection)?.StreamingState is StreamingConnection { Refusals: not null };

    /// <summary>Counts a new publish. On the connection's read loop only.</summary>
    public void OnPublishIssued(int cost)
    {
        Interlocked.Increment(ref _issued);
        OpenPublishes?.Add(cost);
        Volatile.Read(ref _issuing)?.Invoke();
    }

    /// <summary>Counts a new ack, or a new request that may be answered in any order. Any thread.</summary>
    public void OnRequestIssued()
    {
        Interlocked.Increment(ref _requestCount);
        Volatile.Read(ref _issuing)?.Invoke();
    }

    /// <summary>Counts such a request or ack as answered or given up. Any thread.</summary>
    public void OnRequestEnded()
    {
        if (Interlocked.Decrement(ref _requestCount) == 0)
        {
            Interlocked.Exchange(ref _requestsEnded, null)?.TrySetResult();
        }
    }

    /// <summary>Notes that some publish is not stored, or may not be. Any thread.</summary>
    public void NoteRefusal() => Interlocked.Increment(ref _refusalCount);

    /// <summary>Completes a publish for which the server has no room on the way to its channel. On the read loop, if there is one.</summary>
    public void OnPublishRefused(int cost)
    {
        if (Refusals is { } notes)
        {
            notes.Add(new RefusedPublish(notes.Ticket, new PublishVerdict(Place: 0, PublishRefusal.Other, Detail: PublishBacklog.IsFull)));
        }
        else
        {
            NoteRefusal();
        }

        OnPublishNotSent(cost);
    }

    internal void OnPublishNotSent(int cost)
    {
        OpenPublishes?.Remove(cost, areRefused: true);
        OnPublishesCompleted(1);
    }

    /// <summary>Has a channel's publishes sent at the end of the current read. On the read loop only.</summary>
    public void Touch(ChannelPublisher channel)
    {
        // The last one is compared first, since it is nearly always the same and a search costs a virtual call.
        if (_touched.Count == 0 || (_touched[^1] != channel && !_touched.Contains(channel)))
        {
            _touched.Add(channel);
        }
    }

    /// <summary>Sends the publishes of the current read, and holds the client back if it is too fast for the store. On the read loop only.</summary>
    public void SendTouched(PublishBacklog backlog)
    {
        foreach (var channel in _touched)
        {
            channel.Send();
        }

        // IsStuck is checked after CompleteRead, so that any later refusal ends the wait.
        if (OpenPublishes is { } open && open.CompleteRead(backlog.ShareBytes, out var caughtUp)
            && (_protocol?.IsDeferring == true || _touched.Exists(static channel => !channel.IsStuck)))
        {
            // Another cluster's pending bytes include those for stuck channels, so it waits only for the channels of this read.
            var until = IsOtherCluster && _protocol?.IsDeferring != true
                ? Task.WhenAny(caughtUp, Task.WhenAll(_touched.ConvertAll(static channel => channel.WhenClusterMayGoOnAsync())))
                : caughtUp;
            _reader!.Hold(until, IsOtherCluster && until == caughtUp ? ChannelPublisher.LongestClusterHold : PublishBacklog.Timeout);
        }

        _touched.Clear();
        _captured?.SendTouched(backlog);
    }

    /// <summary>Holds the client back until fewer bytes wait for the connection by which its publishes reach their store. On the read loop only.</summary>
    public void HoldUntilDrained(Connection way, long belowBytes) =>
        _reader?.Hold(way.WaitUntilDrainedAsync(belowBytes, CancellationToken.None).AsTask(), PublishBacklog.Timeout);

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

        if (Idled is { } idled && IsIdle)
        {
            idled();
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
    public Task WhenAnsweredAsync() => Task.WhenAll(
        _protocol?.WhenAnsweredAsync() ?? Task.CompletedTask, WhenPublishesCompletedAsync(), WhenRequestsEndedAsync(),
        _captured?.WhenPublishesCompletedAsync() ?? Task.CompletedTask);

    /// <inheritdoc/>
    public async Task WhenWaitingAsync(TimeSpan timeout, TimeProvider time)
    {
        var isWaiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var silence = time.CreateTimer(_ => OnSilence(), state: null, Silence, Timeout.InfiniteTimeSpan);
        await using var end = time.CreateTimer(_ => isWaiting.TrySetResult(), state: null, timeout, Timeout.InfiniteTimeSpan);
        var (before, issuedCount) = (Interlocked.Read(ref _issued), 0L);
        await using var pace = time.CreateTimer(_ => JudgePace(), state: null, timeout / 5, Timeout.InfiniteTimeSpan);
        Volatile.Write(ref _issuing, () =>
        {
            Interlocked.Increment(ref issuedCount);
            silence.Change(Silence, Timeout.InfiniteTimeSpan);
        });
        await isWaiting.Task;
        Volatile.Write(ref _issuing, null);

        // A client that sends at a steady rate never waits, and would only stand still for the rest of the time.
        void JudgePace()
        {
            if (Interlocked.Read(ref _issued) - before is > 1 and < FastClientPublishes || Interlocked.Read(ref issuedCount) is > 1 and < FastClientPublishes)
            {
                isWaiting.TrySetResult();
            }
        }

        void OnSilence()
        {
            var issued = Interlocked.Read(ref _issued);
            if (issued == 0 || issued > Interlocked.Read(ref _completed) || Volatile.Read(ref _requestCount) > 0)
            {
                isWaiting.TrySetResult();
            }
        }
    }

    /// <inheritdoc cref="OwnSubscriptions.To"/>
    public SubscriptionId[] SubscriptionsTo(ChannelName channel) => Volatile.Read(ref _subscriptions)?.To(channel) ?? [];

    public void OnSubscribed(ChannelName channel, SubscriptionId subscription, ClientId client) =>
        LazyInitializer.EnsureInitialized(ref _subscriptions).Add(channel, subscription, client);

    /// <inheritdoc cref="OwnSubscriptions.Remove(ChannelName, SubscriptionId?)"/>
    public void OnUnsubscribed(ChannelName channel, SubscriptionId? subscription) => Volatile.Read(ref _subscriptions)?.Remove(channel, subscription);

    /// <inheritdoc cref="OwnSubscriptions.Remove(ClientId)"/>
    public void OnUnsubscribed(ClientId client) => Volatile.Read(ref _subscriptions)?.Remove(client);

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
}

/// <summary>State that a protocol keeps for a connection beside its publishes.</summary>
public interface IProtocolState
{
    /// <summary>Whether the protocol has queued publishes that it will send later.</summary>
    bool IsDeferring { get; }

    /// <summary>Completes once the requests and acks that came so far are dealt with.</summary>
    Task WhenAnsweredAsync();
}
