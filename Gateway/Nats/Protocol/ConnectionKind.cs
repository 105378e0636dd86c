namespace Bayou.Gateway.Protocol;

/// <summary>The parties at the other end of connections. All kinds but <see cref="Client"/> are peers: other servers.</summary>
public enum ConnectionKind
{
    Client,

    /// <summary>Another server of the cluster.</summary>
    Route,

    /// <summary>The NATS server of which this server is a client.</summary>
    Uplink,

    /// <summary>A server of another system, joined in one account: a leaf node of this server, or its hub.</summary>
    Leaf,

    /// <summary>A server of another cluster of the super-cluster. nats-server calls such a connection a gateway.</summary>
    SuperCluster,
}
