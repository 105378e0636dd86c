using Bayou.Grains.Interfaces;
using Bayou.Grains.Metadata;
using Bayou.Hosting.Configuration;
using Bayou.Import;
using Bayou.Storage;
using Bayou.Storage.Disk;

namespace Bayou.Hosting.Stores;

/// <summary>A store in a data directory or in memory.</summary>
internal sealed class DirectoryLocation(ServerOptions options, FileBudget files) : StoreLocation
{
    /// <summary>The names that the directory had before this start made a store in it; null unless it has made an empty one.</summary>
    private HashSet<string>? _before;
    private MissingFolders? _missing;
    private bool _hasTakenOver;
    private bool _isGone;

    /// <inheritdoc cref="LoadResult.MayDeferStore"/>
    public bool MayDefer { get; init; }

    /// <summary>The other servers of a fault tolerance group wait for this very store.</summary>
    public override bool HasNewStore => (_before is not null || _hasTakenOver) && options.Streaming.FaultToleranceGroup.Length == 0;

    /// <summary>Whether a store has had peers in a cluster that routes form. Features raise the level of growth too, so that alone does not tell.</summary>
    public static bool HasGrown(StoreSurvey survey) => survey.Level >= FormatLevels.Growth && !MetadataReplica.HasAlwaysBeenAlone(survey.Metadata);

    /// <summary>Why this process could not keep a store in a directory; null if it could. Leaves nothing behind.</summary>
    public static string? FindObstacle(string directory)
    {
        var missing = new MissingFolders(directory);
        try
        {
            Directory.CreateDirectory(directory);
            File.Create(Path.Combine(directory, $"{Environment.ProcessId}.trial"), bufferSize: 1, FileOptions.DeleteOnClose).Dispose();
            return File.Exists(Path.Combine(directory, RealDisk.LockName)) && !RealDisk.IsFree(directory)
                ? $"the data directory {directory} is in use by another server"
                : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return $"the data directory {directory} cannot be used: {exception.Message}";
        }
        finally
        {
            missing.Remove();
        }
    }

    public override void NoteTakeover(MissingFolders missing) => (_hasTakenOver, _missing) = (true, missing);

    public override Task<ISiloStore> OpenAsync(Action<Exception> fail)
    {
        var isInMemory = options.Streaming.Store == StoreKind.Memory;
        var store = Open(isInMemory ? new MemoryDisk() : DeferDisk() ?? (IDisk)OpenDisk(), new StorageOptions(), fail, TimeProvider.System);
        if (!isInMemory && options.Streaming.Directory == options.Gateway.JetStream.StoreDirectory)
        {
            Note(ChoiceNote.Name, ChoiceNote.Write);
        }

        if (_before is not null)
        {
            Note(CreationNote.Name, CreationNote.Write);
        }

        return Task.FromResult<ISiloStore>(store);
    }

    public override void RemoveIfUnused(bool mayBeKnown)
    {
        if (!HasNewStore)
        {
            return;
        }

        var directory = options.Streaming.Directory;
        using (var disk = new RealDisk(directory))
        {
            // The store of a takeover may have yet to move up.
            var survey = StoreSurvey.Of(disk);
            if (survey is null && _before is null)
            {
                return;
            }

            // Other servers may count on a store that has become part of a cluster.
            var isEmpty = survey is null || (!survey.HasChannels && (options.Peers is null || survey.Identity.Cluster == Guid.Empty));
            if (!isEmpty && (!_hasTakenOver || mayBeKnown))
            {
                return;
            }

            // The note goes first. After a crash it would vouch for a store that has lost the streams.
            RemoveIfNew(TakeoverNote.Name);
            disk.SyncDirectory(string.Empty);
            survey?.GiveUp(disk);
            foreach (var name in StoreSurvey.EntriesOfEmptyStore.Append(ChoiceNote.Name).Append(CreationNote.Name))
            {
                RemoveIfNew(name);
            }
        }

        RemoveIfNew(RealDisk.LockName);
        _missing!.Remove();
    }

    /// <summary>
    /// Opens the store on a disk, with the sizes that no setting names. Damage that peers can mend is reported to the replicas; a server alone refuses to
    /// start on it, with routes too.
    /// </summary>
    public SiloStore Open(IDisk disk, StorageOptions sizes, Action<Exception> fail, TimeProvider time) => SiloStore.Open(
        disk,
        sizes with
        {
            MaxOpenSegments = files.Segments,
            LimitBytes = options.Gateway.JetStream.MaxFileBytes is > 0 and var limit ? limit : long.MaxValue,
            BurstBytes = options.WriteOnceBytes,
            HasHadPeers = options.Peers is { ByRoutes: true } ? HasGrown : null,
        },
        fail,
        Notes.Add,
        time,
        options.Peers is null ? DamagePolicy.Refuse : DamagePolicy.Report);

    /// <summary>A directory without the other server's lock file is not free: its mount may be lost, and a new store there would have no channels.</summary>
    public override Task<bool> IsFreeAsync(CancellationToken cancellation)
    {
        var (directory, wasGone) = (options.Streaming.Directory, _isGone);
        _isGone = !File.Exists(Path.Combine(directory, RealDisk.LockName));
        if (_isGone && !wasGone)
        {
            Notes.Add($"The data directory {Path.GetFullPath(directory)} is gone, and this standby waits until it is back");
        }

        return Task.FromResult(!_isGone && RealDisk.IsFree(directory));
    }

    public override Guid FindId() => StoreSurvey.FindId(name =>
    {
        try
        {
            // Shared, or the other server could not write to the file meanwhile.
            using var file = File.Open(Path.Combine(options.Streaming.Directory, name), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            var bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            return bytes;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The other server may be just making the store.
            return [];
        }
    });

    private void Note(string name, Action<string> write)
    {
        try
        {
            write(options.Streaming.Directory);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A server must start on a full disk too.
            Notes.Add($"{name} cannot be written: {exception.Message}");
        }
    }

    private void RemoveIfNew(string name)
    {
        if (_before?.Contains(name) == true)
        {
            return;
        }

        var path = Path.Combine(options.Streaming.Directory, name);
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
        else
        {
            File.Delete(path);
        }
    }

    /// <summary>A disk that leaves the directory alone for now; null if the directory is needed at once, or anything is there that could be data.</summary>
    private DeferredDisk? DeferDisk()
    {
        var directory = Path.GetFullPath(options.Streaming.Directory);
        if (!MayDefer || (Directory.Exists(directory) ? Directory.EnumerateFileSystemEntries(directory).Any() : Path.Exists(directory)))
        {
            return null;
        }

        return new DeferredDisk(RealDisk.CapacityAt(directory), write =>
        {
            var disk = StagedStore.Create(directory, write, Notes.Add);
            Note(CreationNote.Name, CreationNote.Write);
            return disk;
        });
    }

    private RealDisk OpenDisk()
    {
        var directory = options.Streaming.Directory;
        _missing ??= new MissingFolders(directory);
        var hadLock = File.Exists(Path.Combine(directory, RealDisk.LockName));
        var disk = new RealDisk(directory, isShared: options.Streaming.FaultToleranceGroup.Length > 0, Notes.Add);
        StagedStore.Finish(directory, disk);
        if (SiloStore.Exists(disk))
        {
            return disk;
        }

        if (StagedStore.FindUnfinished(directory) is { } unfinished)
        {
            disk.Dispose();
            throw new IOException(unfinished);
        }

        if (!SourceStore.Exists(directory))
        {
            _before = disk.List(string.Empty).Where(name => hadLock || name != RealDisk.LockName).ToHashSet(StringComparer.Ordinal);
            return disk;
        }

        disk.Dispose();
        throw NotTakenOver($"--from {directory}", "-dir and a new directory");
    }
}
