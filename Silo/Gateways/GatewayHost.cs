using Bayou.Gateway.Logins;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Hosting;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Ports;
using Bayou.Hosting.Reloading;
using Bayou.Links;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Messaging;

namespace Bayou.Silo.Gateways;

/// <summary>
/// Builds the host of a standalone gateway process: clients connect to it, and it calls the grains of the silos behind it. It stores nothing.
/// </summary>
internal static class GatewayHost
{
    /// <summary>How often Orleans asks where the silos are.</summary>
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(1);

    public static WebApplication Build(ServerOptions options, IConfiguration configuration, ConfigSource source, IReadOnlyList<ServerFeature> features)
    {
        var builder = CommonServices.CreateBuilder(options, configuration);
        builder.Services.AddNatsServer(options, source).AddPages(options).AddStan(options).AddJetStream(options, CommonServices.ClusterTimeout);
        builder.Services.AddGatewayTroubles();
        var silos = new SiloAddresses();
        builder.Services.AddSingleton(silos);
        builder.Services.AddSingleton(options.Streaming);
        builder.Services.AddSingleton(provider => new LinkedChannels(
            new LinkOptions
            {
                ClusterId = options.Streaming.ClusterId,
                Name = provider.GetRequiredService<ServerIdentity>().Id,
                Network = provider.GetRequiredService<INetwork>(),
                Encryption = options.Gateway.Cluster?.Tls is null ? null : ClusterTls.ForLinks(provider.GetRequiredService<ReloadableSettings>()),
            },
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<LinkedChannels>>()));
        builder.Services.AddSingleton<IChannelPorts>(static provider => provider.GetRequiredService<LinkedChannels>());
        builder.Services.AddSingleton<PortAuthenticator>().AddSingleton<SiloFinder>().AddSingleton<SiloKeys>();
        builder.Services.AddSingleton<IRouteInfoExtension>(static provider => provider.GetRequiredService<SiloFinder>());
        builder.Services.AddSingleton<IGatewayListProvider>(static provider => provider.GetRequiredService<SiloFinder>());
        builder.Services.AddSingleton<ILifecycleParticipant<IClusterClientLifecycle>>(
            provider => ActivatorUtilities.CreateInstance<GatewayStreaming>(provider, options, ClusterServices.Leave(provider)));
        builder.Services.AddHostedService(static provider => CreateWatch(provider));
        if (ServerFeature.FindGrainHosting(features) is { } hosting)
        {
            hosting.UseClient(builder, client => ConfigureClient(client, options, silos));
        }
        else
        {
            builder.Services.AddSingleton<ILifecycleParticipant<IClusterClientLifecycle>, SiloRedialer>();
            builder.Host.UseOrleansClient(client => ConfigureClient(client, options, silos));
            builder.Services.AddSingleton(static provider =>
                new GrainInterfaceTypeToGrainTypeResolver(new LastingManifest(provider.GetRequiredService<IClusterManifestProvider>())));
        }

        var app = builder.Build(options, features);
        app.MapCommonPages(options);
        ClientRequests.Relay(app.Services);
        return app;
    }

    private static void ConfigureClient(IClientBuilder client, ServerOptions options, SiloAddresses silos)
    {
        SiloConnections.AddTo(client, silos);
        client.Services.AddExceptionSerialization();
        client.Services.AddSingleton<IOutgoingGrainCallFilter>(static provider =>
        {
            var links = provider.GetRequiredService<LinkedChannels>();
            return new LostCallFilter(() => links.NextLoss, provider.GetRequiredService<TimeProvider>());
        });
        client.Configure<Orleans.Configuration.ClusterOptions>(
            cluster => (cluster.ClusterId, cluster.ServiceId) = (options.Streaming.ClusterId, ServerHost.ServiceId));
        client.Configure<Orleans.Configuration.GatewayOptions>(static gateways => gateways.GatewayListRefreshPeriod = RefreshPeriod);

        // A silo that is still joining its cluster reports no grain types, and is asked again only after this interval.
        client.Configure<TypeManagementOptions>(static types => types.TypeMapRefreshInterval = RefreshPeriod);
        client.Configure<ClientMessagingOptions>(messaging => messaging.ResponseTimeout = options.Streaming.Calls.Timeout);
        if (options.Gateway.Cluster?.Tls is not null)
        {
            client.UseRouteTls();
        }
    }

    /// <summary>Creates the watch that gives clients "no responders" while the silos do not answer, as on a server that has lost its majority.</summary>
    private static QuorumMonitor CreateWatch(IServiceProvider provider)
    {
        var gateway = provider.GetRequiredService<StanGateway>();
        var logger = provider.GetRequiredService<ILoggerFactory>().CreateLogger(StreamingServer.LogCategory);
        return new QuorumMonitor(
            provider.GetRequiredService<StreamingOptions>().MajorityTimeout,
            () => !gateway.HasServed || gateway.IsRegistered,
            () =>
            {
                ServerLog.SilosLost(logger);
                gateway.Withdraw();
            },
            () =>
            {
                ServerLog.SilosFound(logger);
                gateway.Restore();
            },
            provider.GetRequiredService<TimeProvider>());
    }
}
