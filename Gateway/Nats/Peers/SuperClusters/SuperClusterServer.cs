using System.Net;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports.Sockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>Keeps the other clusters dialed, from the moment when the server listens until it stops.</summary>
internal sealed partial class SuperClusterServer(
    ClusterServices services, ReloadableSettings settings, GatewayListeners listeners, PeerConnector connector, LocalInterest interest) : BackgroundService
{
    private const int TicksPerGossip = 10;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly List<Task> _dials = [];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            var listening = (IPEndPoint)(await listeners.SuperCluster.WaitAsync(stoppingToken)).EndPoint;
            LogListening(services.Peers.Logger, services.Mesh.Name, listening);
        }
        catch (IOException)
        {
            // A port is taken, which the code that starts the server reports.
            return;
        }

        services.Mesh.Begin(cluster => Begin(cluster, stoppingToken));
        for (var tick = 1L; !stoppingToken.IsCancellationRequested; tick++)
        {
            await Task.Delay(Tick, services.Peers.Time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            interest.Ways!.Expire();
            if (tick % TicksPerGossip == 0)
            {
                services.Mesh.Gossip();
            }
        }

        Task dials;
        lock (_gate)
        {
            dials = Task.WhenAll(_dials);
        }

        await dials;
    }

    private void Begin(RemoteCluster cluster, CancellationToken stopping)
    {
        lock (_gate)
        {
            _dials.RemoveAll(static dial => dial.IsCompleted);
            _dials.Add(DialAsync(cluster, stopping));
        }
    }

    private async Task DialAsync(RemoteCluster cluster, CancellationToken stopping)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var dialing = new ClusterDialer(cluster, services, settings, connector).RunAsync(end.Token);
        await Task.WhenAny(dialing, cluster.Dropped.Task);
        await end.CancelAsync();
        await dialing;
    }

    [LoggerMessage(1548, LogLevel.Information, "Gateway name is {Name}; listening for gateway connections on {Address}")]
    private static partial void LogListening(ILogger logger, string name, IPEndPoint address);
}
