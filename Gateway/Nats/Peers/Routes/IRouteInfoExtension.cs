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
    /// <summary>Whether this server has tickets, and so exchanges a <see cref="RoutePeer.Proof"/> with the others.</summary>
    bool IssuesTickets => false;

    /// <summary>Returns a secret for a server that has logged in, which is added to the description in an INFO after the first. Null for none.</summary>
    /// <param name="holder">That server's <see cref="RoutePeer.Holder"/>.</param>
    string? IssueTicket(string holder) => null;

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

    /// <summary>Whether the peer has announced a proof, and not told it yet. Until then it is issued no ticket, and is not to be called.</summary>
    public bool OwesProof => Proof is "";

    /// <summary>The name under which the peer holds tickets and calls; a secret. Any caller can name another server's id, but not its proof.</summary>
    public string Holder => Proof is null ? ServerId : $"{ServerId} {Proof}";

    /// <summary>A secret that the peer tells only this server, after each login the same one. Null for a release that has none.</summary>
    internal string? Proof { get; init; }

    /// <summary>The peer's name, without its secret.</summary>
    public override string ToString() => ServerName;
}
