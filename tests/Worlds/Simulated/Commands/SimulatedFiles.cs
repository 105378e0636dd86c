using Bayou.Grains.Backups;
using Bayou.Silo.BackupPlaces;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>The shared files, as one command uses them.</summary>
internal sealed class SimulatedFiles(SharedFiles files, VirtualProcess process, FilePace pace) : IBackupFiles
{
    public bool IsFolder(string path) => files.IsFolder(path.TrimEnd('/'));

    public IBackupFolder OpenFolder(string path) => new SimulatedFolder(files, path.TrimEnd('/'), process, pace);

    public Stream OpenRead(string path)
    {
        pace.Wait();
        var file = files.Find(path) ?? throw new FileNotFoundException($"Could not find file '{path}'.", path);
        file.RequireFree(path);
        return new SharedFileStream(file, pace, isWriter: false);
    }

    public Stream Create(string path)
    {
        pace.Wait();
        return new SharedFileStream(files.Create(path, process), pace, isWriter: true);
    }

    public void Sync(Stream file) => pace.Wait();

    public void Replace(string source, string target)
    {
        pace.Wait();
        files.Move(source, target);
    }

    public void Delete(string path)
    {
        pace.Wait();
        files.Delete(path);
    }
}
