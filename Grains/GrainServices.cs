using System.Diagnostics.Metrics;
using Bayou.Grains.Administration;
using Bayou.Grains.Backups;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Encryption;
using Bayou.Grains.Gateways;
using Bayou.Grains.GrainState;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Leaders;
using Bayou.Grains.LiveMigration;
using Bayou.Grains.Monitoring;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Grains.Restores;
using Bayou.Grains.Sessions;
using Bayou.Grains.Shared.Limits;
using Bayou.Links;
using Bayou.Records.Encryption;
using Bayou.Records.Jobs;
using Bayou.Replication;
using Bayou.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace Bayou.Grains;

/// <summary>Registers what the grains need.</summary>
public static class GrainServices
{
    /// <summary>Services of the server that grains use.</summary>
    private static readonly Type[] Shared =
    [
        typeof(StreamingOptions), typeof(TimeProvider), typeof(ReplicaHost), typeof(SiloDeliveries), typeof(GatewayDirectory), typeof(SessionCount),
        typeof(SiloDirectory), typeof(SiloCalls), typeof(ChannelReader), typeof(ReplicaReader), typeof(IClusterAdministration), typeof(ChannelCensus),
        typeof(IPageService),
    ];

    /// <summary>
    /// Adds the replicas on a store. <paramref name="fail"/> is called when this process must not go on; it does not return in the server. The network to other
    /// silos is a registered <see cref="IPeerNetwork"/>; a standalone server has none.
    /// </summary>
    public static IServiceCollection AddReplicas(
        this IServiceCollection services, StreamingOptions options, ReplicationOptions replication, Func<IServiceProvider, ClusterSettings> cluster,
        ISiloStore store, Action<Exception> fail)
    {
        services.AddSingleton(options);

        // Made by the container, so that the container disposes of it.
        services.AddSingleton(_ => store);
        services.TryAddSingleton<LimitCounts>();
        services.TryAddSingleton<StandingJobs>();
        services.AddSingleton(static provider => new QuotaTrackers(
            provider.GetRequiredService<IGrainFactory>,
            provider.GetService<IStorageQuotas>,
            provider.GetRequiredService<LimitCounts>(),
            provider.GetRequiredService<TimeProvider>(),

            // Operators filter by the category that earlier versions had.
            provider.GetRequiredService<ILoggerFactory>().CreateLogger("Bayou.Grains.Channels.StorageRooms"))
        {
            Remote = provider.GetService<IRemoteStreams>,
        });
        services.TryAddSingleton<IReplicaScheduler>(PoolScheduler.Instance);
        services.AddSingleton(provider => new ReplicaHost(
            provider.GetRequiredService<ISiloStore>(),
            options,
            replication,
            cluster(provider),
            ReplicaEnvironment.Of(provider.GetService<IPeerNetwork>(), provider.GetRequiredService<TimeProvider>(), provider.GetService<IReplicaScheduler>()),
            provider.GetRequiredService<ILogger<ReplicaHost>>(),
            fail,
            provider.GetService<PayloadCipher>())
        {
            Quotas = provider.GetRequiredService<QuotaTrackers>(),
            ByteLimit = provider.GetService<StreamByteLimit>() ?? (static _ => null),
            Jobs = provider.GetRequiredService<StandingJobs>(),
        });
        return services.AddSingleton<IChannelPorts>(provider => provider.GetRequiredService<ReplicaHost>());
    }

    /// <summary>Adds deliveries, monitoring and administration of channels. They outlive a silo, and call grains through <see cref="CurrentSilo"/>.</summary>
    public static IServiceCollection AddChannelServices(this IServiceCollection services)
    {
        services.AddSingleton<CurrentSilo>();
        services.AddSingleton<IGrainFactory>(static provider => provider.GetRequiredService<CurrentSilo>());
        services.AddSingleton<GatewayDirectory>();
        services.AddSingleton<SessionCount>();
        services.AddSingleton<IDeliveryPort, GatewayPort>();
        services.AddSingleton<IPublishPort, PublishPort>();
        services.AddSingleton<SiloDeliveries>();
        services.AddSingleton<SiloDirectory>();
        services.AddSingleton<ChannelReader>();
        services.AddSingleton<ReplicaReader>();
        services.AddSingleton<SiloCalls>();
        services.AddSingleton(static provider => new GrainMetrics(
            provider.GetRequiredService<IMeterFactory>(), provider.GetRequiredService<ReplicaHost>(), provider.GetRequiredService<SessionCount>(),
            provider.GetRequiredService<ChannelCensus>()));
        services.AddSingleton<ChannelCensus>();
        services.AddSingleton<IServerReplicas>(static provider => new ServerReplicas(
            provider.GetRequiredService<ReplicaHost>(), provider.GetRequiredService<SiloDeliveries>, provider.GetRequiredService<StreamingOptions>()));
        services.AddSingleton<IClusterAdministration, ClusterAdministration>();
        services.AddSingleton<OperatorPublisher>();
        services.AddSingleton<IChannelAdministration, ChannelAdministration>();
        services.AddSingleton<IClientAdministration, ClientAdministration>();
        services.AddSingleton<IMessageAdministration, MessageAdministration>();
        services.AddSingleton<IBucketAdministration, BucketAdministration>();
        services.AddSingleton<IObjectAdministration, ObjectAdministration>();
        services.AddSingleton<OldServer>();
        services.AddSingleton<LiveStreamMigrationFinish>();
        services.AddSingleton<ILiveMigrationAdministration, LiveMigrationAdministration>();
        services.AddSingleton<IRestoreAdministration, RestoreAdministration>();
        services.AddSingleton<IKeyAdministration, KeyCensus>();
        services.AddSingleton<IBackupSource, BackupAdministration>();
        return services.AddSingleton<IBackupAdministration, BackupAdministration>();
    }

    /// <summary>Adds to the container of a silo what its grains need. <paramref name="server"/> has the services that outlive the silo.</summary>
    public static IServiceCollection AddGrainServices(this IServiceCollection services, IServiceProvider server)
    {
        foreach (var type in Shared)
        {
            // Register instances, so that the silo's container does not dispose of them.
            services.AddSingleton(type, server.GetRequiredService(type));
        }

        if (server.GetService<PayloadCipher>() is { } cipher)
        {
            services.AddSingleton(cipher);
        }

        if (server.GetService<IServiceProviderIsService>()?.IsService(typeof(IOtherHomes)) == true)
        {
            // Asked for late, since the gateway is built on the silo's grains.
            services.AddSingleton(_ => server.GetRequiredService<IOtherHomes>());
        }

        services.AddSingleton<SessionDirectory>();
        services.AddSingleton<SessionRecovery>();
        services.AddSingleton<SessionStoreSwitch>();
        services.AddSingleton<OrphanSweep>();
        services.AddSingleton<WildcardChannels>();
        services.AddSingleton<WildcardDurables>();
        services.AddSingleton<WildcardSubscribers>();
        services.AddPlacementDirector<LeaderPlacement, LeaderPlacementDirector>();
        services.AddPlacementDirector<NamedSiloPlacement, NamedSiloPlacementDirector>();
        services.AddSingleton<IGrainStorageSerializer, GrainStateSerializer>();
        services.AddSingleton<ISessionRows, MetadataSessionRows>();
        foreach (var name in (string[])[MetadataGrainStorage.ProviderName, MetadataGrainStorage.SessionProviderName])
        {
            services.AddGrainStorage(name, static (provider, _) => ActivatorUtilities.CreateInstance<MetadataGrainStorage>(provider));
        }

        return services;
    }
}
