using Bayou.Hosting.Ports;
using Bayou.Links;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Silo.Gateways;

/// <summary>Connects a gateway's Orleans client to the silos, on real sockets and the real clock. A simulation replaces that client.</summary>
internal static class SiloConnections
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    public static void AddTo(IClientBuilder client, SiloAddresses silos)
    {
        SiloSockets.Replace<IConnectionFactory>(client.Services, new SiloSockets(PortUse.Gateway, silos, callsUnannounced: false, TimeProvider.System));
        client.UseConnectionRetryFilter(static async (_, cancellation) =>
        {
            // A starting gateway waits for its servers, as a starting server waits for its cluster.
            await Task.Delay(RetryPause, cancellation);
            return true;
        });
    }
}
