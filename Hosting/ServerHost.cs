using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Administration;
using Bayou.Gateway.Routes;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Gateway.Uplinks;
using Bayou.Grains;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Mirroring;
using Bayou.Grains.Replicas;
using Bayou.Grains.Streams;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Reloading;
using Bayou.Replication;
using Bayou.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Bayou.Hosting;

/// <summary>Puts the server together: gateway, grains and store in one host.</summary>
internal static class ServerHost
{
    /// <summary>Where a silo of its own listens: below the ports that the system hands out to clients.</summary>
    private const int FirstSiloPort = 20_000;
    private const int LastSiloPort = 32_000;

    /// <summary>Orleans' name for what its silos and clients do together. It is part of the keys of storage, and never changes.</summary>
    public const string ServiceId = "bayou";

    /// <summary>Grains on other silos whose places a silo remembers: clients and channels in use. Of more, it asks again.</summary>
    private const int CachedGrains = 100_000;

    /// <summary>How long a grain stays that nobody calls. Most of them are for a client, a channel or a subscription that will not come back.</summary>
    private static readonly TimeSpan IdleGrainLife = TimeSpan.FromSeconds(10);

    /// <summary>Category of log lines that concern the server as a whole.</summary>
    public const string LogCategory = "Bayou.Server";

    /// <summary>Makes the host.</summary>
    public static WebApplication Build(
        ServerOptions options, IConfiguration configuration, ConfigSource source, ISiloStore store, Action<Exception> fail,
        IReadOnlyList<ServerFeature> features)
    {
        var builder = CommonServices.CreateBuilder(options, configuration, source);
        builder.AddStreamingSide(options);

        // It recommends server GC at every start; workstation GC measured as fast here and keeps a small server small. A start that
        // failed or was called off it reports with the whole stack, twice; ServerProcess says it in one line.
        builder.Logging.AddFilter("Orleans.Runtime.Silo", LogLevel.Critical);
        builder.Logging.AddFilter("Orleans.Runtime.SiloLifecycleSubject", LogLevel.Critical);

        // Its first check after a start reports the age of the machine as a delay.
        builder.Logging.AddFilter("Orleans.Runtime.Watchdog", LogLevel.Error);
        builder.Services.AddSingleton<ILocalGateway>(static provider => provider.GetRequiredService<StreamingGateway>());
        builder.Services.AddBayouGrains(
            options.Streaming, new ReplicationOptions { Replicas = options.Replicas, CompactionRate = options.CompactionRate },
            ClusterServices.SettingsOf(options), _ => store, fail);
        builder.Services.AddHostedService<ReplicaService>();
        if (store is SiloStore files)
        {
            builder.Services.AddHostedService(provider => ActivatorUtilities.CreateInstance<ScrubService>(provider, files, options.ScrubInterval));
        }

        if (options.Gateway.JetStream.IsEnabled)
        {
            builder.Services.AddHostedService<StreamFeeds>();
        }

        if (options.Streaming.Mirror is not null)
        {
            builder.Services.AddHostedService<Mirror>();
        }

        if (options.Streaming.IsPartitioned)
        {
            builder.Services.AddSingleton(new Partition(options.Streaming.ChannelLimits.Keys, store.Identity.Silo));
            builder.Services.AddSingleton<PartitionCheck>();
            builder.Services.AddSingleton(provider => ActivatorUtilities.CreateInstance<PartitionGuard>(provider, ClusterServices.Leave(provider)));
        }

        if (options.Peers is not null)
        {
            builder.Services.AddPeers(options);
            builder.Services.AddHostedService<MajorityWatch>();
            builder.Services.AddSingleton<IForeignTurn>(static provider => new ForeignTurn(new Lazy<ReplicaHost>(provider.GetRequiredService<ReplicaHost>)));
        }

        if (options.Gateway.Cluster is not null)
        {
            var order = new StoreOrder(options.Streaming, store.Identity.Silo, TimeProvider.System.GetUtcNow());
            builder.Services.AddSingleton(order);
            builder.Services.AddHostedService<ForeignClients>();
            if (options.Peers is null)
            {
                builder.Services.AddSingleton<IRouteInfoExtension>(order);
            }
        }

        builder.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => ActivatorUtilities.CreateInstance<StreamingServer>(provider, options));
        builder.Host.UseOrleans(silo => ConfigureSilo(silo, options));
        var app = builder.Build(options, features);
        if (!options.Gateway.Uplink.IsUsed)
        {
            // The silo takes as long to make as the pages. Whoever needs it next waits for it, and sees why it could not be made. One that
            // serves the clients of others is made once their server is connected.
            _ = Task.Run(app.Services.GetRequiredService<Silo>);
        }

        app.MapCommonPages(options);
        app.MapAdministration();
        return app;
    }

    /// <summary>Says what is odd about the configuration, and starts; completes when clients are served.</summary>
    public static async Task StartAsync(WebApplication server, IEnumerable<string> warnings, string? tooFewFiles, CancellationToken cancellation)
    {
        var logger = server.Services.GetRequiredService<ILoggerFactory>().CreateLogger(LogCategory);
        foreach (var warning in tooFewFiles is null ? warnings : warnings.Append(tooFewFiles))
        {
            ServerLog.ConfigurationWarning(logger, warning);
        }

        if (server.Services.GetService<UplinkClient>() is { } uplink)
        {
            await uplink.ConnectAsync();
        }

        await server.StartAsync(cancellation);

        // Now, as it takes some time that no client has to wait for.
        AnswerPools.Limit();
    }

    private static void ConfigureSilo(ISiloBuilder silo, ServerOptions options)
    {
        if (options.Peers is null)
        {
            silo.UseLocalhostClustering(siloPort: SiloPortOf(options), gatewayPort: 0, serviceId: ServiceId, clusterId: options.Streaming.ClusterId);
            silo.Configure<EndpointOptions>(endpoint =>
            {
                endpoint.GatewayPort = 0;
                endpoint.GatewayListeningEndpoint = null;
            });
        }
        else
        {
            var siloPort = SiloPortOf(options);
            silo.UseMetadataClustering(options, siloPort, options.GatewayPort > 0 ? options.GatewayPort : FindFreePort(options, siloPort));
        }

        silo.Services.AddExceptionSerialization();

        // Orleans makes room for a million grains of other silos at once, and walks through all of it whenever the membership changes: a tenth of a start.
        silo.Configure<GrainDirectoryOptions>(static directory => (directory.CacheSize, directory.MaximumCacheTTL) = (CachedGrains, IdleGrainLife));
        silo.Configure<GrainCollectionOptions>(static grains => (grains.CollectionAge, grains.CollectionQuantum) = (IdleGrainLife, IdleGrainLife / 2));
        if (!options.Logging.Debug)
        {
            // It would describe all its options for a log that does not take them.
            silo.Services.RemoveAll<IOptionFormatter>();
        }
    }

    private static int SiloPortOf(ServerOptions options) => options.SiloPort > 0 ? options.SiloPort : FindFreePort(options);

    /// <summary>Nobody is told the port of a silo but through the membership, so any will do that the server is not yet to listen on itself.</summary>
    private static int FindFreePort(ServerOptions options, int taken = 0)
    {
        var gateway = options.Gateway;
        int?[] reserved =
        [
            taken, options.PeerPort, options.GatewayPort, gateway.Port, gateway.WebSocket.Port, gateway.MonitoringPort, gateway.Cluster?.Port,
            gateway.Dashboard?.Port,
        ];
        for (var attempt = 0; attempt < 100; attempt++)
        {
            var port = Random.Shared.Next(FirstSiloPort, LastSiloPort);
            if (reserved.Contains(port))
            {
                continue;
            }

            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
                return port;
            }
            catch (SocketException)
            {
                // Taken: try another.
            }
        }

        throw new IOException($"No free port between {FirstSiloPort} and {LastSiloPort}.");
    }
}
