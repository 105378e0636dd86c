using System.Net;
using System.Net.Sockets;
using Bayou.Gateway;
using Bayou.Gateway.Routes;
using Bayou.Gateway.Routing;
using Bayou.Grains.Membership;
using Bayou.Grains.Replicas;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Ports;
using Bayou.Links;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>Services between a server and others: links between the replicas, ports for Orleans, and what they tell each other over the routes.</summary>
internal static class ClusterServices
{
    /// <summary>This server among its peers, as far as the options say it.</summary>
    public static ClusterSettings SettingsOf(ServerOptions options) => options.Peers is { } peers
        ? new ClusterSettings
        {
            Name = peers.NodeId,
            Peers = peers.Peers,
            MayFound = peers.Bootstrap || peers.Peers.Count > 0,
            StreamingId = options.Streaming.ClusterId,
        }
        : ClusterSettings.Alone with { StreamingId = options.Streaming.ClusterId };

    /// <summary>The same with what links and routes know.</summary>
    public static ClusterSettings SettingsOf(ServerOptions options, IServiceProvider services) => options.Peers is null
        ? SettingsOf(options)
        : SettingsOf(options) with
        {
            Neighbours = services.GetService<RouteCensus>() is { } census ? census.Count : null,
            FailureOf = services.GetRequiredService<PeerLinks>().FailureOf,
        };

    /// <summary>Adds what the options ask for, from nothing but a name for the silo of a server alone.</summary>
    public static IServiceCollection AddNeighbours(this IServiceCollection services, ServerOptions options, ISiloStore store)
    {
        services.AddSingleton<SiloAddresses>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<SiloSockets>(provider, PortUse.Silo, options.Peers is not { ByRoutes: true }));
        services.AddSingleton(provider => new SiloPorts(
            options is { Peers: not null, Gateway.Cluster: { } cluster } ? AdvertisedAddress.Find(cluster, options.Gateway.Uplink.Urls) : IPAddress.Loopback,
            OwnPort(options, options.SiloPort),
            OwnPort(options, options.GatewayPort),
            provider.GetRequiredService<SiloSockets>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<SiloPorts>>()));
        if (options.Gateway.Cluster is not null)
        {
            services.AddForeignClients(options, store);
        }

        return options.Peers is null ? services : services.AddPeers(options);
    }

    /// <summary>Ends the process because it must not run beside others; takes the reason.</summary>
    public static Action<string> Leave(IServiceProvider provider) => reason =>
    {
        ServerLog.CannotRun(provider.GetRequiredService<ILoggerFactory>().CreateLogger(ServerHost.LogCategory), reason);

        provider.FlushLogs();
        Environment.Exit(1);
    };

    private static void AddForeignClients(this IServiceCollection services, ServerOptions options, ISiloStore store)
    {
        var hasPlace = options.Peers is not { ByRoutes: true } || store.Groups.Any(static group => group.Group != GroupId.Metadata);
        services.AddSingleton(provider => new StoreOrder(
            options.Streaming,
            hasPlace ? store.Identity.Silo : Guid.Empty,
            TimeProvider.System.GetUtcNow(),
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
                Listen = OwnPort(options, options.PeerPort),
                Encryption = options.Gateway.Cluster?.Tls is null ? null : ClusterTls.ForLinks(provider.GetRequiredService<CurrentSettings>()),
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
                // Looked up late, since the routes need what announces this server. Then kept: the replicas still count while the container is disposed of.
                var routes = new Lazy<RouteMesh>(provider.GetRequiredService<RouteMesh>);
                return new RouteCensus(() => routes.Value.Survey());
            });
        }

        if (options.Gateway is { Uplink: { IsUsed: true } uplink, Cluster: { } cluster })
        {
            services.AddHostedService(provider => ActivatorUtilities.CreateInstance<PeerFinder>(
                provider, AdvertisedAddress.Find(cluster, uplink.Urls), options.Streaming.ClusterId));
        }

        services.AddSingleton<DeathWatch>();
        services.AddHostedService(static provider => provider.GetRequiredService<DeathWatch>());
        services.AddHostedService<MajorityWatch>();
        return services.AddSingleton<IForeignTurn>(static provider => new ForeignTurn(new Lazy<ReplicaHost>(provider.GetRequiredService<ReplicaHost>)));
    }

    /// <summary>
    /// A port besides that of the routes: where one is configured, and any free one in a cluster that may have released servers, which call no other. A peer
    /// calls the address from which its route came, of whatever family that is.
    /// </summary>
    private static IPEndPoint? OwnPort(ServerOptions options, int configured) => options.Peers is null || (options.Peers.ByRoutes && configured == 0)
        ? null
        : new IPEndPoint(
            options.Gateway.Cluster?.Host switch
            {
                null => IPAddress.Loopback,
                var host when host.Equals(IPAddress.IPv6Any) || (host.Equals(IPAddress.Any) && Socket.OSSupportsIPv6) => IPAddress.IPv6Any,
                var host => host,
            },
            configured);
}
