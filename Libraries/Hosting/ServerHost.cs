using Bayou.Gateway.Channels;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Grains;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.LiveMigration;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Grains.RegionMoves;
using Bayou.Grains.Shared.Calls;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Reloading;
using Bayou.Hosting.Silos;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting;

/// <summary>Puts the server together. This is its outer container; Orleans has one of its own (<see cref="SiloContainer"/>).</summary>
internal static class ServerHost
{
    /// <summary>Orleans' service id for all silos and clients. It is part of the storage keys, and never changes.</summary>
    public const string ServiceId = "bayou";

    /// <summary>Category of log lines that concern the server as a whole.</summary>
    public const string LogCategory = "Bayou.Server";

    public static WebApplication Build(
        ServerOptions options, IConfiguration configuration, ConfigSource source, ISiloStore store, Action<Exception> fail,
        IReadOnlyList<ServerFeature> features)
    {
        var builder = CommonServices.CreateBuilder(options, configuration);
        builder.Services
            .AddNatsServer(options, source)
            .AddClaim(options, store)
            .AddPages(options)
            .AddReplication(options, store, fail)
            .AddNeighbours(options, store)
            .AddChannels(options, store)
            .AddStan(options)
            .AddJetStream(options, ClientTimeout(options, store))
            .AddSilo(options, features)
            .AddAdministration();
        var app = builder.Build(options, features);
        if (!options.Gateway.Uplink.IsUsed)
        {
            // A server with an uplink builds its silo only once the uplink is connected.
            app.Services.GetRequiredService<SiloHost>().Prepare();
        }

        app.MapCommonPages(options);
        app.MapAdministration();
        if (!options.Gateway.Uplink.IsUsed)
        {
            // Behind another NATS system the user of a request is unknown, and any client could listen to the answers.
            ClientRequests.Serve(app.Services);
        }

        return app;
    }

    /// <summary>Logs the configuration warnings and starts the server; completes when clients are served.</summary>
    public static async Task StartAsync(WebApplication server, IEnumerable<string> warnings, string? tooFewFiles, CancellationToken cancellation)
    {
        var logger = server.Services.GetRequiredService<ILoggerFactory>().CreateLogger(LogCategory);
        foreach (var warning in tooFewFiles is null ? warnings : warnings.Append(tooFewFiles))
        {
            ServerLog.ConfigurationWarning(logger, warning);
        }

        if (server.Services.GetService<UplinkClient>() is { } uplink)
        {
            // A standby that takes over may be the last of its group, and its NATS server may have gone down with the active one.
            await uplink.ConnectAsync(mayWait: server.Services.GetRequiredService<ConfigSource>().Standby is not null);
        }

        await server.StartAsync(cancellation);

        // Done after the start, since it takes time that no client should wait for.
        AnswerPools.Limit();
    }

    /// <summary>Whether a client or another server may have had an answer from the store of a server whose start has failed.</summary>
    public static bool MayBeKnown(WebApplication server, ServerOptions options) =>
        options.Peers is not null || server.Services.GetRequiredService<StreamingService>().Serving.IsCompleted;

    /// <summary>Adds the claim of a group or a partition, or else the memory of the claims of others.</summary>
    private static IServiceCollection AddClaim(this IServiceCollection services, ServerOptions options, ISiloStore store)
    {
        var (streaming, mark) = (options.Streaming, new StoreMark(store.Identity.Silo, store.IsRemote));
        services.AddSingleton(mark);
        return options is not { ServesStreaming: true, Gateway.Cluster: not null } ? services
            : streaming.FaultToleranceGroup.Length > 0 ? services.AddSingleton(new StreamingClaim { Group = streaming.FaultToleranceGroup, Store = mark })
            : streaming.IsPartitioned ? services.AddSingleton(StreamingClaim.OfPartition(streaming.ChannelLimits.Keys))
            : services.AddSingleton<ClaimMemory>();
    }

    /// <summary>Adds the store, the replicas on it, and the check of its files.</summary>
    private static IServiceCollection AddReplication(this IServiceCollection services, ServerOptions options, ISiloStore store, Action<Exception> fail)
    {
        var replication = new ReplicationOptions
        {
            Replicas = options.Replicas,
            CompactionRate = options.CompactionRate,
            CompressesStreams = options.CompressesStreams,
            ZoneTag = options.Gateway.JetStream.UniqueTag,
            SyncsAlways = options.Gateway.JetStream.SyncsAlways,
        };
        services.AddReplicas(
            options.Streaming,
            replication,
            provider =>
            {
                // Kept, since the tags are still read while the container is disposed of.
                CurrentSettings? settings = null;
                return ClusterServices.SettingsOf(options, provider) with
                {
                    ReadTags = () => (settings ??= provider.GetRequiredService<CurrentSettings>()).Options.Tags,
                };
            },
            store,
            fail);
        services.AddSingleton(static provider => LimitOf(provider.GetRequiredService<CurrentSettings>()));
        services.AddHostedService<ReplicaService>();
        return store.Files is { } files
            ? services.AddHostedService(provider => ActivatorUtilities.CreateInstance<ScrubService>(provider, files, options.ScrubInterval))
            : services;
    }

    private static StreamByteLimit LimitOf(CurrentSettings settings) =>
        isInMemory => isInMemory ? settings.Options.JetStream.MaxMemoryBytes : settings.Options.JetStream.MaxFileBytes;

    /// <summary>Adds the services that deliver from channels, and those that copy into them (mirrors, sources, moves, live migration).</summary>
    private static IServiceCollection AddChannels(this IServiceCollection services, ServerOptions options, ISiloStore store)
    {
        services.AddChannelServices().AddSingleton<ILocalGateway>(static provider => provider.GetRequiredService<StanGateway>());
        if (options.Gateway.JetStream.IsEnabled)
        {
            services.AddHostedService<StreamFeeds>().AddHostedService<StreamMoves>();
        }

        if (options.Streaming.Mirror is { CopiesChannels: true })
        {
            services.AddHostedService<LiveChannelMigration>();
        }

        if (options.Streaming.Mirror is { CopiesStreams: true })
        {
            services.AddHostedService<LiveStreamMigration>();
        }

        if (options.Streaming.IsPartitioned)
        {
            services.AddSingleton(new Partition(options.Streaming.ChannelLimits.Keys, store.Identity.Silo)).AddSingleton<PartitionCheck>();
            services.AddSingleton(provider => ActivatorUtilities.CreateInstance<PartitionGuard>(provider, ClusterServices.Leave(provider)));
        }
        else if (options.Peers is null && store.Groups.Any(static group => group.Group != GroupId.Metadata))
        {
            services.AddSingleton(new FormerPartition(store.Identity.Silo));
        }

        return services;
    }

    /// <summary>Adds Orleans, and the service that starts everything that needs grains.</summary>
    private static IServiceCollection AddSilo(this IServiceCollection services, ServerOptions options, IReadOnlyList<ServerFeature> features) => services
        .AddSingleton(provider => ActivatorUtilities.CreateInstance<SiloHost>(provider, options, features, ClusterServices.Leave(provider)))
        .AddSingleton<DeniedSessions>()
        .AddHostedService(provider => ActivatorUtilities.CreateInstance<StreamingServer>(provider, options, ClusterServices.Leave(provider)));

    /// <summary>
    /// How long new clients wait for the streams. With a server alone they have nowhere else to go. A server without channels may wait long for its cluster to
    /// form, and core NATS must not wait with it.
    /// </summary>
    private static TimeSpan ClientTimeout(ServerOptions options, ISiloStore store) => options.Peers switch
    {
        null => TimeSpan.FromMinutes(1),
        { ByRoutes: true } when store.Groups.All(static group => group.Group == GroupId.Metadata) => TimeSpan.FromSeconds(1),
        _ => CommonServices.ClusterTimeout,
    };
}
