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
    private protected Peer(
        ConnectionKind kind, ConnectionId id, IConnectionTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : base(kind, id, transport, outbound, router, statistics)
    {
        Subscriptions = new PeerSubscriptions(this);
        RoundTrips = new RoundTrips(this);
    }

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
    internal Peer Target => Successor?.Target ?? this;

    /// <summary>
    /// Whether the other server is outside this one's streaming cluster, so that it cannot itself answer its clients' requests to that cluster.
    /// </summary>
    internal bool IsForeign { get; set; }

    /// <summary>Whether this server answers the streaming requests of the other server's clients.</summary>
    internal bool IsServed { get; set; }

    /// <summary>Whether messages go to the other server with their headers.</summary>
    internal bool TakesHeaders { get; private protected set; }

    /// <summary>Whether the other server traces messages, and so knows not to deliver a probe.</summary>
    internal bool TakesTraces { get; private protected set; }

    /// <inheritdoc/>
    public sealed override Task SettleAsync() => RoundTrips.AskAsync();

    /// <summary>Whether messages that come from this peer go on to another. None goes back to the server that sent it.</summary>
    internal bool ForwardsTo(Peer other) => Forwarding.Allows(Kind, other.Kind) && other.Target != Target;

    /// <summary>Whether a subscription of this scope takes the messages of the other server's clients.</summary>
    internal bool IsIn(InterestScope scope) => scope switch
    {
        InterestScope.Cluster => true,
        InterestScope.Expected => IsForeign,
        InterestScope.OwnClients => false,
        InterestScope.WithStandbys => !IsForeign,
        _ => IsServed,
    };
}
