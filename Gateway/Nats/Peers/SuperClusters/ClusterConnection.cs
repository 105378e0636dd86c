using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>A connection between this server and one of another cluster, from the end of the handshake on.</summary>
internal sealed class ClusterConnection(
    ConnectionId id, PacedTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics, ClusterTerms terms)
    : ClusterPeer(id, transport, outbound, router, statistics, terms)
{
    /// <summary>The CONNECT of the server that dialed, which a reload checks again; null if that is this one.</summary>
    public ClusterConnect? Login { get; init; }

    /// <summary>Null if the connection is not encrypted.</summary>
    public TlsPeer? Tls { get; init; }

    /// <summary>Whether this server has dialed, and so sends messages.</summary>
    public bool IsOutbound => Login is null;

    /// <summary>The read loop, once the connection is served.</summary>
    public ConnectionReader? Reader { get; set; }

    /// <summary>Lets a slow store slow the connection down. Otherwise messages without a reply subject would be lost.</summary>
    public override IReadControl? ReadControl => Reader;

    /// <summary>The connection's name in log lines.</summary>
    public override string ToString() => $"{RemoteEndPoint} - gid:{Id}";
}
