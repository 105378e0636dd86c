using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.Settings;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Peers;

/// <summary>
/// The servers that a standby knows beyond its configuration. It takes over as a new server, and the one that has told it of them may be the one that is lost.
/// </summary>
public sealed class DiscoveredServers
{
    internal IReadOnlyList<RouteInfo> Routes { get; private init; } = [];

    internal IReadOnlyList<RouteUrl> Uplinks { get; private init; } = [];

    /// <summary>Lists those of a server that still runs.</summary>
    public static DiscoveredServers Of(IServiceProvider server) => new()
    {
        Routes = server.GetService<RouteMesh>()?.ListDiscovered() ?? [],
        Uplinks = server.GetService<UplinkClient>()?.Learned ?? [],
    };
}
