using Bayou.Grains.Backups;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>A repository of backups in the shared files, with the steps and leftovers of one in a directory.</summary>
internal sealed class SimulatedFolder(SharedFiles files, string root, VirtualProcess process, FilePace pace) : IBackupFolder
{
    public async Task<Dictionary<string, long>> ListAsync(string folder)
    {
        await pace.WaitAsync();
        return files.Below($"{root}/{folder}")
            .ToDictionary(file => file.Key[(root.Length + 1)..], static file => (long)file.Value.Bytes.Count, StringComparer.Ordinal);
    }

    public async Task<byte[]?> ReadAsync(string name)
    {
        await pace.WaitAsync();
        return files.Find($"{root}/{name}")?.Bytes.ToArray();
    }

    public async Task WriteAsync(string name, ReadOnlyMemory<byte> bytes)
    {
        var (path, unfinished) = ($"{root}/{name}", $"{root}/unfinished");
        await pace.WaitAsync();
        var file = files.Create(unfinished, process);
        file.Bytes.AddRange(bytes.Span);
        await pace.WaitAsync();
        file.Writer = null;
        files.MakeFolder(SharedFiles.FolderOf(path));
        files.Move(unfinished, path);
    }

    public async Task DeleteAsync(string name)
    {
        await pace.WaitAsync();
        files.Delete($"{root}/{name}");
    }

    public async Task<IAsyncDisposable> LockAsync()
    {
        await pace.WaitAsync();
        files.MakeFolder(root);
        try
        {
            return new SharedFileStream(files.Create($"{root}/lock", process), pace, isWriter: true);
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
}
