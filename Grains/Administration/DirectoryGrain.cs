using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Replication;
using Microsoft.Extensions.Hosting;
using Orleans.Concurrency;

namespace Bayou.Grains.Administration;

/// <summary>Reads and writes the lists of other clusters, using this silo's replica of the metadata.</summary>
[Reentrant]
[StatelessWorker(1)]
[GrainType("directory")]
public sealed class DirectoryGrain(ReplicaHost host, TimeProvider time, IHostApplicationLifetime application) : Grain, IDirectoryGrain
{
    /// <summary>How long a watcher waits for news. It then asks again, so that a lost connection is noticed.</summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromSeconds(1);

    public async Task<DirectoryRow[]> WatchAsync(ulong version)
    {
        // The wait ends on shutdown, or a stopping server would wait for its watchers.
        await host.Metadata.Machine.Directory.WhenNewerThan(version).WaitAsync(WatchTime, time, application.ApplicationStopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return host.Metadata.Machine.Directory.Since(version);
    }

    public async Task<DirectoryRow[]> ReadAsync(ulong version)
    {
        await PassBarrierAsync();
        return host.Metadata.Machine.Directory.Since(version);
    }

    public async Task<bool> PutAsync(DirectoryRow row)
    {
        try
        {
            return await host.RequireLevelAsync(FormatLevels.SuperClusters) is { } obstacle
                ? throw new InvalidOperationException(obstacle)
                : !(await host.Metadata.PutRowAsync(DirectoryRows.KeyOf(row), row.Version, row.Content)).IsConflict;
        }
        catch (ReplicaUnavailableException exception)
        {
            throw new LeaderMovedException("The metadata have no leader now.", exception);
        }
    }

    public async Task<StreamSettings[]> ListOwnAsync()
    {
        await PassBarrierAsync();
        return host.Registry.Streams.All;
    }

    private async Task PassBarrierAsync()
    {
        try
        {
            await host.Metadata.PassBarrierAsync();
        }
        catch (ReplicaUnavailableException exception)
        {
            throw new LeaderMovedException("The metadata have no leader now.", exception);
        }
    }
}
