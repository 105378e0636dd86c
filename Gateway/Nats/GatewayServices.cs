using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Listeners;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Callouts;
using Bayou.Gateway.SystemServices.Claims;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Gateway.Transports.WebSockets;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Limits;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NATS.NKeys;

namespace Bayou.Gateway;

/// <summary>Adds the NATS server to an ASP.NET host.</summary>
public static class GatewayServices
{
    /// <summary>
    /// Adds the server and its listening addresses: for clients, and where they are configured for monitoring and for other servers.
    /// Map the pages with <see cref="MonitoringEndpoints.MapMonitoring"/>.
    /// </summary>
    public static IServiceCollection AddGateway(this IServiceCollection services, GatewayOptions options)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(SystemNetwork.Instance);
        services.TryAddSingleton(options);
        services.TryAddSingleton<ReloadableSettings>();
        services.TryAddSingleton<CurrentSettings>(static provider => provider.GetRequiredService<ReloadableSettings>());
        GatewayLoggers.Add(services);
        services.TryAddSingleton(provider => new ServerIdentity(
            options.ServerName,
            Moment.Now(provider.GetRequiredService<TimeProvider>()),
            options.Callout is not null || options.Operator.IsUsed ? ServerIdentity.NewKey(PrefixByte.Server) : null));
        services.TryAddSingleton(new ConnectionRegistry(options.MaxClosedClients));
        services.TryAddSingleton(static provider => provider.GetRequiredService<ConnectionRegistry>().Refusals);
        services.TryAddSingleton<PasswordChecks>();
        services.TryAddSingleton<CalloutMessages>();
        services.TryAddSingleton<CalloutClient>();
        services.TryAddSingleton(provider => CreateUrls(provider.GetRequiredService<AdvertisedAddresses>(), options));
        services.TryAddSingleton(CreateDescription);
        services.TryAddSingleton(CreateConnectionServices);
        services.TryAddSingleton(CreateLoginServices);
        services.TryAddSingleton<ClientServices>();
        services.TryAddSingleton<PeerServices>();
        services.TryAddSingleton<PeerConnector>();
        services.TryAddSingleton<ClientConnectionHandler>();
        services.TryAddSingleton(static provider => new InProcessClients(provider.GetRequiredService<ClientConnectionHandler>()));
        services.TryAddSingleton(static provider => new ClientDrain(
            provider.GetRequiredService<GatewayListeners>(), provider.GetRequiredService<InProcessClients>(),
            provider.GetRequiredService<ConnectionRegistry>(), provider.GetService<RouteMesh>(),
            provider.GetService<LeafServer>(), provider.GetService<SuperClusterMesh>(),
            provider.GetRequiredService<TimeProvider>()));
        services.AddHostedService(static provider => provider.GetRequiredService<ClientDrain>());
        services.AddHostedService<MatchSweeper>();
        services.TryAddSingleton(CreateLameDuck);
        services.TryAddSingleton(CreateReload);
        services.AddMonitoringPages();
        AddListeners(services, options);
        services.AddHostedService<RevocationWatch>();
        if (options.Cluster is { } cluster)
        {
            AddCluster(services, cluster);
        }

        if (options.Cluster is not null || options.Leaves.IsUsed || options.SuperCluster.IsUsed)
        {
            services.TryAddSingleton(provider => new LocalInterest(options.Leaves.IsUsed, options.SuperCluster is { IsUsed: true, Name: var name }
                ? new ReplyWays(name, provider.GetRequiredService<ServerIdentity>().Id, provider.GetRequiredService<TimeProvider>())
                : null)
            {
                OffersLongAcks = options.Leaves.IsUsed && options.JetStream.HasLongAckSubjects is not false,
            });
        }

        if (options.SuperCluster.IsUsed)
        {
            AddSuperCluster(services);
        }

        if (options.Leaves.IsUsed)
        {
            AddLeaves(services);
        }

        if (options.Operator.IsUsed)
        {
            services.TryAddSingleton<IAccountReload>(static provider => provider.GetRequiredService<GatewayReload>());
            services.TryAddSingleton<AccountStore>();
            services.AddHostedService<ClaimsService>();
            services.AddHostedService<SignatureCheck>();
        }

        if (options.Uplink is { IsUsed: true } uplink)
        {
            AddUplink(services, uplink);
        }

        services.TryAddSingleton(static provider => new SubjectRouter(provider.GetService<LocalInterest>(), provider.GetService<Uplink>()));
        services.TryAddSingleton(CreateAccounts);
        services.TryAddSingleton<IStorageQuotas>(static provider => provider.GetRequiredService<AccountTable>());
        services.TryAddSingleton<LimitCounts>();
        return services;
    }

    private static void AddListeners(IServiceCollection services, GatewayOptions options)
    {
        var endpoints = ConfiguredEndpoints.Of(options);
        var room = new ConnectionLimiter(options.MaxSockets);
        services.TryAddSingleton(endpoints);
        services.TryAddSingleton(room);
        services.TryAddSingleton<SocketTransportFactory>();
        services.TryAddSingleton<GatewayListeners>();
        services.AddSingleton<IConnectionListenerFactory>(static provider => provider.GetRequiredService<GatewayListeners>());
        services.TryAddSingleton(
            static provider => new GatewayEndpoints(provider.GetRequiredService<GatewayListeners>(), provider.GetRequiredService<ConfiguredEndpoints>()));
        services.TryAddSingleton(static provider => CreateAddresses(
            provider.GetRequiredService<CurrentSettings>(), provider.GetRequiredService<GatewayEndpoints>(), provider.GetRequiredService<INetwork>()));
        services.AddSingleton<ReceiveBufferPool>();
        services.AddSingleton<IMemoryPoolFactory<byte>>(static provider => provider.GetRequiredService<ReceiveBufferPool>());
        services.AddSingleton<IStartupFilter, HandshakeEnd>();
        services.Configure<SocketTransportOptions>(ConfigureTransport);
        services.Configure<KestrelServerOptions>(kestrel => ConfigureListeners(kestrel, endpoints, options, room));
    }

    private static void AddCluster(IServiceCollection services, ClusterOptions options)
    {
        services.TryAddSingleton(options);
        services.TryAddSingleton(CreateMesh);
        services.TryAddSingleton<RouteAuthenticator>();
        services.TryAddSingleton<RouteConnectionFactory>();
        services.TryAddSingleton<RouteConnectionHandler>();
        services.TryAddSingleton<RouteDialer>();
        services.AddHostedService<RouteServer>();
    }

    private static void AddSuperCluster(IServiceCollection services)
    {
        services.TryAddSingleton<ClusterDescription>();
        services.TryAddSingleton(static provider => new SuperClusterMesh(
            provider.GetRequiredService<ReloadableSettings>(), provider.GetRequiredService<LocalInterest>(),
            provider.GetRequiredService<ClusterDescription>(), provider.GetService<RouteMesh>()));
        services.TryAddSingleton<ClusterServices>();
        services.TryAddSingleton<ClusterAcceptor>();
        services.AddHostedService<SuperClusterServer>();
    }

    private static void AddLeaves(IServiceCollection services)
    {
        services.TryAddSingleton<LeafDescription>();
        services.TryAddSingleton<LeafRegistry>();
        services.TryAddSingleton(static provider => new HubConnections(provider.GetRequiredService<LeafRegistry>())
        {
            ListDialers = () => provider.GetRequiredService<LeafServer>().Dialers,
        });
        services.TryAddSingleton<LeafServices>();
        services.TryAddSingleton<LeafAcceptor>();
        services.TryAddSingleton<LeafConnectionHandler>();
        services.TryAddSingleton<LeafServer>();
        services.TryAddSingleton(static provider => provider.GetRequiredService<ConnectionRegistry>().Ledger);
        services.AddHostedService(static provider => provider.GetRequiredService<LeafServer>());
    }

    private static void AddUplink(IServiceCollection services, UplinkOptions options)
    {
        services.TryAddSingleton(static provider => new Uplink(provider.GetService<IResponderLease>()));
        services.TryAddSingleton(provider => new UplinkClient(
            options,
            provider.GetRequiredService<Uplink>(),
            new UplinkConnector(options, provider.GetRequiredService<ServerIdentity>().Name, provider.GetRequiredService<PeerConnector>()),
            provider.GetRequiredService<PeerServices>())
        {
            Learned = provider.GetService<DiscoveredServers>()?.Uplinks ?? [],
        });
        services.AddHostedService(static provider => provider.GetRequiredService<UplinkClient>());
    }

    private static AccountTable CreateAccounts(IServiceProvider provider)
    {
        var servesRoutes = provider.GetService<StreamingOptions>() is { FaultToleranceGroup.Length: > 0 } or { IsPartitioned: true };
        var accounts = new AccountTable(
            provider.GetRequiredService<SubjectRouter>(), provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<LimitCounts>())
        {
            ServerName = provider.GetRequiredService<ServerIdentity>().Name,
            HasRemoteClients = servesRoutes || provider.GetRequiredService<SubjectRouter>().HasClusters,
            ServesRoutes = servesRoutes,
        };
        var settings = provider.GetRequiredService<ReloadableSettings>().Now;
        accounts.Apply(settings.Options, settings.Accounts?.Options);
        return accounts;
    }

    private static AdvertisedAddresses CreateAddresses(CurrentSettings settings, GatewayEndpoints endpoints, INetwork network) =>
        new(settings, () => endpoints.Client.Port, () => endpoints.Cluster?.Port ?? 0)
        {
            Network = network,
            WebSocketPort = () => endpoints.WebSocket?.Port ?? 0,
            LeafPort = () => endpoints.Leaves?.Port ?? 0,
            SuperClusterPort = () => endpoints.SuperCluster?.Port ?? 0,
        };

    private static ClientUrls CreateUrls(AdvertisedAddresses addresses, GatewayOptions options) => new(addresses.FindClientUrls)
    {
        WebSockets = options.WebSocket.Port is null ? null : new ClientUrls(addresses.FindWebSocketUrls),
    };

    private static RouteMesh CreateMesh(IServiceProvider provider) => new(
        provider.GetRequiredService<ReloadableSettings>(),
        provider.GetRequiredService<ClusterOptions>(),
        provider.GetRequiredService<ServerIdentity>(),
        provider.GetRequiredService<AdvertisedAddresses>(),
        provider.GetRequiredService<LocalInterest>(),
        provider.GetRequiredService<ClientUrls>(),
        provider.GetService<IRouteInfoExtension>(),
        provider.GetRequiredService<TimeProvider>(),
        provider.GetRequiredService<ILogger<RouteMesh>>(),
        provider.GetService<StreamingOptions>()?.ClusterId,
        provider.GetService<IResponderLease>(),
        provider.GetService<StreamingOptions>()?.DiscoverPrefix)
    {
        Claim = provider.GetService<StreamingClaim>(),
    };

    private static ServerDescription CreateDescription(IServiceProvider provider) => new(
        provider.GetRequiredService<ReloadableSettings>(),
        provider.GetRequiredService<ServerIdentity>(),
        provider.GetRequiredService<AdvertisedAddresses>(),
        provider.GetRequiredService<ConnectionRegistry>(),
        provider.GetRequiredService<ClientUrls>(),
        FindClusterName(provider));

    private static IClusterName? FindClusterName(IServiceProvider provider) =>
        (IClusterName?)provider.GetService<RouteMesh>() ?? provider.GetService<SuperClusterMesh>();

    private static ConnectionServices CreateConnectionServices(IServiceProvider provider)
    {
        var (settings, time) = (provider.GetRequiredService<CurrentSettings>(), provider.GetRequiredService<TimeProvider>());
        var traces = new TraceReporter(
            settings, provider.GetRequiredService<ServerIdentity>(), provider.GetRequiredService<AdvertisedAddresses>(), FindClusterName(provider), time);
        return new(settings, provider.GetRequiredService<ConnectionRegistry>().Ledger, traces, time, provider.GetRequiredService<ILogger<ClientConnection>>());
    }

    private static LoginServices CreateLoginServices(IServiceProvider provider) => new(
        provider.GetRequiredService<ReloadableSettings>(),
        provider.GetRequiredService<AccountTable>(),
        provider.GetRequiredService<PasswordChecks>(),
        provider.GetRequiredService<CalloutClient>(),
        provider.GetRequiredService<RefusalCounts>(),
        provider.GetRequiredService<TimeProvider>(),
        provider.GetRequiredService<ILogger<ClientConnection>>());

    private static LameDuck CreateLameDuck(IServiceProvider provider) => new(
        provider.GetRequiredService<CurrentSettings>(),
        provider.GetRequiredService<GatewayListeners>(),
        provider.GetRequiredService<ConnectionRegistry>(),
        provider.GetRequiredService<ServerDescription>(),
        provider.GetRequiredService<ClientDrain>(),
        provider.GetService<RouteMesh>(),
        provider.GetRequiredService<IHostApplicationLifetime>(),
        provider.GetRequiredService<TimeProvider>(),
        provider.GetRequiredService<ILogger<LameDuck>>());

    private static GatewayReload CreateReload(IServiceProvider provider) => new(
        provider.GetRequiredService<ReloadableSettings>(),
        provider.GetRequiredService<ConnectionRegistry>(),
        provider.GetRequiredService<AccountTable>(),
        provider.GetRequiredService<SystemService>(),
        provider.GetRequiredService<ClientUrls>(),
        provider.GetService<RouteMesh>(),
        provider.GetRequiredService<TimeProvider>(),
        provider.GetRequiredService<ILogger<GatewayReload>>(),
        provider.GetService<LeafServer>(),
        provider.GetService<SuperClusterMesh>());

    /// <summary>A read loop does not block, so it may run where the bytes arrive; that saves a change of thread per read.</summary>
    private static void ConfigureTransport(SocketTransportOptions transport)
    {
        transport.UnsafePreferInlineScheduling = true;

        // As long as the system allows, as with nats-server. A client that finds the backlog full tries again only after a second.
        transport.Backlog = int.MaxValue;
    }

    private static void ConfigureListeners(KestrelServerOptions kestrel, ConfiguredEndpoints endpoints, GatewayOptions options, ConnectionLimiter room)
    {
        kestrel.Listen(endpoints.Client, client =>
        {
            client.Use(room.Hold);
            if (options.UsesProxyProtocol)
            {
                client.Use(ActivatorUtilities.CreateInstance<ProxyProtocol>(client.ApplicationServices).Before);
            }

            client.UseTlsAfterInfo();
            client.UseConnectionHandler<ClientConnectionHandler>();
        });
        if (endpoints.WebSocket is { } webSocket)
        {
            kestrel.Listen(webSocket, client =>
            {
                client.Use(room.Hold);
                if (options.WebSocket.Tls is not null)
                {
                    client.UseTlsOfWebSockets();
                }

                client.Use(ActivatorUtilities.CreateInstance<WebSocketUpgrade>(client.ApplicationServices).Before);
                if (endpoints.Leaves is not null)
                {
                    client.Use(others => client.ApplicationServices.GetRequiredService<LeafConnectionHandler>().TakeWebSockets(others));
                }

                client.UseConnectionHandler<ClientConnectionHandler>();
            });
        }

        if (endpoints.Mqtt is { } mqtt)
        {
            kestrel.Listen(mqtt, client =>
            {
                client.Use(room.Hold).Use(MqttConnectionMark.Before);
                if (options.Mqtt.Tls is not null)
                {
                    client.UseTlsOfMqtt();
                }

                client.UseConnectionHandler<ClientConnectionHandler>();
            });
        }

        if (endpoints.Monitoring is { } monitoring)
        {
            kestrel.Listen(monitoring, page =>
            {
                page.Use(room.Hold).Use(new HandshakeLimiter(options).Hold);
                if (options is { IsMonitoringEncrypted: true, Tls: not null })
                {
                    page.UseTlsOfPages();
                }
            });
        }

        // Before the port of routes, over which the other servers learn this address.
        if (endpoints.SuperCluster is { } superCluster)
        {
            kestrel.Listen(superCluster, listener =>
            {
                listener.Use(room.Hold).Use(new HandshakeLimiter(options).Hold);
                if (options.SuperCluster.Tls is not null)
                {
                    listener.UseTlsOfSuperCluster();
                }

                listener.UseConnectionHandler<ClusterAcceptor>();
            });
        }

        if (endpoints.Cluster is { } cluster)
        {
            kestrel.Listen(cluster, route =>
            {
                route.Use(room.Hold).Use(new HandshakeLimiter(options).Hold);
                if (options.Cluster?.Tls is not null)
                {
                    route.UseTlsOfRoutes();
                }

                route.UseConnectionHandler<RouteConnectionHandler>();
            });
        }

        if (endpoints.Leaves is { } leaves)
        {
            kestrel.Listen(leaves, leaf =>
            {
                leaf.Use(room.Hold).Use(new HandshakeLimiter(options).Hold);
                if (options.Leaves.Tls is not null)
                {
                    leaf.UseTlsOfLeaves();
                }

                leaf.UseConnectionHandler<LeafConnectionHandler>();
            });
        }

        if (endpoints.Dashboard is { } dashboard)
        {
            kestrel.Listen(dashboard, page =>
            {
                page.Use(room.Hold).Use(new HandshakeLimiter(options).Hold).Use(DashboardConnection.Mark);
                if (options.DashboardTls is not null)
                {
                    page.UseTlsOfDashboard();
                }
            });
        }
    }
}
