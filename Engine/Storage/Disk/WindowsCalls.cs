using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Bayou.Storage.Disk;

/// <summary>
/// System calls on Windows, following its API documentation. Open files can be renamed, replaced and deleted only with POSIX semantics, which NTFS and ReFS
/// support since Windows 10; otherwise the runtime's calls are used.
/// </summary>
internal sealed partial class WindowsCalls : SystemCalls
{
    private const int ErrorInvalidFunction = 1;
    private const int ErrorAccessDenied = 5;
    private const int ErrorSharingViolation = 32;
    private const int ErrorHandleDiskFull = 39;
    private const int ErrorNotSupported = 50;
    private const int ErrorInvalidParameter = 87;
    private const int ErrorDiskFull = 112;
    private const int ErrorDiskQuotaExceeded = 1295;

    private const uint GenericWrite = 0x40000000;
    private const uint DeleteAccess = 0x00010000;
    private const uint ShareAll = 1 | 2 | 4;
    private const uint OpenExisting = 3;
    private const uint WriteThrough = 0x80000000;
    private const uint BackupSemantics = 0x02000000; // Directories are opened with it alone.
    private const FileOptions NoBuffering = (FileOptions)0x20000000;

    // Classes of information about a file, and flags in them.
    private const int StandardInfo = 1;
    private const int DispositionInfoEx = 21;
    private const int RenameInfoEx = 22;
    private const int DeleteLikePosix = 1 | 2;
    private const int ReplaceLikePosix = 1 | 2;

    /// <summary>
    /// Tries of a file operation. Scanners open a file that was just written and lock other processes out for a moment; giving up would end the server.
    /// </summary>
    private const int Attempts = 200;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    /// <summary>Longer paths need the long-path prefix, which the runtime adds only for its own calls.</summary>
    private const int LongestShortName = 247;

    public override void SyncData(SafeFileHandle file, string path)
    {
        if (!FlushFileBuffers(file))
        {
            var failure = Failure("FlushFileBuffers", path);

            // A file that was deleted while open need not be durable.
            if (!IsDeleted(file))
            {
                throw failure;
            }
        }
    }

    /// <summary>
    /// Syncs a directory where the file system supports that. Elsewhere it has to suffice that renames are written through (see <see cref="Rename"/>) and
    /// that a synced file is found afterwards.
    /// </summary>
    public override void SyncDirectory(string path)
    {
        using var directory = CreateFile(NameOf(path), GenericWrite, ShareAll, 0, OpenExisting, BackupSemantics, 0);
        var isSynced = !directory.IsInvalid && FlushFileBuffers(directory);
        if (!isSynced && Marshal.GetLastPInvokeError() is not (ErrorInvalidFunction or ErrorAccessDenied or ErrorNotSupported or ErrorInvalidParameter))
        {
            throw Failure("FlushFileBuffers", path);
        }
    }

    /// <summary>Always true: a file opened without sharing is already locked against all processes, on any machine.</summary>
    public override bool TryLock(SafeFileHandle file) => true;

    /// <summary>The runtime's exceptions carry the system's error code in the lower 16 bits of their HRESULT.</summary>
    public override bool IsFull(int error) => (error & 0xFFFF) is ErrorDiskFull or ErrorHandleDiskFull or ErrorDiskQuotaExceeded;

    public override SafeFileHandle? TryOpenUnbuffered(string path)
    {
        try
        {
            return File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, NoBuffering);
        }
        catch (Exception e) when (RealDisk.IsFailure(e))
        {
            return null;
        }
    }

    public override void Rename(string source, string target)
    {
        if (!TryChange(source, RenameInfoEx, RenameTo(target)))
        {
            base.Rename(source, target);
        }
    }

    public override void Delete(string path)
    {
        var flags = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(flags, DeleteLikePosix);
        if (!TryChange(path, DispositionInfoEx, flags))
        {
            base.Delete(path);
        }
    }

    /// <summary>Asks about the directory itself: a folder may be a mounted disk, so the drive letter does not identify the disk.</summary>
    public override (long FreeBytes, long CapacityBytes) Measure(string directory) =>
        GetDiskFreeSpace(NameOf(directory), out var free, out var total, out _) ? (free, total) : base.Measure(directory);

    /// <summary>
    /// FILE_RENAME_INFO: flags, the handle of a directory (none, as the name is a whole path), and the name with its length in bytes before it.
    /// </summary>
    internal static byte[] RenameTo(string target)
    {
        var name = MemoryMarshal.AsBytes(NameOf(target).AsSpan());
        var length = 2 * nint.Size;
        var info = new byte[length + sizeof(int) + name.Length + sizeof(char)];
        BinaryPrimitives.WriteInt32LittleEndian(info, ReplaceLikePosix);
        BinaryPrimitives.WriteInt32LittleEndian(info.AsSpan(length), name.Length);
        name.CopyTo(info.AsSpan(length + sizeof(int)));
        return info;
    }

    /// <summary>Converts a full path to the form that all calls accept, with the long-path prefix if needed.</summary>
    internal static string NameOf(string path)
    {
        path = path.Replace('/', '\\');
        return path.Length <= LongestShortName || path.StartsWith(@"\\?\", StringComparison.Ordinal) ? path
            : path.StartsWith(@"\\", StringComparison.Ordinal) ? @"\\?\UNC" + path[1..]
            : @"\\?\" + path;
    }

    /// <summary>Changes a file's metadata (rename or delete) with write-through; false if it cannot be done this way.</summary>
    private static bool TryChange(string path, int kind, byte[] info)
    {
        for (var attempt = 1; ; attempt++)
        {
            int error;
            using (var file = CreateFile(NameOf(path), DeleteAccess, ShareAll, 0, OpenExisting, WriteThrough, 0))
            {
                if (!file.IsInvalid && SetFileInformation(file, kind, info, info.Length))
                {
                    return true;
                }

                // Read the error before the file is closed, since closing overwrites it.
                error = Marshal.GetLastPInvokeError();
            }

            if (attempt == Attempts || error is not (ErrorSharingViolation or ErrorAccessDenied))
            {
                return false;
            }

            Thread.Sleep(Pause);
        }
    }

    /// <summary>FILE_STANDARD_INFO: two lengths, the number of names, whether it is to be deleted, whether it is a directory.</summary>
    private static bool IsDeleted(SafeFileHandle file)
    {
        var info = new byte[24];
        return GetFileInformation(file, StandardInfo, info, info.Length) && (info[20] != 0 || BinaryPrimitives.ReadInt32LittleEndian(info.AsSpan(16)) == 0);
    }

    private static DiskFailureException Failure(string call, string path) => new($"{call} of {path} failed: {Marshal.GetLastPInvokeErrorMessage()}");

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);

    [LibraryImport("kernel32", EntryPoint = "CreateFileW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle CreateFile(string path, uint access, uint share, nint security, uint disposition, uint flags, nint template);

    [LibraryImport("kernel32", EntryPoint = "SetFileInformationByHandle", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool SetFileInformation(SafeFileHandle file, int kind, byte[] info, int length);

    [LibraryImport("kernel32", EntryPoint = "GetFileInformationByHandleEx", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetFileInformation(SafeFileHandle file, int kind, [Out] byte[] info, int length);

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpace(string directory, out long available, out long total, out long free);
}
