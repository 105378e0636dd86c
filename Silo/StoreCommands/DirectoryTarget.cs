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
    private SiloStore? _store;
    private bool _isComplete;

    private DirectoryTarget(string path, string staging) => (_path, _staging) = (path, staging);

    /// <summary>The store, created on first use, since a refused import often never needs it. A failed write throws, and the directory is deleted.</summary>
    public ISiloStore Store => _store ??= SiloStore.Open(new RealDisk(_staging), new StorageOptions(), static _ => { });

    /// <exception cref="IOException">The directory is not empty, or the temporary directory exists.</exception>
    public static DirectoryTarget Create(string directory)
    {
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        if (File.Exists(path) || (Directory.Exists(path) && Directory.EnumerateFileSystemEntries(path).Any()))
        {
            throw new IOException($"{path} is not empty. An import or a restore needs an empty directory.");
        }

        var staging = path + ".import";
        if (Path.Exists(staging))
        {
            throw new IOException($"{staging} exists. Another import or restore is running; remove the directory if it was interrupted.");
        }

        Directory.CreateDirectory(staging);
        return new DirectoryTarget(path, staging);
    }

    /// <summary>Renames the temporary directory to its final name.</summary>
    public Task CompleteAsync()
    {
        CloseStore();
        if (Directory.Exists(_path))
        {
            Directory.Delete(_path);
        }

        RealDisk.MoveDirectory(_staging, _path);
        _isComplete = true;
        return Task.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        if (!_isComplete)
        {
            CloseStore();
            Directory.Delete(_staging, recursive: true);
        }

        return ValueTask.CompletedTask;
    }

    private void CloseStore()
    {
        _store?.Dispose();
        _store = null;
    }
}
