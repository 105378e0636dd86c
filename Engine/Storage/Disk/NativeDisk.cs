using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Bayou.Storage.Disk;

/// <summary>
/// Sync calls of Linux with their results checked. The runtime's own ways to sync lose the error on some versions, and a lost
/// error here is a lost message.
/// </summary>
internal static partial class NativeDisk
{
    private const int ExclusiveWithoutWaiting = 2 | 4;
    private const int OpenReadOnly = 0x80000; // O_CLOEXEC | O_RDONLY
    private const int OpenReadWrite = 0x80000 | 2; // O_CLOEXEC | O_RDWR
    private const int Interrupted = 4;
    private const int WouldBlock = 11;
    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;
    private const int AdviceDontNeed = 4;
    private const uint WriteOnly = 2; // SYNC_FILE_RANGE_WRITE
    private const uint WriteAndWait = 1 | 2 | 4; // SYNC_FILE_RANGE_WAIT_BEFORE | WRITE | WAIT_AFTER

    private static readonly int OpenDirect = OpenReadWrite | KernelNumbers.Direct(RuntimeInformation.ProcessArchitecture);

    /// <summary>fdatasync: syncs a file's data and the metadata needed to find it.</summary>
    public static void SyncData(SafeFileHandle file, string path) => Check(DataSync(file), "fdatasync", path);

    /// <summary>fsync of a directory: syncs the names in it.</summary>
    public static void SyncDirectory(string path)
    {
        using var directory = OpenDirectory(path);
        Check(FullSync(directory), "fsync", path);
    }

    /// <summary>syncfs: syncs the whole file system of the handle, and reports errors since the handle was opened.</summary>
    public static void SyncFileSystem(SafeFileHandle handle, string path) => Check(FileSystemSync(handle), "syncfs", path);

    /// <summary>
    /// sync_file_range: gives a part of a file to the disk and waits for that, which is no sync. The kernel reports a failed write once to each descriptor, so
    /// this opens one of its own and ignores the result. The <c>syncfs</c> that follows still gets it.
    /// </summary>
    public static void WriteRange(string path, long offset, long length)
    {
        if (OpenPath(path, OpenReadOnly) is >= 0 and var descriptor)
        {
            using var file = new SafeFileHandle(descriptor, ownsHandle: true);
            _ = RangeSync(file, offset, length, WriteAndWait);
        }
    }

    /// <summary>sync_file_range without a wait. That leaves the report of a failed write to the next sync, so the result is ignored.</summary>
    public static void BeginWrite(SafeFileHandle file, long offset, long length) => _ = RangeSync(file, offset, length, WriteOnly);

    /// <summary>Opens a file for direct access, bypassing the page cache; null on any failure, including a missing file.</summary>
    public static SafeFileHandle? TryOpenDirect(string path)
    {
        var descriptor = OpenPath(path, OpenDirect);
        return descriptor < 0 ? null : new SafeFileHandle(descriptor, ownsHandle: true);
    }

    /// <summary>posix_fadvise: drops a file's clean pages from the cache. Only advice, so the result is ignored.</summary>
    public static void DropCache(SafeFileHandle file) => _ = Advise(file, 0, 0, AdviceDontNeed);

    /// <summary>fallocate: reserves the given bytes for a file; false if the file system cannot do that or is full.</summary>
    public static bool TryAllocate(SafeFileHandle file, long bytes) => Allocate(file, 0, 0, bytes) == 0;

    /// <summary>Whether an error code means that the disk or the quota is full.</summary>
    public static bool IsFull(int error) => error is NoSpace or QuotaExceeded;

    public static SafeFileHandle OpenDirectory(string path)
    {
        var descriptor = OpenPath(path, OpenReadOnly);
        Check(descriptor, "open", path);
        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    private static void Check(int result, string call, string path)
    {
        if (result < 0)
        {
            var error = Marshal.GetLastPInvokeError();
            var hint = error == Interrupted ? " (interrupted)" : "";
            throw new DiskFailureException($"{call} of {path} failed: {Marshal.GetPInvokeErrorMessage(error)}{hint}");
        }
    }

    /// <summary>Locks an open file against other processes; false if the file system has no locks, which the runtime's own locking does not report.</summary>
    /// <exception cref="IOException">Another process has the lock.</exception>
    public static bool TryLock(SafeFileHandle file)
    {
        var isLocked = Lock(file, ExclusiveWithoutWaiting) == 0;
        return isLocked || Marshal.GetLastPInvokeError() != WouldBlock ? isLocked : throw new IOException("another process has locked it");
    }

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Lock(SafeFileHandle file, int operation);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int DataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FullSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "syncfs", SetLastError = true)]
    private static partial int FileSystemSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    private static partial int RangeSync(SafeFileHandle file, long offset, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int Allocate(SafeFileHandle file, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenPath(string path, int flags);
}
