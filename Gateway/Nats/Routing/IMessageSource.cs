using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Decides which of a subject's receivers a message reaches, by where it came from. Structs implement this, so that the dispatch loop is compiled once for
/// each and calls nothing through the interface.
/// </summary>
internal interface IMessageSource
{
    /// <summary>Whether the message may go on to any peer.</summary>
    bool LeavesServer { get; }

    /// <summary>Whether the message may go to other servers of the cluster.</summary>
    bool ReachesRoutes { get; }

    /// <summary>The leaf cluster that the message came from, and does not go back to; empty for none.</summary>
    ReadOnlySpan<byte> Origin { get; }

    /// <summary>The reply subject with its routing prefix, as routes and leaves get it; empty for none. See <see cref="ReplyWays"/>.</summary>
    ReadOnlySpan<byte> Way { get; }

    bool Reaches(Peer peer);

    /// <summary>Whether this server is to pick a member of the group.</summary>
    bool Reaches(QueueGroupMatch group);

    bool Reaches(InternalSubscription subscription);
}

/// <summary>A client of this server, or the server itself.</summary>
internal readonly struct LocalSource : IMessageSource
{
    public bool LeavesServer => Forwarding.LeavesServer(ConnectionKind.Client);

    public bool ReachesRoutes => true;

    public ReadOnlySpan<byte> Origin => default;

    public ReadOnlySpan<byte> Way => default;

    public bool Reaches(Peer peer) => Forwarding.Allows(ConnectionKind.Client, peer.Kind);

    public bool Reaches(QueueGroupMatch group) => true;

    public bool Reaches(InternalSubscription subscription) => !subscription.IsForOtherClusters;
}

/// <summary>A leaf connection whose message this server has mapped to another subject. It goes on like a client's, but not back.</summary>
internal readonly struct MappedLeafSource(Peer sender) : IMessageSource
{
    public bool LeavesServer => true;

    public bool ReachesRoutes => true;

    public ReadOnlySpan<byte> Origin => sender.Origin;

    public ReadOnlySpan<byte> Way => default;

    public bool Reaches(Peer peer) => !peer.IsOf(Origin);

    public bool Reaches(QueueGroupMatch group) => true;

    public bool Reaches(InternalSubscription subscription) => !subscription.IsForOtherClusters;
}

/// <summary>Another server.</summary>
/// <param name="sender">The connection over which the message came.</param>
/// <param name="queueGroups">Names of the queue groups that the sender has left to this server, separated by blanks.</param>
/// <param name="origin">The leaf cluster that the message came from; empty for none.</param>
/// <param name="way">The reply subject with its way; empty if it has none.</param>
internal readonly ref struct PeerSource(Peer sender, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> origin = default, ReadOnlySpan<byte> way = default)
    : IMessageSource
{
    private readonly ReadOnlySpan<byte> _queueGroups = queueGroups;

    public bool LeavesServer => sender.FeedsPeers;

    public bool ReachesRoutes => sender is { Kind: ConnectionKind.Leaf, IsHub: false } or { Kind: ConnectionKind.SuperCluster };

    public ReadOnlySpan<byte> Origin { get; } = origin;

    public ReadOnlySpan<byte> Way { get; } = way;

    public bool Reaches(Peer peer) => sender.ForwardsTo(peer) && !peer.IsOf(Origin);

    public bool Reaches(QueueGroupMatch group) => !_queueGroups.IsEmpty && HasWord(_queueGroups, group.Name);

    public bool Reaches(InternalSubscription subscription) =>
        sender.IsHub && subscription.Scope is InterestScope.ThisServer or InterestScope.OwnClients or InterestScope.Unannounced
        && ((LeafPeer)sender).ServiceGroup is { } group
            ? HasWord(_queueGroups, group)
            : sender.IsIn(subscription.Scope) && (subscription.Scope != InterestScope.NearestOfDomain || HasWord(_queueGroups, ClusterPeer.DomainGroup));

    private static bool HasWord(ReadOnlySpan<byte> words, ReadOnlySpan<byte> word)
    {
        foreach (var range in words.SplitAny((byte)' ', (byte)'\t'))
        {
            if (words[range].SequenceEqual(word))
            {
                return true;
            }
        }

        return false;
    }
}

/// <summary>
/// A reply at the server that its routing prefix names. No other server has seen it, so it is dispatched like a client's message, but without imports and
/// mappings.
/// </summary>
/// <param name="isOfService">Whether it answers an imported service, and so is for this server alone.</param>
internal readonly struct AnswerSource(bool isOfService) : IMessageSource
{
    public bool LeavesServer => true;

    public bool ReachesRoutes => true;

    public ReadOnlySpan<byte> Origin => default;

    public ReadOnlySpan<byte> Way => default;

    public bool Reaches(Peer peer) => !isOfService || peer.Kind != ConnectionKind.SuperCluster;

    public bool Reaches(QueueGroupMatch group) => true;

    public bool Reaches(InternalSubscription subscription) =>
        subscription.Scope is InterestScope.Cluster or InterestScope.ThisServer or InterestScope.Unannounced;
}
