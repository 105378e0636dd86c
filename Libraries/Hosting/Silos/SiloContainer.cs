using Bayou.Gateway.Logins;
using Bayou.Grains;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Membership;
using Bayou.Grains.Replicas;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Embedded;
using Bayou.Hosting.Ports;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Bayou.Hosting.Silos;

/// <summary>Puts together the inner container of a server: Orleans and the grains, and nothing that has to outlive them.</summary>
internal static class SiloContainer
{
    /// <summary>Number of remote grains (clients and channels in use) whose location a silo caches. Others are looked up again.</summary>
    private const int CachedGrains = 100_000;

    /// <summary>So high that Orleans' probes never declare a silo dead: <see cref="DeathWatch"/> decides.</summary>
    private const int MissedProbes = 100_000;

    /// <summary>How long an idle grain stays active. Most idle grains belong to a client, channel or subscription that will not come back.</summary>
    private static readonly TimeSpan IdleGrainLife = TimeSpan.FromSeconds(10);

    /// <summary>How long a silo that joins waits for each of the others to answer, and how soon it asks again.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A silo that was cut off and declared dead learns so within this time after it is back.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);

    /// <summary>Interval of a silo's "I am alive" writes. Released servers take a silo for stale after three missed ones.</summary>
    private static readonly TimeSpan AliveInterval = TimeSpan.FromSeconds(1);

    /// <summary>Makes a silo that is not started.</summary>
    /// <param name="server">The outer container.</param>
    /// <param name="options">The options of the server.</param>
    /// <param name="features">Features that may add to the silo.</param>
    /// <param name="onFatal">Called when Orleans cannot go on.</param>
    public static IHost Build(IServiceProvider server, ServerOptions options, IReadOnlyList<ServerFeature> features, IFatalErrorHandler onFatal)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ApplicationName = "bayou" });
        builder.Services.Replace(ServiceDescriptor.Singleton<IHostLifetime, EmbeddedLifetime>());
        builder.Services.Replace(ServiceDescriptor.Singleton(server.GetRequiredService<ILoggerFactory>()));
        builder.Services.AddKeyedSingleton(KeyedService.AnyKey, server.GetRequiredKeyedService<TimeProvider>(nameof(SteadyTime)));
        builder.Services.AddGrainServices(server);

        // The server's own stop has a limit, and passes it on. A second one here would run by the system's clock.
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        if (ServerFeature.FindGrainHosting(features) is { } hosting)
        {
            hosting.UseSilo(builder, ConfigureSilo);
            return builder.Build();
        }

        var host = builder.UseOrleans(ConfigureSilo).Build();
        RequireCopiers(host.Services);
        return host;

        void ConfigureSilo(ISiloBuilder silo)
        {
            Configure(silo, options, server.GetRequiredService<SiloPorts>());
            if (options.Peers is not null)
            {
                silo.Services.AddSingleton(onFatal);
                JoinPeers(silo, options, server);
            }

            foreach (var feature in features)
            {
                feature.AddToSilo?.Invoke(silo, server, options);
            }

            if (options.Peers is not null)
            {
                ConfirmDeaths(silo.Services, server.GetRequiredService<DeathWatch>());
            }
        }
    }

    /// <summary>Orleans without a cluster, which is never started: for a command that has to write grain state as a server reads it.</summary>
    public static ServiceProvider BuildSerializers() => new ServiceCollection().AddOrleans(static silo => silo.UseLocalhostClustering()).BuildServiceProvider();

    /// <summary>
    /// Copies an answer as Orleans does after each call. If its serializers cannot be built, that throws here with the cause. The silo would fail in its first
    /// write to the table of members, and repeat that for minutes without a line in the log.
    /// </summary>
    private static void RequireCopiers(IServiceProvider silo)
    {
        using var answer = Response.FromResult(true);
        using var copy = silo.GetRequiredService<DeepCopier>().Copy(answer);
    }

    private static void Configure(ISiloBuilder silo, ServerOptions options, SiloPorts ports)
    {
        if (options.Peers is null)
        {
            silo.UseDevelopmentClustering(ports.Silo);
        }

        silo.Configure<Orleans.Configuration.ClusterOptions>(
            cluster => (cluster.ClusterId, cluster.ServiceId) = (options.Streaming.ClusterId, ServerHost.ServiceId));
        silo.Configure<EndpointOptions>(endpoint => (endpoint.AdvertisedIPAddress, endpoint.SiloPort, endpoint.GatewayPort) =
            (ports.Silo.Address, ports.Silo.Port, options.Peers is null ? 0 : ports.Gateway.Port));
        SiloSockets.Replace<IConnectionListenerFactory>(silo.Services, ports);
        silo.Services.AddExceptionSerialization();

        // By default Orleans allocates a cache for a million remote grains, and walks it on every membership change. That costs a tenth of the start time.
        silo.Configure<GrainDirectoryOptions>(static directory => (directory.CacheSize, directory.MaximumCacheTTL) = (CachedGrains, IdleGrainLife));
        silo.Configure<GrainCollectionOptions>(static grains => (grains.CollectionAge, grains.CollectionQuantum) = (IdleGrainLife, IdleGrainLife / 2));
        if (!options.Logging.Debug)
        {
            // Orleans would format all its options for log lines that are filtered out.
            silo.Services.RemoveAll<IOptionFormatter>();
        }
    }

    /// <summary>Makes Orleans keep its membership in the metadata group, with the node ids as silo names.</summary>
    private static void JoinPeers(ISiloBuilder silo, ServerOptions options, IServiceProvider server)
    {
        if (!options.UsesPostgres)
        {
            silo.Services.AddSingleton<IMembershipTable, MetadataMembershipTable>();
        }

        SiloSockets.Replace<IConnectionFactory>(silo.Services, server.GetRequiredService<SiloSockets>());
        if (options.Gateway.Cluster?.Tls is not null)
        {
            silo.UseRouteTls(server.GetRequiredService<ReloadableSettings>());
        }

        silo.Configure<SiloOptions>(named => named.SiloName = options.Peers!.NodeId);
        silo.Configure<SiloMessagingOptions>(messaging =>
        {
            messaging.ResponseTimeout = options.Streaming.Calls.Timeout;

            // For up to twice this time a silo holds back all that is for a gateway whose connection has closed. Then it sends through the other silos.
            messaging.ClientDropTimeout = options.Streaming.Calls.Timeout / 4;
        });
        silo.Configure<ClusterMembershipOptions>(static membership =>
        {
            membership.ProbeTimeout = ProbeTimeout;
            membership.MaxProbeTimeout = ProbeTimeout;
            membership.NumMissedProbesLimit = MissedProbes;
            membership.IAmAliveTablePublishTimeout = AliveInterval;
            membership.TableRefreshTimeout = RefreshInterval;

            // Orleans judges the join time by wall clocks, and a wrong clock must not keep a silo out.
            membership.EvictWhenMaxJoinAttemptTimeExceeded = false;
        });
    }

    private static void ConfirmDeaths(IServiceCollection services, DeathWatch deaths)
    {
        var table = services.Single(static service => service.ServiceType == typeof(IMembershipTable)).ImplementationType!;
        services.Replace(ServiceDescriptor.Singleton<IMembershipTable>(provider => new ConfirmedMembership(
            (IMembershipTable)ActivatorUtilities.CreateInstance(provider, table), deaths, provider.GetRequiredService<ReplicaHost>())));
    }
}
