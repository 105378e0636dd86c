using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Gateway.Stan.Wire;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Encryption;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>
/// The streaming side of a gateway: listens on the STAN subjects, as one more subscriber of core NATS, and turns requests into grain calls. Connect, subscribe
/// and close requests wait while the server starts. After that they are subscribed only while the server can serve, so that clients otherwise get no-responders
/// at once instead of silence. Each account has its own sessions and channels, and is served once one of its clients connects.
/// </summary>
public sealed class StanGateway : ILocalGateway, IDisposable
{
    private readonly StanSubjects _subjects;
    private readonly IGrainFactory _grains;
    private readonly ChannelClient _channels;
    private readonly StreamingTraffic _traffic;
    private readonly PublishBacklog _backlog;
    private readonly TimeProvider _time;
    private readonly ILogger<StanGateway> _logger;
    private readonly Partition? _partition;
    private readonly AckPrefix _clusterAcks;
    private readonly AckPrefix? _acks;

    /// <summary>The prefix of subscriptions from before partitioning was turned on or off; null if there can be none.</summary>
    private readonly AckPrefix? _formerAcks;

    /// <summary>The prefix for clients beyond a leaf connection or in another cluster, where other clients have none; else null.</summary>
    private readonly AckPrefix? _leafAcks;

    private readonly OtherClusters? _otherClusters;
    private readonly AckCollectors _ackCollectors;

    /// <summary>Null without routes.</summary>
    private readonly OtherClaims? _claims;

    /// <summary>A reply or no-responders comes at once; only a very old NATS server stays silent instead.</summary>
    private static readonly TimeSpan DiscoveryTimeout = TimeSpan.FromSeconds(1);

    private readonly AccountTable _accounts;
    private readonly ConditionalWeakTable<Account, StanAccount> _served = [];
    private readonly SubjectRouter _router;
    private readonly PayloadCipher? _cipher;
    private readonly bool _takesWildcards;
    private readonly StreamingService _service;
    private readonly GatewayObserver _observer;
    private readonly GatewayRegistration _registration;
    private readonly Dictionary<string, AckInbox> _adopted = new(StringComparer.Ordinal);
    private IGatewayObserver? _reference;
    private volatile bool _isReady;

    /// <summary>
    /// With a <paramref name="partition"/> the gateway answers the clients of all servers, for its own channels only. With a <paramref name="cipher"/> payloads
    /// are encrypted here, so the grains and the store never see them in plain text.
    /// </summary>
    internal StanGateway(
        StreamingOptions options,
        StreamingService service,
        AccountTable accounts,
        IGrainFactory grains,
        ChannelClient channels,
        StreamingTraffic traffic,
        PublishBacklog backlog,
        ClientList clients,
        TimeProvider time,
        ILogger<StanGateway> logger,
        Partition? partition = null,
        PayloadCipher? cipher = null, SuperClusterMesh? mesh = null,
        FormerPartition? formerPartition = null,
        IGatewayTroubles? troubles = null,
        OtherClaims? claims = null)
    {
        _partition = partition;
        _claims = claims;
        _accounts = accounts;
        _router = accounts.Global.Router;

        // The active server of a group that shares a directory serves the clients of the whole group.
        var servesOthers = options.FaultToleranceGroup.Length > 0;
        _clusterAcks = new AckPrefix("bayou." + options.ClusterId);
        _acks = partition?.Acks ?? (_router.HasUplink || servesOthers ? _clusterAcks : null);
        _formerAcks = partition is null ? formerPartition?.Acks : _clusterAcks;

        // The subscriptions of partitions and of servers with standbys are those of the whole cluster, which other clusters hear of anyway.
        _otherClusters = mesh is not null && _acks is null ? new OtherClusters(mesh, options.ClusterId) : null;
        _leafAcks = _acks is null && (_router.HasLeaves || mesh is not null) ? _clusterAcks : null;
        _cipher = cipher;
        _takesWildcards = options.WildcardSubscriptions;
        _service = service;
        _subjects = new StanSubjects(options.ClusterId, options.DiscoverPrefix);
        _grains = grains;
        _channels = channels;
        _traffic = traffic;
        _backlog = backlog;
        _time = time;
        _logger = logger;
        _ackCollectors = new AckCollectors(channels, _service.Serving, logger);
        Id = NewId();

        // The grain is looked up for each call: a standalone gateway can reach no grains before it has connected to a silo.
        _registration = new GatewayRegistration(Id, () => grains.GetGrain<IGatewayRegistryGrain>(0), ForgetSessions, time, logger, troubles);

        // Orleans holds observers weakly, so this field keeps ours alive.
        _observer = new GatewayObserver(Find, clients);
        Find(ChannelKey.Global);
    }

    /// <summary>Identifies this run of the gateway.</summary>
    public GatewayId Id { get; }

    /// <summary>Whether the gateway has begun to serve clients.</summary>
    public bool HasServed => _service.Serving.IsCompleted;

    /// <summary>The grains know this gateway, and answered a moment ago.</summary>
    public bool IsRegistered => _registration.IsAnswered;

    /// <inheritdoc cref="StreamingService.IsStarting"/>
    public bool IsStarting => _service.IsStarting;

    /// <summary>Clients are served: the grains can be called, and the cluster is within reach.</summary>
    public bool IsServing => _service.IsServing;

    /// <summary>Whether clients are reachable; false while this server is cut off from the NATS system that they are connected to.</summary>
    public bool ReachesClients => _router.ReachesClients;

    IGatewayObserver? ILocalGateway.Current => _isReady && ReachesClients ? _observer : null;

    IDeliveryWriter ILocalGateway.Open(ChannelName channel, string inbox) => Find(channel).Deliveries.Open(channel, inbox);

    void ILocalGateway.ExpectAcks(ChannelName channel, AckInbox inbox)
    {
        foreach (var subject in SubjectsOf(inbox))
        {
            Find(channel).Router.Expect(subject);
        }
    }

    void ILocalGateway.ForgetAcks(ChannelName channel, AckInbox inbox)
    {
        foreach (var subject in SubjectsOf(inbox))
        {
            Find(channel).Router.Forget(subject);
        }
    }

    /// <summary>Whether the clients belong to an external NATS system, where another server could answer them too.</summary>
    public bool SharesClients => _router.HasUplink;

    /// <summary>
    /// Whether another server already answers for this cluster id in the NATS system that this server is a client of. Call before <see cref="Offer()"/>.
    /// </summary>
    public async Task<bool> IsTakenAsync() =>
        ReachesClients && SharesClients && await _observer.RequestAsync(_subjects.Discover, DiscoveryTimeout) == RequestOutcome.Replied;

    /// <summary>Makes this gateway known to the grains, so that subscriptions can deliver through it. Once for each silo of this process.</summary>
    public Task RegisterAsync()
    {
        _isReady = true;
        _reference = _grains.CreateObjectReference<IGatewayObserver>(_observer);
        return _registration.StartAsync(_reference);
    }

    /// <summary>
    /// Starts to take publishes, acks and pings of open sessions, whose clients may have moved here from a lost server before this one can serve. Publishes and
    /// acks wait until it can.
    /// </summary>
    public void Accept()
    {
        _claims?.Watch();
        _accounts.Serve(
            account => Accept(Find(account)),
            account =>
            {
                Leave(account);
                Find(account).Requests.StopListening();
            });
    }

    /// <summary>Starts to take connect, subscribe, unsubscribe and close requests too. They wait until this server can serve.</summary>
    public void Offer() => _accounts.Serve(account => Offer(Find(account)), Leave);

    /// <summary>Takes acks on the inboxes that another server gave to clients whose sessions were moved here. Call before <see cref="Serve"/>.</summary>
    public void Adopt(IReadOnlyDictionary<string, AckInbox> inboxes)
    {
        foreach (var (subject, inbox) in inboxes)
        {
            _adopted.Add(subject, inbox);
            _service.Keep(subject, new AckSubscriber(_ackCollectors, _logger, StanKeys.Global, inbox));
        }
    }

    /// <summary>Begins to serve clients, first those that wait.</summary>
    public void Serve() => _service.Begin();

    /// <summary>Ceases to serve; requests from here on get no-responders.</summary>
    public void StopListening() => _service.End();

    /// <summary>Marks the cluster as out of reach: requests that need it get no-responders at once, and requests under way get an error.</summary>
    public void Withdraw() => _service.Withdraw();

    /// <summary>Marks the cluster as within reach again.</summary>
    public void Restore() => _service.Restore();

    /// <summary>Ceases to serve, and lets the registration lapse.</summary>
    public async Task StopAsync()
    {
        StopListening();
        if (_reference is not null)
        {
            await _registration.StopAsync();
        }
    }

    public void Dispose() => _registration.Dispose();

    /// <summary>
    /// The subjects on which a member may ack from any server; none if the ack prefix's pattern covers them. Includes the wildcard ack inbox if such
    /// subscriptions are allowed, since a client that subscribed by wildcard has one ack inbox for all channels.
    /// </summary>
    private IEnumerable<byte[]> SubjectsOf(AckInbox inbox) =>
        _acks is not null ? []
        : _takesWildcards ? [Encoding.UTF8.GetBytes(inbox.ToString()), Encoding.UTF8.GetBytes(AckInbox.OfWildcard(inbox.Secret).ToString())]
        : [Encoding.UTF8.GetBytes(inbox.ToString())];

    private StanAccount Find(ChannelName channel) => Find(ChannelKey.Parse(channel.Value).Account);

    private StanAccount Find(string account) => Find(account == ChannelKey.Global ? _accounts.Global : _accounts.GetOrAdd(account));

    private StanAccount Find(Account account) => _served.GetOrAdd(account, static (known, self) => self.Open(known), this);

    private void Leave(Account account) => _service.Leave(account.Router);

    private StanAccount Open(Account account)
    {
        var router = account.Router;
        var keys = new StanKeys(account.Name);
        var replies = new InternalPublishers(router);
        return new StanAccount(
            keys,
            router,
            new SessionCache(_grains, () => _registration.IsCurrent, _time, keys) { Timeout = _partition is null ? TimeSpan.Zero : Partition.Timeout },
            replies,
            new StanDeliveries(_subjects, replies, _traffic, _time, _logger, new StoredPayloads(_cipher)),
            new InboxRequests(Id, replies, router, _time))
        {
            IsOwn = account == _accounts.Global ? null : subject => !account.HasImported(subject),
        };
    }

    private void ForgetSessions()
    {
        foreach (var (_, account) in _served)
        {
            account.Sessions.Clear();
        }
    }

    private void Accept(StanAccount account)
    {
        account.Requests.Listen();
        var session = CreateSessionRequests(account);
        var rights = new PublishRights(_subjects.PublishPrefix);
        var channels = new ChannelPublishers(_channels, _backlog, account.Replies, new StanPubAcks(_logger), _logger, _cipher, account.Keys.Prefix);
        var publishes = new PublishSubscriber(rights, account.Sessions, account.Replies, channels, _backlog, _service, _traffic, _logger, _partition, _claims);
        if (_partition is { } partition)
        {
            ListenFor(partition, publishes, account);
        }
        else
        {
            // Stays subscribed while the cluster is out of reach. Clients wait only for a pub ack: a no-responders status tells them nothing, an error in the
            // ack does. Also, a channel may have a majority where the cluster has none.
            Keep(account, _subjects.PublishPrefix + ".>", publishes);
        }

        if ((_acks ?? _leafAcks) is { } acks)
        {
            Keep(account, acks.Subject, new AckSubscriber(_ackCollectors, _logger, account.Keys, prefixLength: acks.Length));
        }
        else
        {
            // Subscriptions outlive a restart, so clients may have ack inboxes of the form that another configuration gave out.
            var former = new AckSubscriber(_ackCollectors, _logger, account.Keys, prefixLength: _clusterAcks.Length);
            _service.Keep(_clusterAcks.Subject, former, router: account.Router);
        }

        if (_formerAcks is not null)
        {
            var former = new AckSubscriber(_ackCollectors, _logger, account.Keys, prefixLength: _formerAcks.Length);
            _service.Keep(_formerAcks.Subject, former, scope: _acks is null ? InterestScope.Local : null, router: account.Router);
        }

        // Interest in acks without a prefix is announced to foreign servers one inbox at a time, if such inboxes are still given out.
        var scope = _acks is null ? InterestScope.Expected : InterestScope.Local;
        _service.Keep("_INBOX.*", new AckSubscriber(_ackCollectors, _logger, account.Keys), AckInbox.Matches, scope, account.Router);
        _service.RelayAcks(account.Router, "_INBOX.*", AckInbox.Matches);
        _service.RelayAcks(account.Router, _clusterAcks.Subject);

        // Pings are answered even without the cluster, unless the session is known to have ended: an error would end the client for good, and so would too many
        // unanswered pings.
        Keep(account, _subjects.Pings, Requests(account, session.PingAsync, refusal: null));
    }

    private void Keep(StanAccount account, string subject, IInternalSubscriber subscriber)
    {
        _service.Keep(subject, subscriber, account.IsOwn, router: account.Router);
        if (_otherClusters is { } others)
        {
            _service.Keep(subject, others.Guard(subscriber, replies: null), account.IsOwn, InterestScope.OtherClustersAlone, account.Router);
        }
    }

    private void Offer(StanAccount account)
    {
        var session = CreateSessionRequests(account);
        var subscription = new SubscriptionRequests(_subjects, account.Sessions, _grains, _adopted, _time, _partition, _acks, _takesWildcards)
        {
            Claims = _claims,
            LeafAcks = _leafAcks,
            ClusterAcks = _clusterAcks,
            FormerAcks = _formerAcks,
            Unanswered = new UnansweredSubscribes(_grains, () => _service.HasEnded, _time),
        };
        Add(_subjects.Close, session.CloseAsync, static error => new CloseResponse { Error = error }, afterPublishes: true);
        Add(_subjects.Subscribe, subscription.SubscribeAsync, RefuseSubscription);
        Add(_subjects.Unsubscribe, subscription.UnsubscribeAsync, RefuseSubscription, afterPublishes: true);
        Add(_subjects.SubscriptionClose, subscription.CloseAsync, RefuseSubscription, afterPublishes: true);
        Add(_subjects.Discover, session.ConnectAsync, static error => new ConnectResponse { Error = error });

        void Add(string subject, Func<StreamingRequest, Task> handle, Func<string, IMessage> refusal, bool afterPublishes = false)
        {
            // A request may have waited for the start, in which a group has turned up.
            var requests = Requests(account, request => _claims?.Left.Group.Length > 0 ? Task.CompletedTask : handle(request), refusal, afterPublishes);
            _service.Offer(subject, requests, account.IsOwn, router: account.Router);
            if (_otherClusters is { } others)
            {
                var guarded = others.Guard(requests, subject == _subjects.Discover ? account.Replies : null);
                _service.Offer(subject, guarded, account.IsOwn, InterestScope.OtherClustersAlone, account.Router);
            }
        }
    }

    private static SubscriptionResponse RefuseSubscription(string error) => new() { Error = error };

    private SessionRequests CreateSessionRequests(StanAccount account) =>
        new(_subjects, account.Sessions, account.Replies, _grains, _service.Serving, _time, _logger) { IsPartitioned = _partition is not null };

    private RequestSubscriber Requests(
        StanAccount account, Func<StreamingRequest, Task> handle, Func<string, IMessage>? refusal, bool afterPublishes = false) =>
        new(_service, account.Replies, handle, refusal, afterPublishes, _logger);

    private static GatewayId NewId()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        Chance.FillSecret(bytes);
        return new GatewayId(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
    }

    /// <summary>
    /// Subscribes only to the partition's own channels, so that a publisher to a channel that no server serves gets no-responders from core NATS.
    /// </summary>
    private void ListenFor(Partition partition, PublishSubscriber publishes, StanAccount account)
    {
        var prefixLength = Encoding.UTF8.GetByteCount(_subjects.PublishPrefix) + 1;
        for (var i = 0; i < partition.Channels.Count; i++)
        {
            var place = i;
            _service.Offer(
                $"{_subjects.PublishPrefix}.{partition.Channels[place]}",
                publishes,
                subject => partition.PlaceOf(Encoding.UTF8.GetString(subject[prefixLength..])) == place && account.IsOwn?.Invoke(subject) != false,
                router: account.Router);
        }

        // The subject of a delayed publish ends in its delay, and so may match no entry. Other servers are not told, or they would always have a responder.
        _service.Offer(
            _subjects.PublishPrefix + ".>",
            publishes,
            subject => subject.IndexOf((byte)'/') is var slash && slash > prefixLength && partition.Owns(subject[prefixLength..slash])
                && !partition.Owns(subject[prefixLength..]) && account.IsOwn?.Invoke(subject) != false,
            InterestScope.Local,
            account.Router);
    }
}
