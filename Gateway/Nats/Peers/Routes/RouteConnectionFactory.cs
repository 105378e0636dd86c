using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>Serves connections to other servers, accepted or dialed.</summary>
internal sealed class RouteConnectionFactory(RouteMesh mesh, RouteAuthenticator authenticator, PeerServices services)
{
    /// <summary>Serves one connection until it ends.</summary>
    /// <param name="transport">The connection.</param>
    /// <param name="dialedUrl">The URL that this server dialed; null if the other server dialed.</param>
    /// <param name="isConfigured">Whether the configuration names the other server.</param>
    /// <param name="place">Is left when the other server has logged in and said who it is; null if this server dialed.</param>
    /// <param name="stopping">Closes the connection gracefully when cancelled.</param>
    public async Task<RouteConnection> RunAsync(
        IConnectionTransport transport, RouteUrl? dialedUrl, bool isConfigured, HandshakeSlot? place, CancellationToken stopping)
    {
        RouteConnection? route = null;
        using var outbound = services.CreateOutbound(transport, () => route);
        route = new RouteConnection(
            services.Ledger.NextId(), transport, outbound, services.Accounts.Global.Router, new ConnectionStatistics(Moment.Now(services.Time)))
        {
            DialedUrl = dialedUrl,
            IsConfigured = isConfigured,
            FeedsPeers = services.Options.Leaves.IsUsed,
            Rules = services.Options.Cluster?.Permissions is { } permissions ? new UserRules(permissions) : null,
        };
        route.Trace = services.CreateTrace(route);
        using var shutdown = stopping.Register(
            static state => ((RouteConnection)state!).CloseAfterFlush(ClosedReason.ServerShutdown), route);
        using var session = new RouteSession(route, transport, mesh, authenticator, services) { Place = place };
        await session.RunAsync();
        return route;
    }
}
