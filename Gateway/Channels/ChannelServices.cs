using Bayou.Gateway.Accounts;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Calls;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Channels;

/// <summary>Adds the services that all protocols need to reach channels.</summary>
public static class ChannelServices
{
    /// <summary>The host must have a NATS server, and be able to call grains.</summary>
    public static IServiceCollection AddChannelAccess(this IServiceCollection services) => services
        .AddSingleton<ChannelClient>()
        .AddSingleton(static provider => new PublishBacklog(
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILogger<PublishBacklog>>()))
        .AddSingleton(CreateService);

    /// <summary>A partition, and the active server of a fault-tolerant group, serve the clients of other servers too.</summary>
    private static StreamingService CreateService(IServiceProvider provider)
    {
        var options = provider.GetRequiredService<StreamingOptions>();
        return new StreamingService(
            provider.GetRequiredService<AccountTable>().Global.Router, options, provider.GetRequiredService<TimeProvider>(),
            options is { IsPartitioned: true } or { FaultToleranceGroup.Length: > 0 } ? InterestScope.Cluster : InterestScope.ThisServer);
    }
}
