using System.Runtime.InteropServices;
using System.Text;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>
/// Tracks whether the streaming side is available to clients, and holds its subscriptions. Subscriptions that need the cluster are withdrawn while it is out of
/// reach, so that core NATS gives clients no-responders at once; requests under way at that moment get an error. The service listens from the start of the
/// server, since clients connect as soon as the port is open: their requests wait while there is room, and no longer than the request timeout. Any thread.
/// </summary>
public sealed class StreamingService : IDisposable
{
    /// <summary>Bytes charged for a waiting message beside its content, which also limits the number of small messages.</summary>
    private const int HeldOverheadBytes = 1024;

    private readonly SubjectRouter _router;
    private readonly StreamingOptions _options;
    private readonly TimeProvider _time;
    private readonly InterestScope _scope;
    private readonly Lock _gate = new();
    private readonly Dictionary<SubjectRouter, List<Listener>> _listeners = [];
    private readonly TaskCompletionSource _serving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ITimer _lateTimer;
    private CancellationTokenSource _withdrawal = new();
    private Predicate<IInternalSubscriber>? _isDismissed;
    private long _heldBytes;
    private volatile bool _isLate;
    private bool _isCutOff;
    private bool _hasEnded;

    /// <summary>Starts the timer that limits how long requests wait for the server to start.</summary>
    public StreamingService(SubjectRouter router, StreamingOptions options, TimeProvider time, InterestScope scope = InterestScope.ThisServer)
    {
        _router = router;
        _options = options;
        _time = time;
        _scope = scope;
        Senders = new SenderPolicy(options.SenderSubjects);
        _lateTimer = time.CreateTimer(
            static service => ((StreamingService)service!).OnLate(), this, TimerRange.Fit(options.RequestTimeout), Timeout.InfiniteTimeSpan);
    }

    /// <summary>Shared by the protocols, which publish to the same channels.</summary>
    public SenderPolicy Senders { get; }

    /// <summary>Completes when the grains can be called for the first time.</summary>
    public Task Serving => _serving.Task;

    /// <summary>The grains cannot be called yet, and clients are expected to wait for that.</summary>
    public bool IsStarting => !Serving.IsCompleted && !_isLate;

    /// <summary>Cancelled when the cluster is out of reach; replaced by a new token when the cluster is back.</summary>
    public CancellationToken Withdrawn => Volatile.Read(ref _withdrawal).Token;

    /// <summary>Whether the service has ended for good, as the server stops.</summary>
    public bool HasEnded => Volatile.Read(ref _hasEnded);

    /// <summary>Whether new requests are received and can be answered.</summary>
    public bool IsServing
    {
        get
        {
            lock (_gate)
            {
                return Serving.IsCompleted && !_hasEnded && !Withdrawn.IsCancellationRequested;
            }
        }
    }

    private List<Listener> Listeners => [.. _listeners.Values.SelectMany(static listeners => listeners)];

    private List<Listener> Offered => Listeners.FindAll(static listener => listener.IsOffered);

    /// <summary>Creates the time limit for one request.</summary>
    public RequestLimit NewLimit() => new(_options.RequestTimeout, _time, Withdrawn);

    /// <summary>Reserves room for a message that must wait while the server starts; false if there is none. Always true after the start.</summary>
    public bool TryHold(int bytes) => !IsStarting || Interlocked.Add(ref _heldBytes, bytes + HeldOverheadBytes) <= _options.StartBufferBytes;

    /// <summary>Subscribes until the service ends, whether or not the cluster is reachable. A <paramref name="router"/> selects the account.</summary>
    public void Keep(
        string subject, IInternalSubscriber subscriber, SubjectPredicate? predicate = null, InterestScope? scope = null, SubjectRouter? router = null)
    {
        lock (_gate)
        {
            Listen(subject, subscriber, predicate, scope ?? _scope, router, isOffered: false);
        }
    }

    /// <summary>As <c>Keep</c>, but the subscription is active only while the cluster is within reach.</summary>
    public void Offer(
        string subject, IInternalSubscriber subscriber, SubjectPredicate? predicate = null, InterestScope? scope = null, SubjectRouter? router = null)
    {
        lock (_gate)
        {
            Listen(subject, subscriber, predicate, scope ?? _scope, router, isOffered: true);
        }
    }

    /// <summary>Keeps a subscription of the caller, and ends it when the service or its account ends.</summary>
    public void Keep(SubjectRouter router, InternalSubscription subscription)
    {
        lock (_gate)
        {
            Track(new Listener(router, subscription, IsOffered: false));
        }
    }

    /// <summary>Passes the acks on a subject to another server of the cluster until <see cref="Begin"/>.</summary>
    public void RelayAcks(SubjectRouter router, string subject, SubjectPredicate? predicate = null)
    {
        lock (_gate)
        {
            // With another scope the server that serves has these acks already.
            if (!Serving.IsCompleted && _scope == InterestScope.ThisServer && router.RelayAcks(subject, predicate) is { } relay)
            {
                Track(new Listener(router, relay, IsOffered: false, IsRelay: true));
            }
        }
    }

    /// <summary>Ends all subscriptions in an account that was deleted.</summary>
    public void Leave(SubjectRouter router)
    {
        lock (_gate)
        {
            if (_listeners.Remove(router, out var listeners))
            {
                listeners.ForEach(static listener => listener.End());
            }
        }
    }

    /// <summary>Ends the subscriptions of one protocol for good, in all accounts, and makes no new ones for it.</summary>
    public void Dismiss(Predicate<IInternalSubscriber> isOfProtocol)
    {
        lock (_gate)
        {
            _isDismissed = isOfProtocol;
            Listeners.FindAll(IsDismissed).ForEach(static listener => listener.End());
            foreach (var listeners in _listeners.Values)
            {
                listeners.RemoveAll(IsDismissed);
            }
        }

        bool IsDismissed(Listener listener) => listener.Subscriber is { } subscriber && isOfProtocol(subscriber);
    }

    /// <summary>Starts serving, now that the grains can be called.</summary>
    public void Begin()
    {
        lock (_gate)
        {
            _lateTimer.Dispose();
            _isLate = false;
            Follow();
            Listeners.FindAll(static listener => listener.IsRelay).ForEach(static listener => listener.End());
            _serving.SetResult();
        }
    }

    /// <summary>Withdraws the offered subscriptions because the cluster is out of reach.</summary>
    public void Withdraw()
    {
        lock (_gate)
        {
            _isCutOff = true;
            Follow();
        }
    }

    /// <summary>Restores the offered subscriptions because the cluster is within reach again.</summary>
    public void Restore()
    {
        lock (_gate)
        {
            _isCutOff = false;
            Follow();
        }
    }

    /// <summary>Ends all subscriptions of the service. Requests under way go on.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Listeners.ForEach(static listener => listener.End());
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _hasEnded = true;
            _lateTimer.Dispose();
            _withdrawal.Dispose();
        }
    }

    /// <summary>
    /// Withdraws the offers when the start takes too long: the server may wait long for its cluster, and its clients had better try another server.
    /// </summary>
    private void OnLate()
    {
        lock (_gate)
        {
            if (!Serving.IsCompleted && !_hasEnded)
            {
                _isLate = true;
                Follow();
            }
        }
    }

    /// <summary>Withdraws the offered subscriptions while the start is late or the cluster is out of reach, and restores them afterwards.</summary>
    private void Follow()
    {
        var isOfUse = !_isLate && !_isCutOff;
        if (isOfUse != Withdrawn.IsCancellationRequested)
        {
            return;
        }

        if (!isOfUse)
        {
            Offered.ForEach(static listener => listener.End());
            _withdrawal.Cancel();
            return;
        }

        // The previous source is not disposed: another thread may be about to read its token.
        Volatile.Write(ref _withdrawal, new CancellationTokenSource());
        if (!_hasEnded)
        {
            Offered.ForEach(static listener => listener.Router.Add(listener.Subscription));
        }
    }

    private void Listen(string subject, IInternalSubscriber subscriber, SubjectPredicate? predicate, InterestScope scope, SubjectRouter? router, bool isOffered)
    {
        if (_isDismissed?.Invoke(subscriber) is true)
        {
            return;
        }

        router ??= _router;
        Track(new Listener(router, router.Subscribe(Encoding.UTF8.GetBytes(subject), subscriber, predicate, scope), isOffered) { Subscriber = subscriber });
    }

    private void Track(Listener listener)
    {
        (CollectionsMarshal.GetValueRefOrAddDefault(_listeners, listener.Router, out _) ??= []).Add(listener);
        if (_hasEnded || (listener.IsOffered && Withdrawn.IsCancellationRequested))
        {
            listener.End();
        }
    }

    private readonly record struct Listener(SubjectRouter Router, InternalSubscription Subscription, bool IsOffered, bool IsRelay = false)
    {
        /// <summary>Null for a subscription that was made elsewhere.</summary>
        public IInternalSubscriber? Subscriber { get; init; }

        public void End() => Router.Unsubscribe(Subscription);
    }
}

/// <summary>Cancels a request when it times out, or when the cluster that should answer it is out of reach.</summary>
public sealed class RequestLimit : IDisposable
{
    private readonly TimeSpan _timeLimit;
    private readonly TimeProvider _time;
    private readonly long _begun;
    private readonly CancellationTokenSource _overdue;
    private readonly CancellationTokenSource _either;

    public RequestLimit(TimeSpan timeLimit, TimeProvider time, CancellationToken withdrawn)
    {
        (_timeLimit, _time, _begun) = (timeLimit, time, time.GetTimestamp());
        _overdue = new CancellationTokenSource(TimerRange.Fit(timeLimit), time);
        _either = CancellationTokenSource.CreateLinkedTokenSource(_overdue.Token, withdrawn);
        Reached = _either.Token;
    }

    public CancellationToken Reached { get; }

    /// <summary>The time until the limit is reached; not above zero after that.</summary>
    public TimeSpan Left => _timeLimit - _time.GetElapsedTime(_begun);

    public void Dispose()
    {
        _either.Dispose();
        _overdue.Dispose();
    }
}
