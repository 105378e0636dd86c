using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>Lists the gateways that are alive. Key 0.</summary>
[Alias("Bayou.IGatewayRegistryGrain")]
public interface IGatewayRegistryGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Registers a gateway, or renews its lease. For the returned time, counted from before the call, the gateway is told of every session that ends, and so
    /// may rely on the sessions that it has cached.
    /// </summary>
    /// <param name="gateway">Its id.</param>
    /// <param name="observer">Its reference.</param>
    /// <param name="troubles">Null in a server, which is asked for its own, and from a gateway before 0.5.0.</param>
    [Alias("Register"), ResponseTimeout("00:00:02")]
    Task<TimeSpan> RegisterAsync(GatewayId gateway, IGatewayObserver observer, GatewayTroubles? troubles);

    [Alias("Unregister"), ResponseTimeout("00:00:02")]
    Task UnregisterAsync(GatewayId gateway);

    /// <summary>Every gateway with a lease.</summary>
    [Alias("List"), ResponseTimeout("00:00:02")]
    Task<GatewayList> ListAsync();

    /// <summary>Maps the ack subjects that another server gave to the clients of imported sessions to the ack inboxes that replace them here.</summary>
    [Alias("ListAdoptedInboxes"), ResponseTimeout("00:00:05")]
    Task<Dictionary<string, string>> ListAdoptedInboxesAsync();
}
