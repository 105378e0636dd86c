using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Grains.Replicas;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Ports;
using Bayou.Links;
using Bayou.Records.Encryption;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Announces over the routes where the replicas of this server are reached, and learns the same of the other Bayou servers. So a cluster needs only the
/// addresses of its routes.
/// </summary>
internal sealed partial class PeerAnnouncer(
    ServerOptions options, PeerLinks links, SiloPorts ports, PortAuthenticator authenticator, SiloAddresses silos, ReplicaHost replicas,
    ServerIdentity identity, PeerKeys keys,
    Action<string> refuseToRun, ILogger<PeerAnnouncer> logger, PayloadCipher? cipher = null, RouteCensus? census = null, StoreOrder? order = null)
    : IRouteInfoExtension
{
    private const string StartedKey = "started";
    private const int AllUses = (1 << (int)PortUse.Link) | (1 << (int)PortUse.Silo) | (1 << (int)PortUse.Gateway);

    private readonly long _started = identity.Start.Utc.ToUnixTimeMilliseconds();
    private readonly string _fingerprint = cipher is null ? "" : Convert.ToHexStringLower(cipher.Fingerprint.Span);
    private readonly string _previous = cipher is null ? "" : Convert.ToHexStringLower(cipher.PreviousFingerprint.Span);

    private string NodeId => options.Peers!.NodeId;

    private string ClusterId => options.Streaming.ClusterId;

    private bool IsByRoutes => options.Peers!.ByRoutes;

    /// <summary>The two ways to form a cluster do not mix: each has its own key for the name.</summary>
    private string NameKey => IsByRoutes ? PeerDescription.MemberKey : PeerDescription.NodeKey;

    public bool IssuesTickets => true;

    public string? IssueTicket(string holder) => authenticator.IssueTicket(holder).ToString("N");

    public void RenewTickets() => authenticator.RenewTickets();

    public JsonObject Describe()
    {
        if (options is { SiloPort: 0, Gateway.Cluster.Port: > 0 and var port })
        {
            // The monitoring pages show the address of each server, this one included.
            silos.Set(NodeId, ports.Silo, new LinkAddress(new IPEndPoint(ports.Silo.Address, port), authenticator.IssueTicket(identity.Id)));
        }

        var description = (IsByRoutes ? order?.Describe() : null) ?? [];
        description[NameKey] = NodeId;
        description[PeerDescription.LinkKey] = links.Endpoint?.Port;
        description[PeerDescription.AnswersKey] = 1;
        description[PeerDescription.GatewayPortKey] = ports.PortOf(PortUse.Gateway);
        description[PeerDescription.SiloKey] = ports.Silo.ToString();
        description[PeerDescription.GatewayKey] = ports.Gateway.ToString();
        var own = BitOf(PortUse.Link, options.PeerPort) | BitOf(PortUse.Silo, options.SiloPort) | BitOf(PortUse.Gateway, options.GatewayPort);
        description[PeerDescription.SharesKey] = authenticator.LocksOwnPorts ? AllUses : AllUses & ~own;
        description[PeerDescription.LocksKey] = authenticator.LocksOwnPorts ? own : 0;
        description[PeerDescription.FormedKey] = replicas.Cluster.ToString("N");
        description[PeerDescription.EmptyKey] = replicas.IsEmpty ? 1 : 0;
        description[PeerDescription.EncryptionKey] = _fingerprint;
        description[PeerDescription.PreviousKey] = _previous;
        if (options.Takeover.IsDone)
        {
            description[PeerDescription.TakenOverKey] = 1;
        }

        return description;

        static int BitOf(PortUse use, int configuredPort) => configuredPort > 0 ? 1 << (int)use : 0;
    }

    public void OnPeer(RoutePeer peer, JsonElement description)
    {
        if (IsByRoutes)
        {
            order?.OnPeer(peer, description);
        }

        if (PeerDescription.Find(description, PeerDescription.TakeoverKey, JsonValueKind.Object) is not null)
        {
            // This server is counted, or a server with a new disk would found an empty cluster meanwhile.
            census?.Add(peer.ServerId, peer.ServerName, RouteCensus.Takeover);
            return;
        }

        // Gateways, servers alone and other streaming clusters may be on the same routes.
        if ((PeerDescription.TextOf(description, PeerDescription.ClusterKey) ?? ClusterId) != ClusterId)
        {
            return;
        }

        // Releases that know no tickets cannot be members of a cluster that is formed by routes.
        if (!IsByRoutes && PeerDescription.LacksTickets(peer, description))
        {
            authenticator.Excuse(peer.ServerId, peer.ServerName, isGateway: PeerDescription.TextOf(description, PeerDescription.NodeKey) is null);
        }

        if (Announcement.TryRead(description, NameKey) is not { } announced)
        {
            return;
        }

        if (PeerDescription.NumberOf(description, PeerDescription.SharesKey) != 0 && PeerDescription.TextOf(description, RouteMesh.TicketKey) is null)
        {
            // The peer sends its description again right away, this time with its ticket.
            census?.Add(peer.ServerId, announced.Node);
        }
        else if (announced.Node == NodeId)
        {
            OnNamesake(peer, announced);
        }
        else if (!IsByRoutes && announced.Formed != Guid.Empty && replicas.Cluster is var formed && formed != Guid.Empty && formed != announced.Formed)
        {
            OnDouble(peer, announced);
        }
        else if (announced.Encryption != _fingerprint && !IsChanging(announced, PeerDescription.TextOf(description, PeerDescription.PreviousKey)))
        {
            OnOtherKey(peer, announced);
        }
        else
        {
            keys.Set(peer.ServerId, announced.Node, hasKey: announced.Encryption == _fingerprint);
            census?.Add(peer.ServerId, announced.Node);
            Connect(announced.Node, peer, description);
        }
    }

    /// <summary>Keeps the peer's addresses, which stay valid; the links notice the loss by themselves.</summary>
    public void OnPeerLost(RoutePeer peer)
    {
        authenticator.Forget(peer.ServerId);
        keys.Remove(peer.ServerId);
        census?.Remove(peer.ServerId);
        order?.OnPeerLost(peer);
    }

    private void Connect(string node, RoutePeer peer, JsonElement description)
    {
        if (PeerDescription.EndPointOf(description, PeerDescription.SiloKey) is not { } name)
        {
            // A released server is called at the address that Orleans has for it.
            silos.Remove(node);
        }
        else if (PeerDescription.AddressOf(peer, description, PortUse.Silo) is { } silo)
        {
            silos.Set(node, name, authenticator.Watch(peer.Holder, silo));
        }

        if (PeerDescription.AddressOf(peer, description, PortUse.Link) is { } link)
        {
            LogPeer(node, link);
            links.SetAddress(node, authenticator.Watch(peer.Holder, link));
        }
    }

    /// <summary>Ends the later started of two servers with the same node id, since the earlier one may be serving.</summary>
    private void OnNamesake(RoutePeer peer, Announcement announced)
    {
        if (IsLater(peer, announced))
        {
            refuseToRun($"another server of cluster {ClusterId} has the node id {NodeId}: {peer.ServerName} at {peer.Address}");
        }
        else
        {
            LogNamesake(NodeId, peer.ServerName);
        }
    }

    /// <summary>Two clusters were formed under one streaming id. Clients must not meet both: the server that came later leaves.</summary>
    private void OnDouble(RoutePeer peer, Announcement announced)
    {
        if (IsLater(peer, announced))
        {
            refuseToRun(
                $"node {announced.Node} at {peer.Address} belongs to another cluster of id {ClusterId}, formed apart from the one in this data directory: "
                + "bootstrap one server only, and have the others join it with data directories that are new");
        }
        else
        {
            LogDouble(peer.ServerName, announced.Node, ClusterId);
        }
    }

    /// <summary>
    /// Whether one of two servers has the key that replaces the other's, or the first key of a cluster that has run without. Released servers announce no
    /// previous key, and take no part in a change.
    /// </summary>
    private bool IsChanging(Announcement announced, string? previous) => previous is not null && (
        announced.Encryption.Length == 0 ? announced.Formed != Guid.Empty
        : _fingerprint.Length == 0 ? replicas.Cluster != Guid.Empty
        : previous == _fingerprint || _previous == announced.Encryption);

    /// <summary>Reports another encryption key, since clients of one server could not read what those of the other publish.</summary>
    private void OnOtherKey(RoutePeer peer, Announcement announced)
    {
        // nats-server lets each server have its own key, so such a configuration must not end the process.
        census?.Add(peer.ServerId, announced.Node, "has another encryption key");
        if (!IsByRoutes && IsLater(peer, announced))
        {
            refuseToRun($"node {announced.Node} at {peer.Address} has another encryption_key than this one, or only one of the two has any");
        }
        else
        {
            LogOtherKey(peer.ServerName, announced.Node);
        }
    }

    private bool IsLater(RoutePeer peer, Announcement announced) =>
        _started > announced.Started || (_started == announced.Started && string.CompareOrdinal(identity.Id, peer.ServerId) > 0);

    [LoggerMessage(5101, LogLevel.Debug, "Peer {Node} is at {Address}")]
    private partial void LogPeer(string node, LinkAddress address);

    [LoggerMessage(5103, LogLevel.Error, "Duplicate node_id {Node}: server {Server} started with the node_id of this server")]
    private partial void LogNamesake(string node, string server);

    [LoggerMessage(5104, LogLevel.Error, "Server {Server}, node {Node}, started with data of another cluster with the id {ClusterId}")]
    private partial void LogDouble(string server, string node, string clusterId);

    [LoggerMessage(5106, LogLevel.Error,
        "Encryption keys differ: server {Server}, node {Node}, started with another encryption_key, or only one of the two servers has a key")]
    private partial void LogOtherKey(string server, string node);

    private sealed record Announcement(string Node, Guid Formed, long Started, string Encryption)
    {
        /// <summary>Reads the description that a server sent of itself; null if it is no peer. Later versions may say more.</summary>
        public static Announcement? TryRead(JsonElement description, string nameKey) =>
            PeerDescription.TextOf(description, nameKey) is { Length: > 0 } node
                ? new Announcement(
                    node, FormedOf(description), PeerDescription.NumberOf(description, StartedKey),
                    PeerDescription.TextOf(description, PeerDescription.EncryptionKey) ?? "")
                : null;

        private static Guid FormedOf(JsonElement description) =>
            Guid.TryParse(PeerDescription.TextOf(description, PeerDescription.FormedKey), out var formed) ? formed : Guid.Empty;
    }
}
