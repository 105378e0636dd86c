using Bayou.Grains.Backups;
using Bayou.Storage.Disk;

namespace Bayou.Silo.BackupPlaces;

/// <summary>Backups in the file system of this machine.</summary>
internal sealed class LocalBackupFiles : IBackupFiles
{
    public bool IsFolder(string path) => Directory.Exists(path);

    public bool IsSpecial(string path)
    {
        var found = new FileInfo(path);
        if (found is not { LinkTarget: null, Exists: true, Length: 0 })
        {
            return found.LinkTarget is not null;
        }

        // The runtime does not tell the kind of a file. Pipes and devices look empty, and cannot be given the length that they have.
        var isOpen = false;
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            isOpen = true;
            file.SetLength(file.Length);
            return false;
        }
        catch (Exception exception) when (exception is IOException or NotSupportedException or UnauthorizedAccessException)
        {
            // A file that is locked, or may not be written, can still be replaced.
            return isOpen;
        }
    }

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
