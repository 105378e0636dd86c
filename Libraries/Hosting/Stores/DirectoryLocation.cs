using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Import;
using Bayou.Storage;
using Bayou.Storage.Disk;

namespace Bayou.Hosting.Stores;

/// <summary>A store in a data directory or in memory.</summary>
internal sealed class DirectoryLocation(ServerOptions options, FileBudget files) : StoreLocation
{
    public override Task<ISiloStore> OpenAsync(Action<Exception> fail) => Task.FromResult<ISiloStore>(
        Open(options.Streaming.Store == StoreKind.Memory ? new MemoryDisk() : OpenDisk(), new StorageOptions(), fail, TimeProvider.System));

    /// <summary>
    /// Opens the store on a disk, with the sizes that no setting names. Damage that peers can mend is reported to the replicas; a server alone refuses to
    /// start on it. Where routes form the cluster, the store's level says whether it has ever had peers.
    /// </summary>
    public SiloStore Open(IDisk disk, StorageOptions sizes, Action<Exception> fail, TimeProvider time) => SiloStore.Open(
        disk,
        sizes with
        {
            MaxOpenSegments = files.Segments,
            LimitBytes = options.Gateway.JetStream.MaxFileBytes is > 0 and var limit ? limit : long.MaxValue,
            BurstBytes = options.WriteOnceBytes,
            ReportsDamageFrom = options.Peers is { ByRoutes: true } ? FormatLevels.Growth : 1,
        },
        fail,
        Notes.Add,
        time,
        options.Peers is null ? DamagePolicy.Refuse : DamagePolicy.Report);

    public override Task<bool> IsFreeAsync(CancellationToken cancellation) => Task.FromResult(RealDisk.IsFree(options.Streaming.Directory));

    private RealDisk OpenDisk()
    {
        var directory = options.Streaming.Directory;
        var disk = new RealDisk(directory, isShared: options.Streaming.FaultToleranceGroup.Length > 0, Notes.Add);
        StagedStore.Finish(directory, disk);
        if (SiloStore.Exists(disk) || !SourceStore.Exists(directory))
        {
            return disk;
        }

        disk.Dispose();
        throw NotTakenOver($"--from {directory}", "-dir and a new directory");
    }
}
