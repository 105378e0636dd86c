using Bayou.Grains.Replicas;
using Bayou.Links;
using Bayou.Replication;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Starts the replicas before the rest of the server, since Orleans waits for the metadata. Hands over their leadership before anything else stops, so that
/// clients do not notice the stop.
/// </summary>
internal sealed class ReplicaService(
    ReplicaHost replicas, IServiceProvider services, IHostApplicationLifetime lifetime, ILoggerFactory loggers, ProcessExit exit, ProcessRestart restart)
    : IHostedLifecycleService
{
    private readonly ILogger _logger = loggers.CreateLogger(ServerHost.LogCategory);

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        replicas.Outdated += OnOutdated;

        // The first count resolves the route mesh, which is no longer possible if the server is stopped at once.
        _ = services.GetService<RouteCensus>()?.Count();
        if (services.GetService<PeerLinks>() is { } links)
        {
            replicas.Vacated += OnVacated;
            replicas.Abandoned += OnAbandoned;
            links.Start(replicas);
        }

        replicas.Start();
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => replicas.HandOverAsync();

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Restarts the process for a new store, since all parts of the server have the abandoned one open. The replicas stand still meanwhile.</summary>
    private void OnAbandoned(string peer)
    {
        ServerLog.JoinsOtherCluster(_logger, peer);
        restart();
    }

    /// <summary>Stops the server: the cluster no longer needs it, and removes it as soon as it has stopped.</summary>
    private void OnVacated()
    {
        if (!lifetime.ApplicationStopping.IsCancellationRequested)
        {
            ServerLog.Removed(_logger);
            lifetime.StopApplication();
        }
    }

    /// <summary>
    /// Exits at once, because the cluster knows a newer state than this server's data. An orderly stop would have to say goodbye to peers that ignore this
    /// server. Runs as a task, since the thread that detected it must not wait for the exit.
    /// </summary>
    private void OnOutdated(OutdatedDataException reason) => _ = Task.Run(() =>
    {
        ServerLog.CannotRun(_logger, reason.Message);
        exit(1);
    });
}
