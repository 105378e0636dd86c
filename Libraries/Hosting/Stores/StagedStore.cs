using Bayou.Import;
using Bayou.Storage;
using Bayou.Storage.Disk;

namespace Bayou.Hosting.Stores;

/// <summary>
/// A new store. Its directory may have other files or be a volume of its own, so that it cannot be renamed as a whole. The store is filled in a folder
/// within. One rename marks it as complete, and then its files move up; a start after a crash moves the rest. Until that rename a crash leaves only a folder
/// that the next attempt removes.
/// </summary>
internal sealed class StagedStore : IImportTarget
{
    private const string Filling = "import.partial";
    private const string Filled = "import.complete";

    /// <summary>Stands for <see cref="Filling"/> where a command fills an empty directory. No start can take that work up again.</summary>
    private const string Restoring = "restore.partial";

    /// <summary>The files by which a directory counts as a store. They move last.</summary>
    public const string IdentityFiles = "IDENT.";

    private readonly string _directory;
    private readonly RealDisk _disk;
    private readonly WriteBehind _behind;
    private SiloStore? _store;

    /// <summary>A store that is not completed takes these along, so that its directory is as it was.</summary>
    private (bool Lock, MissingFolders? Folders) _removes;

    /// <summary>Locks the directory.</summary>
    /// <exception cref="IOException">A server has the directory open, or it has a store, or the rest of a restore.</exception>
    public StagedStore(string directory)
        : this(directory, Filling, log: null) => Defend();

    private StagedStore(string directory, string folder, Action<string>? log)
    {
        _removes = (true, new MissingFolders(directory));
        (_directory, _disk) = (Path.GetFullPath(directory), new RealDisk(directory, log: log));
        Folder = Path.Combine(_directory, folder);
        _behind = new WriteBehind(_disk);
        if (Exists(_directory))
        {
            _disk.Dispose();
            throw new IOException($"{_directory} has a store of Bayou already, and nothing is merged into it. Name another directory with -dir.");
        }

        if (SourceStore.Exists(_directory))
        {
            _disk.Dispose();
            throw new IOException($"{_directory} has a store of NATS Streaming, which a new store there would hide. Name another directory with -dir.");
        }

        if (folder != Restoring && FindUnfinished(_directory) is { } unfinished)
        {
            _disk.Dispose();
            throw new IOException(unfinished);
        }

        Discard();
    }

    public long FreeBytes => _disk.FreeBytes;

    /// <summary>Nothing reads what is written here, so no batches are kept in memory.</summary>
    public ISiloStore Store => _store ??= SiloStore.Open(new RealDisk(Folder), new StorageOptions { TailCacheBytes = 1 << 20 }, static _ => { });

    /// <summary>The folder of the store while it is filled. A file that is put there appears together with the store.</summary>
    public string Folder { get; }

    /// <summary>Whether a directory has a store, or a complete one that has yet to move up.</summary>
    public static bool Exists(string directory) =>
        Directory.Exists(Path.Combine(directory, Filled)) || (Directory.Exists(directory) && Directory.EnumerateFiles(directory, IdentityFiles + "?").Any());

    /// <summary>The path of a file beside the store, which may have yet to move up.</summary>
    public static string PathOf(string directory, string name) =>
        Path.Combine(directory, Filled, name) is var waiting && File.Exists(waiting) ? waiting : Path.Combine(directory, name);

    /// <summary>Locks a directory that is missing or empty, but for what a new volume has and what a crashed attempt leaves.</summary>
    /// <exception cref="IOException">The directory is not empty, or is in use.</exception>
    public static StagedStore InEmptyDirectory(string directory)
    {
        var found = new DirectoryInfo(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)));
        var exists = found.Exists;
        var hasFiles = exists && found.EnumerateFileSystemInfos().Any(
            static entry => entry.Name is not (Filling or Restoring or Filled or "lost+found") && !RealDisk.ClaimNames.Contains(entry.Name));
        if (hasFiles || File.Exists(found.FullName))
        {
            throw new IOException($"{found.FullName} is not empty. An import or a restore needs an empty directory.");
        }

        var staged = new StagedStore(found.FullName, Restoring, log: null);
        staged.Defend();
        Directory.CreateDirectory(staged.Folder);
        return staged;
    }

    /// <summary>Why no server may make a store in a directory; null if a command has left nothing unfinished there.</summary>
    public static string? FindUnfinished(string directory) => Directory.Exists(Path.Combine(directory, Restoring))
        ? $"{Path.GetFullPath(directory)} has a restore or import that did not end. Run it again, or delete {Restoring} there to start without its data."
        : null;

    /// <summary>Makes a store of the files that <paramref name="write"/> writes and syncs, and returns its disk, which has the directory's lock.</summary>
    /// <exception cref="IOException">The directory cannot be written, is in use, or has a store.</exception>
    public static RealDisk Create(string directory, Action<IDisk> write, Action<string> log)
    {
        var staged = new StagedStore(directory, Filling, log);
        try
        {
            using (var folder = new RealDisk(staged.Folder))
            {
                write(folder);
            }

            // A message may be acknowledged a moment later, so the name of the directory must be durable too.
            RealDisk.SyncFolder(Path.GetDirectoryName(staged._directory)!);
            staged.MoveUp();
            return staged._disk;
        }
        catch
        {
            using (staged._disk)
            {
                staged.Discard();
            }

            throw;
        }
    }

    /// <summary>Moves a complete store up into its directory, if one is waiting. The caller has the directory's lock.</summary>
    public static void Finish(string directory, RealDisk disk)
    {
        var filled = new DirectoryInfo(Path.Combine(directory, Filled));
        if (!filled.Exists)
        {
            return;
        }

        var entries = filled.GetFileSystemInfos().Where(static entry => !RealDisk.ClaimNames.Contains(entry.Name));
        foreach (var step in entries.GroupBy(static entry => entry.Name.StartsWith(IdentityFiles, StringComparison.Ordinal)).OrderBy(static step => step.Key))
        {
            foreach (var entry in step)
            {
                var target = Path.Combine(directory, entry.Name);
                if (entry is FileInfo file)
                {
                    file.MoveTo(target, overwrite: true);
                }
                else
                {
                    Directory.Move(entry.FullName, target);
                }
            }

            disk.SyncDirectory(string.Empty);
        }

        filled.Delete(recursive: true);
        disk.SyncDirectory(string.Empty);
    }

    public void NoteWritten(long bytes) => _behind.NoteWritten(bytes);

    public async Task CompleteAsync()
    {
        await _behind.Syncing;
        CloseStore();
        if (Path.GetFileName(Folder) == Restoring)
        {
            RestoreNote.Write(Folder);
        }

        _removes = default;
        MoveUp();
    }

    public async ValueTask DisposeAsync()
    {
        // A store that is discarded need not have reached the disk.
        await _behind.Syncing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            using (_disk)
            {
                CloseStore();
                _disk.ConfirmOwner();
                Discard();

                // Deleted while it is held, so that it is no other process's lock yet.
                foreach (var name in _removes.Lock ? RealDisk.ClaimNames : [])
                {
                    File.Delete(Path.Combine(_directory, name));
                }
            }

            _removes.Folders?.Remove();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // This must not hide why the store is discarded. The next attempt removes what is left.
        }
    }

    /// <summary>Removes what has been written of a store that is not complete.</summary>
    public void Discard()
    {
        CloseStore();
        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true);
        }
    }

    /// <summary>Keeps the claim where the file system has no shared locks. Its loss is found before anything is moved up or deleted.</summary>
    private void Defend() => _disk.Watch(static _ => { });

    private void MoveUp()
    {
        _disk.ConfirmOwner();
        RealDisk.MoveDirectory(Folder, Path.Combine(_directory, Filled));
        Finish(_directory, _disk);
    }

    private void CloseStore()
    {
        _store?.Dispose();
        _store = null;
    }
}
