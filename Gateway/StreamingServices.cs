using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream;
using Bayou.Gateway.Stan;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Grains.Interfaces;
using Bayou.Records.Encryption;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway;

/// <summary>Adds the streaming side to a host that has a NATS server and can call grains.</summary>
public static class StreamingServices
{
    /// <summary>Adds what serves clients of NATS Streaming.</summary>
    public static IServiceCollection AddNatsStreaming(this IServiceCollection services)
    {
        services.AddSingleton<StreamingTraffic>();
        services.AddSingleton(static provider => new PublishBacklog(
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILogger<StreamingGateway>>()));
        services.AddSingleton<ChannelClient>();
        return services.AddSingleton(static provider => new StreamingGateway(
            provider.GetRequiredService<StreamingOptions>(),
            provider.GetRequiredService<AccountTable>(),
            provider.GetRequiredService<IGrainFactory>(),
            provider.GetRequiredService<ChannelClient>(),
            provider.GetRequiredService<StreamingTraffic>(),
            provider.GetRequiredService<PublishBacklog>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<StreamingGateway>>(),
            provider.GetService<Partition>(),
            provider.GetService<PayloadCipher>(),
            provider.GetService<JetStreamGateway>()));
    }

    /// <summary>Adds what serves clients of JetStream, who wait at a <see cref="ClientGate"/> until streams are known.</summary>
    public static IServiceCollection AddJetStreamGateway(this IServiceCollection services) => services
        .AddSingleton(static provider => new JetStreamGateway(
            provider.GetRequiredService<GatewayOptions>(),
            provider.GetRequiredService<StreamingOptions>(),
            provider.GetRequiredService<ServerIdentity>(),
            provider.GetRequiredService<AccountTable>(),
            provider.GetRequiredService<IGrainFactory>(),
            provider.GetRequiredService<ChannelClient>(),
            provider.GetRequiredService<PublishBacklog>(),
            provider.GetRequiredService<ClientGate>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<JetStreamGateway>>(),
            provider.GetService<PayloadCipher>()))
        .AddSingleton(static provider => provider.GetRequiredService<JetStreamGateway>().Receivers);
}
