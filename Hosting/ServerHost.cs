using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Stan;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Gateway.Uplinks;
using Bayou.Grains;
using Bayou.Grains.Feeds;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Mirroring;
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
    /// <summary>Orleans' name for what its silos and clients do together. It is part of the keys of storage, and never changes.</summary>
    public const string ServiceId = "bayou";

    /// <summary>Category of log lines that concern the server as a whole.</summary>
    public const string LogCategory = "Bayou.Server";

    /// <summary>Makes the host.</summary>
    public static WebApplication Build(
        ServerOptions options, IConfiguration configuration, ConfigSource source, ISiloStore store, Action<Exception> fail,
        IReadOnlyList<ServerFeature> features)
    {
        var builder = CommonServices.CreateBuilder(options, configuration);
        builder.Services
            .AddNatsServer(options, source)
            .AddPages(options)
            .AddReplication(options, store, fail)
            .AddNeighbours(options, store)
            .AddChannels(options, store)
            .AddStan(options)
            .AddJetStream(options, PatienceOfClients(options, store))
            .AddSilo(options, features);
        var app = builder.Build(options, features);
        if (!options.Gateway.Uplink.IsUsed)
        {
            // A server for the clients of others makes its silo once their server is connected.
            app.Services.GetRequiredService<SiloHost>().Prepare();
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

    /// <summary>Adds the store, the replicas on it, and the check of its files.</summary>
    private static IServiceCollection AddReplication(this IServiceCollection services, ServerOptions options, ISiloStore store, Action<Exception> fail)
    {
        var replication = new ReplicationOptions { Replicas = options.Replicas, CompactionRate = options.CompactionRate };
        services.AddReplicas(options.Streaming, replication, provider => ClusterServices.SettingsOf(options, provider), store, fail);
        services.AddHostedService<ReplicaService>();
        return store.Files is { } files
            ? services.AddHostedService(provider => ActivatorUtilities.CreateInstance<ScrubService>(provider, files, options.ScrubInterval))
            : services;
    }

    /// <summary>Adds what delivers from channels, and what fills some of them from others.</summary>
    private static IServiceCollection AddChannels(this IServiceCollection services, ServerOptions options, ISiloStore store)
    {
        services.AddChannelServices().AddSingleton<ILocalGateway>(static provider => provider.GetRequiredService<StanGateway>());
        if (options.Gateway.JetStream.IsEnabled)
        {
            services.AddHostedService<StreamFeeds>();
        }

        if (options.Streaming.Mirror is not null)
        {
            services.AddHostedService<Mirror>();
        }

        if (options.Streaming.IsPartitioned)
        {
            services.AddSingleton(new Partition(options.Streaming.ChannelLimits.Keys, store.Identity.Silo)).AddSingleton<PartitionCheck>();
            services.AddSingleton(provider => ActivatorUtilities.CreateInstance<PartitionGuard>(provider, ClusterServices.Leave(provider)));
        }

        return services;
    }

    /// <summary>Adds Orleans, and the start of all that needs grains.</summary>
    private static IServiceCollection AddSilo(this IServiceCollection services, ServerOptions options, IReadOnlyList<ServerFeature> features) => services
        .AddSingleton(provider => ActivatorUtilities.CreateInstance<SiloHost>(provider, options, features, ClusterServices.Leave(provider)))
        .AddHostedService(provider => ActivatorUtilities.CreateInstance<StreamingServer>(provider, options, ClusterServices.Leave(provider)));

    /// <summary>
    /// How long new clients wait for the streams. They have nowhere else to go where a server is alone. A server without channels may wait long for its
    /// cluster to form, and core NATS must not wait with it.
    /// </summary>
    private static TimeSpan PatienceOfClients(ServerOptions options, ISiloStore store) => options.Peers switch
    {
        null => TimeSpan.FromMinutes(1),
        { ByRoutes: true } when store.Groups.All(static group => group.Group == GroupId.Metadata) => TimeSpan.FromSeconds(1),
        _ => CommonServices.PatienceInCluster,
    };
}
