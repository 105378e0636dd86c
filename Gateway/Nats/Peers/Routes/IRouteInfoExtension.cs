using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>
/// Lets another part of the server exchange data with its counterparts on the other servers of the cluster, as a JSON object in the routes' INFO that
/// NATS servers ignore. Register one as a service.
/// </summary>
/// <remarks>Calls come one at a time and in order. They must neither block nor throw.</remarks>
public interface IRouteInfoExtension
{
    /// <summary>Returns a secret for a server that has logged in, which is added to the description in an INFO after the first. Null for none.</summary>
    string? IssueTicket(string serverId) => null;

    /// <summary>Ends all tickets, since a login under which one may have been issued is no longer valid.</summary>
    void RenewTickets()
    {
    }

    /// <summary>Describes this server to others; call <see cref="RouteMesh.Announce"/> when it has changed. Null for nothing.</summary>
    JsonObject? Describe();

    /// <summary>Another Bayou server has established a route to this one, or has changed its description.</summary>
    void OnPeer(RoutePeer peer, JsonElement description);

    /// <summary>The route to the peer is gone. The peer may come back.</summary>
    void OnPeerLost(RoutePeer peer);
}

/// <summary>Another server of the cluster that has a route to this one.</summary>
/// <param name="ServerId">Unique; a new one with each start of the process.</param>
/// <param name="ServerName">The server's name, unique in the cluster.</param>
/// <param name="Address">The server's address as this server sees it; null if unknown.</param>
public sealed record RoutePeer(string ServerId, string ServerName, IPAddress? Address)
{
    /// <summary>The endpoint at which this server reaches the peer's route port; null if unknown.</summary>
    public EndPoint? RoutePort { get; init; }

    /// <summary>The version of nats-server that the peer names in its INFO; null if that is no version.</summary>
    public Version? NatsVersion { get; init; }
}
