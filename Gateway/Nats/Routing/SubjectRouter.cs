using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Routing;

/// <summary>Subscriptions in one account. A server without accounts has one.</summary>
public sealed class SubjectRouter
{
    private readonly LocalInterest? _interest;
    private readonly Uplink? _uplink;
    private readonly ImportCaptures _captures = new();
    private volatile StreamImport[] _streamImports = [];
    private SubjectMappings? _mappings;
    private ulong _publisherCount;
    private int _routeInterest;

    /// <summary>Creates the router of a standalone server.</summary>
    public SubjectRouter()
        : this(interest: null)
    {
    }

    /// <param name="interest">Announces local subscriptions to other servers; null without a cluster.</param>
    /// <param name="uplink">The uplink to the clients; null if this server has clients of its own.</param>
    /// <param name="account">The account's name; null for the global account.</param>
    internal SubjectRouter(LocalInterest? interest, Uplink? uplink = null, byte[]? account = null)
    {
        _interest = interest;
        _uplink = uplink;
        Account = account ?? Encoding.UTF8.GetBytes(AccountNames.Global);
    }

    /// <summary>Whether the clients are connected to an external NATS system, which may have other clients too.</summary>
    public bool HasUplink => _uplink is not null;

    /// <summary>Whether the server may have leaf connections.</summary>
    public bool HasLeaves => _interest is { HasLeaves: true };

    /// <inheritdoc cref="LocalInterest.OffersLongAcks"/>
    public bool OffersLongAcks => _interest is { OffersLongAcks: true };

    /// <inheritdoc cref="LocalInterest.HasLongAcks"/>
    public bool HasLongAcks => _interest is { HasLongAcks: true };

    /// <summary>Whether the server is part of a super-cluster.</summary>
    public bool HasClusters => Ways is not null;

    /// <summary>Whether messages can be sent to clients; false while the uplink is disconnected.</summary>
    public bool ReachesClients => _uplink is not { Connection: null };

    /// <summary>Waits for subscriptions to certain subjects.</summary>
    public SubscriberWatches Watches { get; } = new();

    /// <summary>The account's name, as sent to other servers.</summary>
    internal byte[] Account { get; }

    /// <summary>Keeps the account alive while only its router is referenced.</summary>
    internal object? Owner { get; set; }

    internal SubjectTree Tree { get; } = new();

    /// <summary>Null outside a super-cluster.</summary>
    internal ReplyWays? Ways => _interest?.Ways;

    /// <summary>The latest <see cref="Subscription.Since"/> in the account.</summary>
    internal int LastSubscribed { get; private set; }

    /// <summary>The streams that the account imports from other accounts.</summary>
    internal StreamImport[] StreamImports => _streamImports;

    /// <summary>Whether a stream or a mirror of the account listens at this server.</summary>
    internal bool HasStreams => _captures.HasCaptures;

    /// <summary>Whether a route has interest in the account, beside the subjects with <c>$</c> that a server has in each account that it knows.</summary>
    internal bool HasRouteInterest => Volatile.Read(ref _routeInterest) > 0;

    /// <summary>Counts a peer's subscription that begins or ends, for <see cref="HasRouteInterest"/>.</summary>
    internal void CountInterest(PeerSubscription subscription, int delta)
    {
        if (subscription is { Peer.Kind: ConnectionKind.Route, Subject: not [(byte)'$', ..] })
        {
            Interlocked.Add(ref _routeInterest, delta);
        }
    }

    /// <summary>Replaces <see cref="StreamImports"/>, and subscribes the account's streams to them.</summary>
    internal void Import(StreamImport[] imports) => _captures.Follow(_streamImports = imports);

    /// <summary>Subscribes a part of this server.</summary>
    /// <param name="subject">A subject or pattern.</param>
    /// <param name="subscriber">Gets the messages, on the publishers' threads.</param>
    /// <param name="predicate">Narrows the pattern down; null takes all that matches.</param>
    /// <param name="scope">Which clients' messages the subscription takes.</param>
    /// <exception cref="ArgumentException">The subject is not one that can be subscribed to.</exception>
    public InternalSubscription Subscribe(
        ReadOnlySpan<byte> subject,
        IInternalSubscriber subscriber,
        SubjectPredicate? predicate = null,
        InterestScope scope = InterestScope.ThisServer)
    {
        if (!SubjectRules.IsValid(subject))
        {
            throw new ArgumentException("The subject has an empty token or a wildcard in the wrong place.", nameof(subject));
        }

        var subscription = new InternalSubscription(subject.ToArray(), subscriber, predicate, scope);
        Add(subscription);
        return subscription;
    }

    /// <summary>
    /// Subscribes a part of this server like a client: for the whole cluster, and in other accounts while the subject is imported from them. Imported
    /// messages keep the subjects that they have there.
    /// </summary>
    public IDisposable SubscribeWithImports(byte[] subject, IInternalSubscriber subscriber)
    {
        var own = Subscribe(subject, subscriber, scope: InterestScope.Cluster);
        _captures.Change([], [own]);
        return new ShadowedSubscription(this, own);
    }

    /// <summary>Subscribes a forwarder, which passes messages to another subject or account.</summary>
    internal InternalSubscription Subscribe(byte[] subject, IForwarder forwarder, InterestScope scope)
    {
        var subscription = new InternalSubscription(subject, forwarder, scope);
        Add(subscription);
        return subscription;
    }

    /// <summary>Ends some subscriptions and begins others in one step, so that no message is lost between them, or taken by both.</summary>
    public void Replace(IReadOnlyList<InternalSubscription> former, IReadOnlyList<InternalSubscription> added)
    {
        Tree.Replace(former, added);
        _captures.Replace(former, added);
        foreach (var subscription in added)
        {
            Announce(subscription);
        }

        foreach (var subscription in former)
        {
            Withdraw(subscription);
        }
    }

    /// <summary>Ends a subscription. Publishers that matched before may call its subscriber for a moment longer.</summary>
    public void Unsubscribe(InternalSubscription subscription) => Remove(subscription);

    /// <summary>
    /// Asks foreign servers to send their clients' messages on a subject, for a subscription of <see cref="InterestScope.Expected"/>. Lasts until
    /// <see cref="Forget"/> has been called as many times.
    /// </summary>
    public void Expect(ReadOnlySpan<byte> subject) => _interest?.Expect(Account, subject);

    /// <summary>Undoes one call of <see cref="Expect"/>.</summary>
    public void Forget(ReadOnlySpan<byte> subject) => _interest?.Forget(Account, subject);

    /// <summary>
    /// Asks leaves for their messages on subjects, for a subscription of <see cref="InterestScope.Unannounced"/>, until the result is disposed of. Null on a
    /// server without leaves.
    /// </summary>
    public IDisposable? OfferToLeaves(params string[] subjects)
    {
        if (!HasLeaves)
        {
            return null;
        }

        var offer = new Offer(this, Array.ConvertAll(subjects, Encoding.UTF8.GetBytes));
        offer.Count(delta: 1);
        return offer;
    }

    /// <summary>Subscribes to subjects that are another name for those without their first <paramref name="prefixBytes"/> bytes.</summary>
    public InternalSubscription Alias(string subject, int prefixBytes, InterestScope scope = InterestScope.OwnClients) =>
        Subscribe(Encoding.UTF8.GetBytes(subject), new SubjectAlias(prefixBytes), scope);

    /// <summary>Subscribes an <see cref="AckRelay"/> to a subject of acks. Null on a server that has no other servers to pass them to.</summary>
    public InternalSubscription? RelayAcks(string subject, SubjectPredicate? predicate)
    {
        if (_interest is null || HasUplink)
        {
            return null;
        }

        var subscription = new InternalSubscription(Encoding.UTF8.GetBytes(subject), new AckRelay(_interest), InterestScope.Local, predicate);
        Add(subscription);
        return subscription;
    }

    /// <summary>Sets the account's mappings; null for none. Leaves hear of their subjects, which are mapped here. One thread at a time.</summary>
    internal void Map(SubjectMappings? mappings)
    {
        var before = _mappings;
        Tree.Map(_mappings = mappings);
        foreach (var subscription in mappings?.Subscriptions ?? [])
        {
            _interest?.Add(Account, subscription);
        }

        foreach (var subscription in before?.Subscriptions ?? [])
        {
            _interest?.Remove(Account, subscription);
        }
    }

    /// <summary>A publisher for one thread of control.</summary>
    public InternalPublisher CreatePublisher() => new(CreateDispatcher(), _uplink);

    /// <summary>Adds an internal or client subscription. It is announced to other servers only once it can receive messages.</summary>
    public void Add(Subscription subscription)
    {
        Stamp(subscription);
        Tree.Insert(subscription);
        Announce(subscription);
        Watches.OnSubscribed(subscription.Subject);
    }

    /// <summary>Notes when a subscription of this cluster begins, if other clusters are to hear of it.</summary>
    internal void Stamp(Subscription subscription)
    {
        if (Ways is { } ways && subscription is not PeerSubscription { Peer: ClusterPeer })
        {
            LastSubscribed = subscription.Since = ways.Now;
        }
    }

    /// <summary>
    /// Ends the connection of the client that has subscribed to exactly this inbox. Wildcard subscribers that match it are other clients and stay connected.
    /// </summary>
    public void CutOff(ReadOnlySpan<byte> inbox)
    {
        foreach (var subscription in Tree.Match(inbox).Plain)
        {
            if (inbox.SequenceEqual(subscription.Subject))
            {
                subscription.Connection.CloseAfterFlush(ClosedReason.Kicked);
            }
        }
    }

    /// <summary>Removes a subscription added by <see cref="Add"/>; does nothing if it is already removed.</summary>
    internal void Remove(Subscription subscription)
    {
        if (Tree.Remove(subscription))
        {
            Withdraw(subscription);
        }
    }

    /// <summary>Passes a change in the interest of a peer on to the other peers that forward to it.</summary>
    internal void PassOn(PeerSubscription subscription, int delta) => _interest?.Change(Account, subscription, delta);

    /// <summary>Creates the router of another account on this server.</summary>
    internal SubjectRouter For(byte[] account) => new(_interest, uplink: null, account);

    /// <summary>Creates a dispatcher for one thread of control. A client's dispatcher applies the account's mappings.</summary>
    internal MessageDispatcher CreateDispatcher(bool isOfClient = false) =>
        new(this, Interlocked.Increment(ref _publisherCount) * 0x9E3779B97F4A7C15, isOfClient);

    private void Announce(Subscription subscription)
    {
        _interest?.Add(Account, subscription);
        if (subscription is InternalSubscription own)
        {
            _uplink?.Add(own);
        }
    }

    private void Withdraw(Subscription subscription)
    {
        _interest?.Remove(Account, subscription);
        if (subscription is InternalSubscription own)
        {
            _uplink?.Remove(own);
        }
    }

    private sealed class ShadowedSubscription(SubjectRouter router, InternalSubscription own) : IDisposable
    {
        public void Dispose()
        {
            router.Unsubscribe(own);
            router._captures.Change([own], []);
        }
    }

    private sealed class Offer(SubjectRouter router, byte[][] subjects) : IDisposable
    {
        private int _isDisposed;

        public void Count(int delta) => Array.ForEach(subjects, subject => router._interest!.OfferToLeaves(router.Account, subject, delta));

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
            {
                Count(delta: -1);
            }
        }
    }
}

/// <summary>
/// Decides whether an internal subscription takes a subject that its pattern matches. Must be a pure function: the answer
/// is cached with the match, and it is asked under the lock of the subject tree.
/// </summary>
public delegate bool SubjectPredicate(ReadOnlySpan<byte> subject);
