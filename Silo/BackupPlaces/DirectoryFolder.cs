using Bayou.Grains.Backups;
using Bayou.Storage.Disk;

namespace Bayou.Silo.BackupPlaces;

/// <summary>A repository of backups in a directory.</summary>
internal sealed class DirectoryFolder(string root) : IBackupFolder
{
    public Task<Dictionary<string, long>> ListAsync(string folder)
    {
        var directory = new DirectoryInfo(Path.Combine(root, folder));

        // A backup may remove a file while another command lists it.
        return Task.FromResult((directory.Exists ? directory.EnumerateFiles("*", SearchOption.AllDirectories) : []).Where(static file => file.Exists)
            .ToDictionary(file => Path.GetRelativePath(root, file.FullName).Replace('\\', '/'), static file => file.Length, StringComparer.Ordinal));
    }

    public async Task<byte[]?> ReadAsync(string name)
    {
        try
        {
            return await File.ReadAllBytesAsync(Path.Combine(root, name));
        }
        catch (Exception exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    public async Task WriteAsync(string name, ReadOnlyMemory<byte> bytes)
    {
        var (path, unfinished) = (Path.Combine(root, name), Path.Combine(root, "unfinished"));
        using (var file = File.OpenHandle(unfinished, FileMode.Create, FileAccess.Write))
        {
            await RandomAccess.WriteAsync(file, bytes, fileOffset: 0);
            FileSync.Run(file, unfinished);
        }

        var folder = Path.GetDirectoryName(path)!;
        Make(folder);
        File.Move(unfinished, path, overwrite: true);
        RealDisk.SyncFolder(folder);
    }

    public Task DeleteAsync(string name)
    {
        var path = Path.Combine(root, name);
        File.Delete(path);
        RealDisk.SyncFolder(Path.GetDirectoryName(path)!);
        return Task.CompletedTask;
    }

    public Task<IAsyncDisposable> LockAsync()
    {
        Make(Path.GetFullPath(root));
        try
        {
            return Task.FromResult<IAsyncDisposable>(new FileStream(Path.Combine(root, "lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None));
        }
        catch (IOException exception)
        {
            throw new IOException($"Another backup may be writing to {root}: {exception.Message}", exception);
        }
    }

    public void Dispose()
    {
        // Files are open only within a call.
    }

    private static void Make(string folder)
    {
        if (!Directory.Exists(folder) && Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder))) is { } parent)
        {
            Make(parent);
            Directory.CreateDirectory(folder);
            RealDisk.SyncFolder(parent);
        }
    }
}
