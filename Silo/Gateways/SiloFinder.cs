using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Peers.Routes;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Ports;
using Bayou.Links;
using Orleans.Messaging;

namespace Bayou.Silo.Gateways;

/// <summary>
/// Tells Orleans and the links which silos a gateway may call: those that announce their addresses over its routes. So a gateway needs only the addresses of
/// its routes.
/// </summary>
internal sealed class SiloFinder(StreamingOptions streaming, LinkedChannels links, SiloAddresses addresses, PortAuthenticator authenticator, SiloKeys keys)
    : IRouteInfoExtension, IGatewayListProvider
{
    private readonly ConcurrentDictionary<string, IPEndPoint> _silos = new(StringComparer.Ordinal);

    /// <summary>Node names of the silos that answer over links, by server id.</summary>
    private readonly ConcurrentDictionary<string, string> _nodes = new(StringComparer.Ordinal);
    private volatile IList<Uri> _last = [];

    /// <inheritdoc/>
    public TimeSpan MaxStaleness => TimeSpan.FromSeconds(1);

    /// <inheritdoc/>
    public bool IsUpdatable => true;

    public bool IssuesTickets => true;

    /// <summary>No server calls a gateway, so the ticket is not sent. Issuing it keeps this gateway's calls to that server through a renewal.</summary>
    public string? IssueTicket(string holder)
    {
        authenticator.IssueTicket(holder);
        return null;
    }

    public void RenewTickets() => authenticator.RenewTickets();

    public JsonObject Describe() => new() { [PeerDescription.RoleKey] = PeerDescription.GatewayRole, [PeerDescription.LocksKey] = 0 };

    public void OnPeer(RoutePeer peer, JsonElement description)
    {
        if (PeerDescription.TextOf(description, PeerDescription.ClusterKey) != streaming.ClusterId
            || PeerDescription.AddressOf(peer, description, PortUse.Gateway) is not { } address)
        {
            return;
        }

        // A released server has no name for its silo besides its address.
        var name = PeerDescription.EndPointOf(description, PeerDescription.GatewayKey) ?? address.EndPoint as IPEndPoint;
        var node = PeerDescription.TextOf(description, PeerDescription.NodeKey) ?? PeerDescription.TextOf(description, PeerDescription.MemberKey);
        if (name is null || node is null)
        {
            return;
        }

        if (!keys.TryAdd(peer, description))
        {
            // Orleans would call the address of this server's predecessor.
            addresses.Remove(node);
            return;
        }

        // The link ends with the route, but Orleans keeps its connection.
        addresses.Set(node, name, authenticator.Watch(peer.Holder, address));
        _silos[peer.ServerId] = name;
        if (PeerDescription.NumberOf(description, PeerDescription.AnswersKey) > 0 && PeerDescription.AddressOf(peer, description, PortUse.Link) is { } link)
        {
            _nodes[peer.ServerId] = node;
            links.Set(node, link);
        }
    }

    public void OnPeerLost(RoutePeer peer)
    {
        keys.Remove(peer);
        _silos.TryRemove(peer.ServerId, out _);
        if (_nodes.TryRemove(peer.ServerId, out var node) && !_nodes.Values.Contains(node))
        {
            links.Remove(node);
        }
    }

    /// <summary>The addresses of the silos, for the log.</summary>
    public override string ToString() => _silos.IsEmpty ? "no route to one" : string.Join(", ", _silos.Values.Select(silo => addresses.Find(silo)));

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    /// <summary>
    /// Lists the known silos, without those that hang: Orleans would go on sending a share of all calls through them. If none is left, returns the last list,
    /// since Orleans gives up on an empty one.
    /// </summary>
    public Task<IList<Uri>> GetGateways()
    {
        IList<Uri> found =
            [.. _silos.Where(silo => !(_nodes.TryGetValue(silo.Key, out var node) && links.IsHanging(node))).Select(static silo => silo.Value.ToGatewayUri())];
        return Task.FromResult(found.Count > 0 ? _last = found : _last);
    }
}
