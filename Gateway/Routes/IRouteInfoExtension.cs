using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Bayou.Gateway.Routes;

/// <summary>
/// Lets another part of the server exchange what it likes with its likes on the servers of the cluster, over their routes: a JSON
/// object in INFO that NATS servers ignore. Register one as a service.
/// </summary>
/// <remarks>Calls come one at a time and in order. They must neither block nor throw.</remarks>
public interface IRouteInfoExtension
{
    /// <summary>A secret that is added to the description for servers that have logged in, in an INFO after the first. Null for none.</summary>
    string? Ticket => null;

    /// <summary>Describes this server to others; call <see cref="RouteMesh.Announce"/> when it has changed. Null for nothing.</summary>
    JsonObject? Describe();

    /// <summary>Another Bayou server has a route to this one, or tells something else than before.</summary>
    void OnPeer(RoutePeer peer, JsonElement description);

    /// <summary>The route to it is gone. It may come back.</summary>
    void OnPeerLost(RoutePeer peer);
}

/// <summary>Another server of the cluster that has a route to this one.</summary>
/// <param name="ServerId">Unique; a new one with each start of the process.</param>
/// <param name="ServerName">Its name, which the cluster does not have twice.</param>
/// <param name="Address">Its address as this server sees it; null where that is not known.</param>
public sealed record RoutePeer(string ServerId, string ServerName, IPAddress? Address)
{
    /// <summary>Where this server reaches the port of its routes; null where that is not known.</summary>
    public EndPoint? RoutePort { get; init; }
}
