using System.Diagnostics.Metrics;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Encryption;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>Adds the protocol of NATS Streaming.</summary>
public static class StanServices
{
    /// <summary>The host must have the services of <see cref="ChannelServices.AddChannelAccess"/>.</summary>
    public static IServiceCollection AddNatsStreaming(this IServiceCollection services) => services
        .AddSingleton<StreamingTraffic>()
        .AddSingleton(static provider => new StanMetrics(
            provider.GetRequiredService<IMeterFactory>(), provider.GetRequiredService<StreamingTraffic>(), provider.GetRequiredService<PublishBacklog>()))
        .AddSingleton(static provider => new StanGateway(
            provider.GetRequiredService<StreamingOptions>(),
            provider.GetRequiredService<StreamingService>(),
            provider.GetRequiredService<AccountTable>(),
            provider.GetRequiredService<IGrainFactory>(),
            provider.GetRequiredService<ChannelClient>(),
            provider.GetRequiredService<StreamingTraffic>(),
            provider.GetRequiredService<PublishBacklog>(),
            provider.GetRequiredService<ClientList>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<StanGateway>>(),
            provider.GetService<Partition>(),
            provider.GetService<PayloadCipher>(),
            provider.GetService<SuperClusterMesh>(),
            provider.GetService<FormerPartition>(),
            provider.GetService<IGatewayTroubles>(),
            provider.GetService<OtherClaims>()));
}
