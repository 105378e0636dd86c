using Bayou.Gateway.Clients;
using Bayou.Gateway.Listeners;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports.Sockets;
using Microsoft.Extensions.Hosting;

namespace Bayou.Gateway;

/// <summary>
/// Disconnects clients while everything behind the gateway still works, so that no client waits in vain for an answer. The parts of the server that stop later
/// have no clients left.
/// </summary>
internal sealed class ClientDrain(
    GatewayListeners listeners, InProcessClients inProcess, ConnectionRegistry registry, RouteMesh? mesh, LeafServer? leaves, SuperClusterMesh? clusters,
    TimeProvider time) : IHostedLifecycleService
{
    /// <summary>How long the connection of a leaf or of another cluster waits for the answers to its requests.</summary>
    private static readonly TimeSpan LastAnswers = TimeSpan.FromSeconds(1);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        // Stop accepting clients first, or the dismissed ones would reconnect.
        inProcess.Close();
        await listeners.CloseToClientsAsync(cancellationToken);
        await Task.WhenAll(registry.Open.Select(SendAwayAsync)).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Leaves come second, since they pass on the clients' last messages.
        await Task.WhenAll([leaves?.EndAsync(WhenAnsweredAsync) ?? Task.CompletedTask, .. (clusters?.StopInbound() ?? []).Select(EndAsync)])
            .WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Completes when the client is gone.</summary>
    public Task SendAwayAsync(ClientConnection client) =>
        client.Session!.DismissAsync(hasOthers: mesh is { Routes.Length: > 0 } && !client.Transport.IsInProcess);

    /// <summary>Makes another cluster dial another server of this one, while this server's own lines still take the last answers there.</summary>
    private async Task EndAsync(ClusterConnection line)
    {
        await WhenAnsweredAsync(line);
        line.CloseAfterFlush(ClosedReason.ServerShutdown);
    }

    private async Task WhenAnsweredAsync(Peer peer)
    {
        if (peer.StreamingState is IOpenRequests requests)
        {
            await requests.WhenAnsweredAsync().WaitAsync(LastAnswers, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
