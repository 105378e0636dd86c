using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The connection to another server, with all that the dispatcher and the announcement of interest need to know about it. They go by its
/// <see cref="Connection.Kind"/>; nothing that they read for a message is virtual.
/// </summary>
public abstract class Peer : Connection
{
    private volatile Peer[] _carried = [];

    private protected Peer(
        ConnectionKind kind, ConnectionId id, IConnectionTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : base(kind, id, transport, outbound, router, statistics)
    {
        Subscriptions = new PeerSubscriptions(this);
        RoundTrips = new RoundTrips(this);
    }

    /// <summary>The prefix of NATS Streaming's requests to connect if the other server is told users, see <see cref="PassedUsers"/>; else null.</summary>
    internal byte[]? DiscoverPrefix { get; set; }

    /// <summary>The interest that the other server has announced.</summary>
    internal PeerSubscriptions Subscriptions { get; }

    internal RoundTrips RoundTrips { get; }

    /// <summary>Subjects allowed on the connection, such as <see cref="ClusterOptions.Permissions"/>; null for all.</summary>
    internal UserRules? Rules { get; init; }

    /// <summary>
    /// The connection that has replaced this one; null if none has. Until the other server learns of the replacement, it still sends over this
    /// connection, and has announced only part of its interest over the new one.
    /// </summary>
    internal Peer? Successor { get; set; }

    /// <summary>The connection over which the other server is to be sent messages.</summary>
    internal Peer Target
    {
        get
        {
            var newest = this;
            while (newest.Successor is { } next)
            {
                newest = next;
            }

            return newest;
        }
    }

    /// <summary>
    /// Whether the other server is outside this one's streaming cluster, so that it cannot itself answer its clients' requests to that cluster.
    /// </summary>
    internal bool IsForeign { get; set; }

    /// <summary>Whether this is a route to a server of this streaming cluster that checks the channels of its clients' delayed publishes.</summary>
    public virtual bool ChecksChannels => false;

    /// <summary>Whether this server answers the streaming requests of the other server's clients.</summary>
    internal bool IsServed { get; set; }

    /// <summary>Whether messages go to the other server with their headers.</summary>
    internal bool TakesHeaders { get; private protected set; }

    /// <summary>Whether the other server traces messages, and so knows not to deliver a probe.</summary>
    internal bool TakesTraces { get; private protected set; }

    /// <summary>Whether a route takes messages with the name of the leaf cluster that they came from.</summary>
    internal bool TakesOrigins { get; private protected set; }

    /// <summary>Whether the interest on a route is kept apart by the leaf cluster behind it.</summary>
    internal bool TakesInterestByOrigin { get; private protected set; }

    /// <summary>Whether this is a route to a server with the same streams that lacks <see cref="LocalInterest.OffersLongAcks"/>.</summary>
    internal virtual bool NeedsShortAcks => false;

    /// <summary>Whether this is a route to a server with the same streams that takes what an <see cref="AckRelay"/> sends.</summary>
    internal virtual bool TakesRelayedAcks => false;

    /// <summary>For a route whose server is part of a super-cluster: its id in the ways of replies. Null for other peers.</summary>
    internal byte[]? ServerHash { get; private protected set; }

    /// <summary>Whether any other peer may get this one's messages. False on a server without leaves, whose routes then pay nothing for them.</summary>
    internal bool FeedsPeers { get; init; }

    /// <summary>The cluster at the other end of a leaf connection, or the server if it has no cluster; null for other peers.</summary>
    internal byte[]? Origin { get; init; }

    /// <summary>Whether the other end of a leaf connection is the hub, and this server its spoke.</summary>
    internal bool IsHub { get; init; }

    /// <summary>Whether the other end of a leaf connection hears of no interest that came over leaf connections.</summary>
    internal bool IsIsolated { get; init; }

    /// <summary>For a hub: the routes whose servers have no connection to it, and use this one. Set by <see cref="LocalInterest.Carry"/>.</summary>
    internal Peer[] Carried
    {
        get => _carried;
        set => _carried = value;
    }

    /// <inheritdoc/>
    public sealed override Task SettleAsync() => RoundTrips.AskAsync();

    /// <summary>
    /// Whether messages that come from this peer go on to another. None goes back to the server or leaf cluster that sent it. None passes between a hub and a
    /// route whose server has its own connection to the hub.
    /// </summary>
    internal bool ForwardsTo(Peer other) =>
        Forwarding.Allows(Kind, other.Kind) && other.Target != Target
        && (Kind == other.Kind ? !other.IsOf(Origin) : IsHub ? Carries(other) : !other.IsHub || other.Carries(this));

    private bool Carries(Peer route) => Array.IndexOf(_carried, route) >= 0;

    /// <summary>Whether this is a connection to the leaf cluster of this name.</summary>
    internal bool IsOf(ReadOnlySpan<byte> origin) => !origin.IsEmpty && origin.SequenceEqual(Origin);

    /// <summary>Whether a subscription of this scope takes the messages of the other server's clients.</summary>
    internal bool IsIn(InterestScope scope) => scope switch
    {
        InterestScope.Cluster => true,
        InterestScope.Local => false,
        InterestScope.OtherClusters or InterestScope.OtherClustersAlone => Kind == ConnectionKind.SuperCluster,
        InterestScope.OtherDomains or InterestScope.NearestOfDomain => this is ClusterPeer { Terms.SharesJetStream: false },
        _ when Kind == ConnectionKind.SuperCluster => false,
        InterestScope.Expected => IsForeign,
        InterestScope.OwnClients or InterestScope.Unannounced => Kind == ConnectionKind.Leaf && IsServed,
        InterestScope.WithStandbys => !IsForeign,
        _ => IsServed,
    };
}
