using Bayou.Gateway.Connections;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Channels;

/// <summary>
/// Publishes and requests of one NATS connection that are not answered yet. With them a client that is faster than the store is held back, and a close waits
/// for everything that was sent before it.
/// </summary>
public sealed class StreamingConnection : IOpenRequests
{
    /// <summary>A client that has sent nothing for so long, and has no answer, waits for it.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(20);

    private readonly ConnectionReader? _reader;
    private readonly Lock _gate = new();
    private readonly List<(long Target, TaskCompletionSource Reached)> _waiting = [];
    private OwnSubscriptions? _subscriptions;
    private volatile IProtocolState? _protocol;
    private long _issued;
    private long _completed;

    /// <summary>Requests that are answered in no order, and acks on their way.</summary>
    private int _requestCount;
    private TaskCompletionSource? _requestsEnded;

    /// <summary>Called on each publish and request while WhenWaitingAsync watches for the client to fall silent; otherwise null.</summary>
    private Action? _issuing;

    /// <summary>With a <paramref name="reader"/> for a client that has a connection of its own, and can be held back.</summary>
    public StreamingConnection(ConnectionReader? reader = null)
    {
        _reader = reader;
        OpenPublishes = reader is null ? null : new OpenPublishes();
    }

    /// <summary>Sessions, acks and requests of a protocol that has some; set on the read loop.</summary>
    public IProtocolState? Protocol
    {
        get => _protocol;
        set => _protocol = value;
    }

    /// <summary>Whether every publish is answered.</summary>
    public bool IsIdle => Interlocked.Read(ref _completed) >= Interlocked.Read(ref _issued);

    /// <summary>Publishes that are not stored yet; null where the connection cannot be held back for them, as others use it as well.</summary>
    internal OpenPublishes? OpenPublishes { get; }

    /// <inheritdoc cref="ConnectionReader.Departure"/>
    public Task? Departure => _reader?.Departure;

    /// <summary>Publishers that got something in the present read of the connection.</summary>
    public List<ChannelPublisher> TouchedChannels { get; } = [];

    /// <summary>The state of a connection, made when it first sends something for a channel. On its read loop only.</summary>
    public static StreamingConnection Of(Connection connection)
    {
        if (connection.StreamingState is StreamingConnection state)
        {
            return state;
        }

        state = new StreamingConnection((connection as ClientConnection)?.Reader);
        connection.StreamingState = state;

        // Those who sent to it lately remember the connection for a while, and would keep all of this.
        connection.RegisterClosed(static closed => closed.StreamingState = null);
        return state;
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
            && (_protocol?.IsDeferring == true || TouchedChannels.Exists(static channel => !channel.IsStuck)))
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
    public Task WhenAnsweredAsync() =>
        Task.WhenAll(_protocol?.WhenAnsweredAsync() ?? Task.CompletedTask, WhenPublishesCompletedAsync(), WhenRequestsEndedAsync());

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
    /// <summary>Whether the protocol holds back publishes that are to go on their way later.</summary>
    bool IsDeferring { get; }

    /// <summary>Completes once the requests and acks that came so far are dealt with.</summary>
    Task WhenAnsweredAsync();
}
