using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.LeafOutboxes;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Encryption;
using Bayou.Records.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream;

/// <summary>Adds the protocol of JetStream.</summary>
public static class JetStreamServices
{
    /// <summary>
    /// The host must have the services of <see cref="ChannelServices.AddChannelAccess"/>, and a <see cref="ClientGate"/>, at which clients wait until the
    /// streams are known.
    /// </summary>
    public static IServiceCollection AddJetStreamGateway(this IServiceCollection services) => services
        .AddSingleton(static provider => new JetStreamGateway(
            provider.GetRequiredService<GatewayOptions>(),
            provider.GetRequiredService<StreamingOptions>(),
            provider.GetRequiredService<ServerIdentity>(),
            provider.GetRequiredService<AccountTable>(),
            provider.GetRequiredService<IGrainFactory>(),
            provider.GetRequiredService<ChannelClient>(),
            provider.GetRequiredService<StreamingService>(),
            provider.GetRequiredService<PublishBacklog>(),
            provider.GetRequiredService<ClientGate>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<JetStreamGateway>>(),
            provider.GetService<PayloadCipher>(),
            provider.GetRequiredService<CurrentSettings>(),
            provider.GetService<IServerReplicas>(),
            provider.GetService<SuperClusterMesh>(),
            provider.GetService<StandingJobs>()))
        .AddSingleton(static provider => provider.GetRequiredService<JetStreamGateway>().Receivers)
        .AddSingleton(static provider => provider.GetRequiredService<JetStreamGateway>().Administration)
        .AddSingleton(static provider => provider.GetRequiredService<JetStreamGateway>().RemoteStreams)
        .AddSingleton(static provider => provider.GetRequiredService<JetStreamGateway>().OtherHomes)
        .AddSingleton<IJetStreamReports>(static provider => provider.GetRequiredService<JetStreamGateway>().Page);

    /// <summary>Adds store and forward for the remotes of a leaf; nothing on a server without leaves. Call after <see cref="AddJetStreamGateway"/>.</summary>
    public static IServiceCollection AddForwarding(this IServiceCollection services, GatewayOptions options) =>
        options.Leaves.IsUsed && !options.Uplink.IsUsed ? services.AddHostedService(CreateOutboxes) : services;

    /// <summary>Lets the streams of MQTT and the outboxes grow with the cluster. Call after <see cref="AddJetStreamGateway"/>.</summary>
    public static IServiceCollection AddOwnStreams(this IServiceCollection services) => services.AddHostedService(static provider =>
    {
        var jetStream = provider.GetRequiredService<JetStreamGateway>();
        return new OwnStreams(
            jetStream.Catalog,
            jetStream.Find,
            provider.GetRequiredService<CurrentSettings>(),
            provider.GetRequiredService<StandingJobs>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<IHostApplicationLifetime>(),
            provider.GetRequiredService<ILogger<OwnStreams>>());
    });

    private static Outboxes CreateOutboxes(IServiceProvider provider)
    {
        var jetStream = provider.GetRequiredService<JetStreamGateway>();
        var outboxes = new Outboxes(
            jetStream.Catalog,
            jetStream.Find,
            provider.GetRequiredService<HubConnections>(),
            provider.GetRequiredService<CurrentSettings>(),
            new(provider.GetRequiredService<IGrainFactory>(), new StoredMessages(jetStream.Encryption), provider.GetRequiredService<TimeProvider>()),
            provider.GetRequiredService<StandingJobs>(),
            provider.GetRequiredService<IHostApplicationLifetime>(),
            provider.GetRequiredService<ILogger<Outboxes>>());
        provider.GetRequiredService<ClientGate>().KeepShutUntil(outboxes.Opened);
        return outboxes;
    }
}
