using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// Operator actions on the cluster, through the silo in this process. Without a majority it still answers, with what it knows. Actions are idempotent. With
/// <c>dryRun</c> nothing is changed, and the answer says what would have happened.
/// </summary>
public interface IClusterAdministration
{
    /// <summary>Names the servers that are down, as far as this server knows without asking; null if none is down.</summary>
    string? Absent => null;

    /// <summary>Whether the cluster has other servers than this one.</summary>
    bool HasPeers => false;

    /// <summary>Describes the state of the cluster. Silos have two seconds to answer.</summary>
    /// <param name="withDisks">Whether each silo is to measure its files, which reads the length of each.</param>
    Task<ClusterSummary> DescribeAsync(bool withDisks);

    /// <summary>Transfers the leadership of a group to another node.</summary>
    /// <param name="group">The number of a group, or the name of a channel.</param>
    /// <param name="to">The new leader's node; null for the node that leads the fewest channels.</param>
    /// <param name="dryRun">Only say what would be done.</param>
    Task<AdminResult> TransferAsync(string group, string? to, bool dryRun);

    /// <summary>Moves all leadership away from a node. The node leads nothing until it is added again.</summary>
    Task<AdminResult> DrainAsync(string node, bool dryRun);

    /// <summary>Makes a node a full member: it stays in the cluster, may lead, and gets its share of the replicas.</summary>
    Task<AdminResult> AddAsync(string node, bool dryRun);

    /// <summary>Spreads the replicas over the zones, and evenly over the nodes.</summary>
    Task<AdminResult> BalanceAsync(bool dryRun);

    /// <summary>Moves a node's replicas to other nodes, then removes it from the cluster.</summary>
    Task<AdminResult> RemoveAsync(string node, bool dryRun);
}

/// <summary>Operator actions on streaming clients, whichever server they are connected to.</summary>
public interface IClientAdministration
{
    /// <summary>Ends a client's session, subscriptions and connection. Durables stay; a healthy client may reconnect at once.</summary>
    Task<AdminResult> CloseAsync(string client, bool dryRun);

    /// <summary>Closes a connection; a healthy client reconnects at once.</summary>
    Task<AdminResult> CloseAsync(string serverId, ulong cid, bool dryRun);

    /// <summary>All clients or, with a question, those that read one consumer.</summary>
    Task<ClientCensus> ListAsync(ReaderQuestion? question = null);

    /// <summary>The hubs and regions that the clients of gateway processes cannot reach.</summary>
    Task<GatewayTroubles[]> ListGatewayTroublesAsync();
}
