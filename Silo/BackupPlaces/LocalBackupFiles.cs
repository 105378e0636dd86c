using Bayou.Grains.Backups;
using Bayou.Storage.Disk;

namespace Bayou.Silo.BackupPlaces;

/// <summary>Backups in the file system of this machine.</summary>
internal sealed class LocalBackupFiles : IBackupFiles
{
    public bool IsFolder(string path) => Directory.Exists(path);

    public IBackupFolder OpenFolder(string path) => new DirectoryFolder(path);

    public Stream OpenRead(string path) => File.OpenRead(path);

    public Stream Create(string path) => File.Create(path);

    public void CopyMode(string source, string target)
    {
        // Some file systems refuse every change of a mode, and give all files the same. The owner must be able to write over a file that a kill has left.
        if (!OperatingSystem.IsWindows() && File.Exists(source) && (File.GetUnixFileMode(source) | UnixFileMode.UserWrite) is var mode
            && mode != File.GetUnixFileMode(target))
        {
            File.SetUnixFileMode(target, mode);
        }
    }

    public void Sync(Stream file) => FileSync.Run((FileStream)file);

    public void Replace(string source, string target)
    {
        File.Move(source, target, overwrite: true);
        RealDisk.SyncFolder(Path.GetDirectoryName(Path.GetFullPath(target))!);
    }

    public void Delete(string path) => File.Delete(path);
}
