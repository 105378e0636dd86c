using System.Net;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Membership;
using Bayou.Grains.Replicas;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Ports;
using Bayou.Links;
using Bayou.Records;
using Bayou.Records.Network;
using Bayou.Replication;
using Bayou.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>Services that connect a server to others: links between the replicas, ports for Orleans, and announcements over the routes.</summary>
internal static class ClusterServices
{
    /// <summary>The cluster settings that follow from the options alone.</summary>
    public static ClusterSettings SettingsOf(ServerOptions options) => options.Peers is { } peers
        ? new ClusterSettings
        {
            Name = peers.NodeId,
            Peers = peers.Peers,
            MayFound = peers.Bootstrap || peers.Peers.Count > 0,
            Awaited = options.Takeover.Awaited,
            StreamingId = options.Streaming.ClusterId,
        }
        : ClusterSettings.Alone with { StreamingId = options.Streaming.ClusterId };

    /// <summary>The cluster settings, plus neighbours from the routes and failures from the links.</summary>
    public static ClusterSettings SettingsOf(ServerOptions options, IServiceProvider services) => options.Peers is null
        ? SettingsOf(options)
        : SettingsOf(options) with
        {
            Neighbours = services.GetService<RouteCensus>() is { } census ? census.Count : null,
            FailureOf = services.GetRequiredService<PeerLinks>().FailureOf,
        };

    /// <summary>Adds the cluster services that the options ask for. A server alone gets only a name for its silo.</summary>
    public static IServiceCollection AddNeighbours(this IServiceCollection services, ServerOptions options, ISiloStore store)
    {
        services.AddSingleton<SiloAddresses>();
        services.AddSingleton<PortAuthenticator>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<SiloSockets>(provider, PortUse.Silo, options.Peers is not { ByRoutes: true }));
        services.AddSingleton(provider => OpenSiloPorts(options, provider.GetRequiredService<INetwork>(), provider));
        if (options.Gateway.Cluster is not null)
        {
            services.AddForeignClients(options, store);
        }

        return options.Peers is null ? services : services.AddPeers(options);
    }

    /// <summary>Returns an action that logs a reason and ends the process, for a server that must not run beside others.</summary>
    public static Action<string> Leave(IServiceProvider provider) => reason =>
    {
        ServerLog.CannotRun(provider.GetRequiredService<ILoggerFactory>().CreateLogger(ServerHost.LogCategory), reason);
        provider.GetRequiredService<ProcessExit>()(1);
    };

    private static SiloPorts OpenSiloPorts(ServerOptions options, INetwork network, IServiceProvider provider) => new(
        options is { Peers: not null, Gateway.Cluster: { } cluster }
            ? AdvertisedAddress.Find(cluster, options.Gateway.Uplink.Urls, network)
            : IPAddress.Loopback,
        OwnPort(options, options.SiloPort, network),
        OwnPort(options, options.GatewayPort, network),
        provider.GetRequiredService<SiloSockets>(),
        provider.GetRequiredService<PortAuthenticator>(),
        network,
        provider.GetRequiredService<TimeProvider>(),
        provider.GetRequiredService<ILogger<SiloPorts>>());

    private static void AddForeignClients(this IServiceCollection services, ServerOptions options, ISiloStore store)
    {
        var hasPlace = options.Peers is not { ByRoutes: true } || store.Groups.Any(static group => group.Group != GroupId.Metadata);
        services.AddSingleton(provider => new StoreOrder(
            options.Streaming,
            hasPlace ? store.Identity.Silo : Guid.Empty,
            provider.GetRequiredService<TimeProvider>().GetUtcNow(),
            name => provider.GetRequiredService<ReplicaHost>().IsMember(name)));
        services.AddHostedService<ForeignClients>();
        if (options.Peers is null)
        {
            services.AddSingleton<IRouteInfoExtension>(static provider => provider.GetRequiredService<StoreOrder>());
        }
    }

    private static IServiceCollection AddPeers(this IServiceCollection services, ServerOptions options)
    {
        services.AddSingleton(provider => new PeerLinks(
            new LinkOptions
            {
                ClusterId = options.Streaming.ClusterId,
                Name = options.Peers!.NodeId,
                Network = provider.GetRequiredService<INetwork>(),
                Listen = OwnPort(options, options.PeerPort, provider.GetRequiredService<INetwork>()),
                Admit = AdmitterOfLinks(provider.GetRequiredService<PortAuthenticator>()),
                Encryption = options.Gateway.Cluster?.Tls is null ? null : ClusterTls.ForLinks(provider.GetRequiredService<ReloadableSettings>()),
            },
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<PeerLinks>>()));
        services.AddSingleton<IPeerNetwork>(static provider => provider.GetRequiredService<PeerLinks>());
        services.AddSingleton<SharedPort>();
        services.AddSingleton<IRoutePort>(static provider => provider.GetRequiredService<SharedPort>());
        services.AddSingleton<IRouteInfoExtension>(provider => ActivatorUtilities.CreateInstance<PeerAnnouncer>(provider, options, Leave(provider)));
        if (options.Peers!.ByRoutes)
        {
            services.AddSingleton(static provider =>
            {
                // Resolved late, since the routes depend on this server's announcer. Then cached: the replicas still count servers while the container is
                // disposed of.
                var routes = new Lazy<RouteMesh>(provider.GetRequiredService<RouteMesh>);
                return new RouteCensus(() => routes.Value.Survey());
            });
        }

        if (options.Gateway is { Uplink: { IsUsed: true } uplink, Cluster: { } cluster })
        {
            services.AddHostedService(provider => ActivatorUtilities.CreateInstance<PeerFinder>(
                provider, AdvertisedAddress.Find(cluster, uplink.Urls, provider.GetRequiredService<INetwork>()), options.Streaming.ClusterId));
        }

        services.AddSingleton<DeathWatch>();
        services.AddHostedService(static provider => provider.GetRequiredService<DeathWatch>());
        services.AddHostedService<QuorumMonitor>();
        return services.AddSingleton<IResponderLease>(static provider => new ResponderLease(new Lazy<ReplicaHost>(provider.GetRequiredService<ReplicaHost>)));
    }

    private static Action<ISocket, Action<ISocket>> AdmitterOfLinks(PortAuthenticator authenticator) =>
        (caller, take) => authenticator.Admit(PortUse.Link, caller, take);

    /// <summary>
    /// An endpoint to listen on besides the route port; null for none. It is the configured port, or any free one in a cluster that may have released servers,
    /// which cannot call the route port. A peer calls the address that this server's route came from, which may be IPv4 or IPv6.
    /// </summary>
    private static IPEndPoint? OwnPort(ServerOptions options, int configured, INetwork network)
    {
        var address = options.Gateway.Cluster?.Host switch
        {
            null => IPAddress.Loopback,
            var host when host.Equals(IPAddress.IPv6Any) || (host.Equals(IPAddress.Any) && network.HasIPv6) => IPAddress.IPv6Any,
            var host => host,
        };
        return options.Peers is null || (options.Peers.ByRoutes && configured == 0) ? null : new IPEndPoint(address, configured);
    }
}
