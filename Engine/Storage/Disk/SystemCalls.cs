using Microsoft.Win32.SafeHandles;

namespace Bayou.Storage.Disk;

/// <summary>
/// System calls that the runtime lacks, or whose errors it does not always report: a lost error here is a lost message. One subclass per operating system.
/// </summary>
internal abstract class SystemCalls
{
    /// <summary>The calls for the operating system that this process runs on.</summary>
    public static SystemCalls Current { get; } =
        OperatingSystem.IsWindows() ? new WindowsCalls() : OperatingSystem.IsMacOS() ? new MacCalls() : new LinuxCalls();

    /// <summary>Makes a file's data durable, with the metadata needed to find it.</summary>
    public abstract void SyncData(SafeFileHandle file, string path);

    /// <summary>Makes the names in a directory durable.</summary>
    public abstract void SyncDirectory(string path);

    /// <summary>Locks an open file against other processes; false if the file system has no locks.</summary>
    /// <exception cref="IOException">Another process has the lock.</exception>
    public abstract bool TryLock(SafeFileHandle file);

    /// <summary>Whether the error code of a runtime exception means that the disk is full.</summary>
    public abstract bool IsFull(int error);

    /// <summary>Opens a file bypassing the system's cache; null on any failure, including a missing file.</summary>
    public virtual SafeFileHandle? TryOpenUnbuffered(string path) => null;

    /// <summary>Renames a file, replacing any file of the target name, even if open.</summary>
    public virtual void Rename(string source, string target) => File.Move(source, target, overwrite: true);

    /// <summary>Deletes a file, even if it is open. Its name is free at once.</summary>
    public virtual void Delete(string path) => File.Delete(path);

    /// <summary>Free space for this process on the disk of a directory, and its capacity.</summary>
    public virtual (long FreeBytes, long CapacityBytes) Measure(string directory)
    {
        var drive = new DriveInfo(directory);
        return (drive.AvailableFreeSpace, drive.TotalSize);
    }
}
