using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Bayou.Storage.Disk;

/// <summary>
/// System calls on macOS, with constants from the kernel's headers (xnu: sys/fcntl.h, sys/errno.h), the same for both processors. .NET cannot pass the
/// variadic arguments of <c>fcntl</c> and <c>open</c>, so only calls without them are made.
/// </summary>
internal sealed partial class MacCalls : SystemCalls
{
    private const int FullSync = 51; // F_FULLFSYNC
    private const int OpenReadOnly = 0x1000000; // O_CLOEXEC | O_RDONLY
    private const int ExclusiveWithoutWaiting = 2 | 4; // LOCK_EX | LOCK_NB
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;
    private const int NotForThisDevice = 25;
    private const int NoSpace = 28;
    private const int WouldBlock = 35;
    private const int NotSupported = 45;
    private const int QuotaExceeded = 69;

    private readonly ConcurrentDictionary<string, bool> _remote = new(StringComparer.Ordinal);

    /// <summary>
    /// Uses F_FULLFSYNC, because <c>fsync</c> does not make the drive write out its cache. On a network share (SMB) F_FULLFSYNC can lose data in flight, so
    /// <c>fsync</c> is used there, which asks the other machine.
    /// </summary>
    public override void SyncData(SafeFileHandle file, string path)
    {
        if (_remote.GetOrAdd(Path.GetDirectoryName(path) ?? path, static folder => FileSystemKind.Of(folder).Type == DriveType.Network))
        {
            if (Sync(file) < 0)
            {
                throw Failure("fsync", path);
            }

            return;
        }

        while (Control(file, FullSync) < 0)
        {
            var error = Marshal.GetLastPInvokeError();
            if (error == Interrupted)
            {
                continue;
            }

            // Remote and foreign file systems do not support F_FULLFSYNC.
            if (error is not (NotSupported or InvalidArgument or NotForThisDevice))
            {
                throw Failure("F_FULLFSYNC", path);
            }

            if (Sync(file) < 0)
            {
                throw Failure("fsync", path);
            }

            return;
        }
    }

    public override void SyncDirectory(string path)
    {
        var descriptor = OpenPath(path, OpenReadOnly);
        if (descriptor < 0)
        {
            throw Failure("open", path);
        }

        using var directory = new SafeFileHandle(descriptor, ownsHandle: true);
        SyncData(directory, path);
    }

    public override bool TryLock(SafeFileHandle file)
    {
        var isLocked = Lock(file, ExclusiveWithoutWaiting) == 0;
        return isLocked || Marshal.GetLastPInvokeError() != WouldBlock ? isLocked : throw new IOException("another process has locked it");
    }

    public override bool IsFull(int error) => error is NoSpace or QuotaExceeded;

    private static DiskFailureException Failure(string call, string path) => new($"{call} of {path} failed: {Marshal.GetLastPInvokeErrorMessage()}");

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Lock(SafeFileHandle file, int operation);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenPath(string path, int flags);
}
