using Bayou.Hosting.Stores;
using Bayou.Storage;
using Bayou.Storage.Disk;

namespace Bayou.Silo.StoreCommands;

/// <summary>
/// The directory that an import creates: filled under a temporary name, and renamed when complete. A failure leaves nothing behind, and a crash only the
/// temporary directory.
/// </summary>
internal sealed class DirectoryTarget : IImportTarget
{
    private readonly string _path;
    private readonly string _staging;
    private RealDisk? _disk;
    private SiloStore? _store;
    private WriteBehind? _behind;
    private bool _isMoved;

    private DirectoryTarget(string path, string staging) => (_path, _staging) = (path, staging);

    /// <summary>The store, created on first use, since a refused import often never needs it. A failed write throws, and the directory is deleted.</summary>
    public ISiloStore Store => _store ??= SiloStore.Open(Disk, new StorageOptions(), static _ => { });

    public long FreeBytes => Disk.FreeBytes;

    private RealDisk Disk => _disk ??= new RealDisk(_staging);

    private Task Syncing => _behind?.Syncing ?? Task.CompletedTask;

    /// <exception cref="IOException">The directory is not empty, or the temporary directory exists.</exception>
    public static IImportTarget Create(string directory)
    {
        var found = new DirectoryInfo(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)));
        var (path, isVolume) = (found.FullName, IsVolume(found));
        if (File.Exists(path) || (found.Exists && found.EnumerateFileSystemInfos().Any(entry => !isVolume || !MayBeInEmptyVolume(entry.Name))))
        {
            throw new IOException($"{path} is not empty. An import or a restore needs an empty directory.");
        }

        if (isVolume)
        {
            return new StagedStore(path);
        }

        var staging = path + ".import";
        if (Path.Exists(staging))
        {
            throw new IOException($"{staging} exists. Another import or restore is running; remove the directory if it was interrupted.");
        }

        // The last name is synced when the store is complete.
        RealDisk.CreateFolder(Path.GetDirectoryName(path)!);
        Directory.CreateDirectory(staging);
        return new DirectoryTarget(path, staging);
    }

    public void NoteWritten(long bytes) => (_behind ??= new WriteBehind(Disk)).NoteWritten(bytes);

    /// <summary>Renames the temporary directory to its final name.</summary>
    public async Task CompleteAsync()
    {
        await Syncing;
        CloseStore();
        if (Directory.Exists(_path))
        {
            Directory.Delete(_path);
        }

        Directory.Move(_staging, _path);
        _isMoved = true;
        try
        {
            RealDisk.SyncFolder(Path.GetDirectoryName(_path)!);
        }
        catch (IOException exception)
        {
            throw new IOException($"The store is complete, but its name {_path} may not be on the disk: {exception.Message}", exception);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_isMoved)
        {
            return;
        }

        // A store that is discarded need not have reached the disk.
        await Syncing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            CloseStore();
            Directory.Delete(_staging, recursive: true);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // This must not hide why the store is discarded. The next try names the directory that is left.
        }
    }

    /// <summary>Whether a directory is a mount point or a link. No other can take its place, and one beside it would be on another disk.</summary>
    private static bool IsVolume(DirectoryInfo directory) => directory.Exists
        && (directory.LinkTarget is not null || Array.Exists(DriveInfo.GetDrives(), drive => drive.Name == directory.FullName));

    private static bool MayBeInEmptyVolume(string name) => name == "lost+found" || StagedStore.IsLeftOfAttempt(name);

    private void CloseStore()
    {
        // A store closes its disk.
        ((IDisposable?)_store ?? _disk)?.Dispose();
        (_store, _disk) = (null, null);
    }
}
