using Microsoft.Win32.SafeHandles;

namespace Bayou.Storage.Disk;

/// <summary>A directory of the operating system, locked against every other server while it is open.</summary>
public sealed class RealDisk : IDisk
{
    /// <summary>Environment variable for tests: set to 1, the disk behaves on Linux as it does on other systems.</summary>
    public const string PortableVariable = "BAYOU_PORTABLE_DISK";

    /// <summary>The file that is locked.</summary>
    public const string LockName = "LOCK";

    private const string BootFile = "/proc/sys/kernel/random/boot_id";

    private static readonly SystemCalls Calls = SystemCalls.Current;

    private readonly string _root;
    private readonly SafeFileHandle _lock;
    private readonly OwnerFile? _owner;
    private readonly FileSystemKind _kind;

    /// <summary>Handle for <c>syncfs</c> on Linux; null in portable mode, which uses no Linux-only calls.</summary>
    private readonly SafeFileHandle? _rootHandle;

    /// <summary>Tracks unsynced files; null if the file system can be synced as a whole.</summary>
    private readonly WrittenFiles? _written;

    /// <summary>Null unless the file system is synced as a whole.</summary>
    private readonly WriteBack? _writeBack;

    /// <summary>
    /// Creates the directory if needed and locks it. Throws <see cref="DirectoryInUseException"/> if another server holds it, and <see cref="IOException"/>
    /// if it <paramref name="isShared"/> on a file system without locks that all servers see.
    /// </summary>
    /// <param name="root">The directory.</param>
    /// <param name="isShared">Whether other servers wait for the directory, to take over as soon as this server ends.</param>
    /// <param name="log">Receives messages for the operator.</param>
    public RealDisk(string root, bool isShared = false, Action<string>? log = null)
        : this(root, isShared, log, !OperatingSystem.IsLinux() || Environment.GetEnvironmentVariable(PortableVariable) == "1")
    {
    }

    /// <param name="root">The directory.</param>
    /// <param name="isShared">Whether other servers wait for the directory.</param>
    /// <param name="log">Receives messages for the operator.</param>
    /// <param name="isPortable">Whether to avoid Linux-only calls.</param>
    internal RealDisk(string root, bool isShared, Action<string>? log, bool isPortable)
    {
        _root = Path.GetFullPath(root);
        CreateFolder(_root);
        _kind = FileSystemKind.Of(_root);
        _written = _kind.IsSyncedAsAWhole && !isPortable ? null : new WrittenFiles();
        _writeBack = _written is null ? new WriteBack(NativeDisk.WriteRange, TimeProvider.System) : null;
        _lock = Lock(_root, out var hasLocks);
        try
        {
            _owner = Claim(hasLocks, isShared, log);

            // Opened before the first write: syncfs reports only errors that happened after its handle was opened.
            _rootHandle = isPortable ? null : NativeDisk.OpenDirectory(_root);
        }
        catch
        {
            _owner?.Dispose();
            _lock.Dispose();
            throw;
        }
    }

    /// <summary>The files by which a directory is kept from other servers. The lock is last, as it is the last to be deleted.</summary>
    public static IReadOnlyList<string> ClaimNames { get; } = [OwnerFile.Name, LockName];

    /// <summary>Whether no server holds the directory's lock now. False for a directory that is missing.</summary>
    public static bool IsFree(string root)
    {
        try
        {
            Lock(Path.GetFullPath(root), out _).Dispose();
            return true;
        }
        catch (DirectoryInUseException)
        {
            return false;
        }
    }

    /// <summary>Moves a directory within its file system, atomically and durably. The target must not exist.</summary>
    /// <exception cref="IOException">The directory cannot be moved, and stays where it was.</exception>
    public static void MoveDirectory(string source, string target)
    {
        Directory.Move(source, target);
        Calls.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(target))!);
    }

    /// <summary>The size of the disk that a directory is on, or would be on if it were made.</summary>
    public static long CapacityAt(string path)
    {
        var directory = new DirectoryInfo(path);
        while (directory is { Exists: false, Parent: { } parent })
        {
            directory = parent;
        }

        return Calls.Measure(directory.FullName).CapacityBytes;
    }

    /// <summary>Creates a directory and its missing parents, and makes their names durable: a lost name takes all files below it along.</summary>
    public static DirectoryInfo CreateFolder(string path)
    {
        var missing = new List<DirectoryInfo>();
        for (var folder = new DirectoryInfo(path); folder is { Exists: false, Parent: { } parent }; folder = parent)
        {
            missing.Add(folder);
        }

        var created = Directory.CreateDirectory(path);
        missing.ForEach(static folder => SyncFolder(folder.Parent!.FullName));
        return created;
    }

    /// <summary>Makes the names in a directory outside any store durable.</summary>
    public static void SyncFolder(string path) => Calls.SyncDirectory(Path.GetFullPath(path));

    public long FreeBytes => Calls.Measure(_root).FreeBytes;

    public long CapacityBytes => Calls.Measure(_root).CapacityBytes;

    public Guid Boot { get; } = File.Exists(BootFile) && Guid.TryParse(File.ReadAllText(BootFile), out var boot) ? boot : Guid.Empty;

    public IDiskFile Open(string path, bool create = false) => Open(path, create, _written, owner: null);

    public IDiskFile OpenUncached(string path)
    {
        if (OpenDirect(path, owner: null) is { } direct)
        {
            return direct;
        }

        // The file system has no direct access, or the file is missing. At least drop the file's cached pages.
        var file = Open(path);
        if (_rootHandle is not null)
        {
            NativeDisk.DropCache(((RealDiskFile)file).Handle);
        }

        return file;
    }

    // Only the file's writer may sync it: the kernel reports a failed write to only one of two syncs of the same handle.
    public IDiskFile OpenUnbuffered(string path) => OpenDirect(path, _owner) ?? (IDiskFile)Open(path, create: false, written: null, _owner);

    public bool Exists(string path) => File.Exists(Full(path));

    public long LengthOf(string path)
    {
        var file = new FileInfo(Full(path));
        return file.Exists ? file.Length : -1;
    }

    public IReadOnlyList<string> List(string directory)
    {
        var full = Full(directory);
        if (!Directory.Exists(full))
        {
            return [];
        }

        try
        {
            return [.. Directory.EnumerateFileSystemEntries(full).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];
        }
        catch (DirectoryNotFoundException)
        {
            // A checkpoint has just removed the directory.
            return [];
        }
    }

    public bool TryReserve(string path, long bytes)
    {
        try
        {
            if (_rootHandle is null)
            {
                using var reserved = File.OpenHandle(Full(path), FileMode.Create, FileAccess.ReadWrite, preallocationSize: bytes);
                RandomAccess.SetLength(reserved, bytes);
                return true;
            }

            using (var handle = File.OpenHandle(Full(path), FileMode.OpenOrCreate, FileAccess.ReadWrite))
            {
                if (NativeDisk.TryAllocate(handle, bytes))
                {
                    return true;
                }
            }

            File.Delete(Full(path));
            return false;
        }
        catch (Exception e) when (IsFailure(e))
        {
            return false;
        }
    }

    public void Delete(string path) => Change("delete", path, () =>
    {
        // File.Delete is silent about a missing file but not about a missing directory.
        if (File.Exists(Full(path)))
        {
            Calls.Delete(Full(path));
        }
    });

    public void DeleteEmptyDirectory(string path) => Change("delete", path, () =>
    {
        var full = Full(path);
        if (Directory.Exists(full) && !Directory.EnumerateFileSystemEntries(full).Any())
        {
            Directory.Delete(full);
        }
    });

    public void Rename(string source, string target)
    {
        Change("rename", source, () => Calls.Rename(Full(source), Full(target)));
        NoteName(Full(target));
    }

    public void CreateDirectory(string path)
    {
        // Other users of the machine must not read messages. The umask decides about the group.
        const UnixFileMode Private = (UnixFileMode)0b111_111_000;
        Change(
            "create", path, () => _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(Full(path)) : Directory.CreateDirectory(Full(path), Private));
        NoteName(Full(path));
    }

    public void SyncDirectory(string path) => Calls.SyncDirectory(Full(path));

    public void SyncAll()
    {
        _writeBack?.Run();
        if (_rootHandle is not null)
        {
            NativeDisk.SyncFileSystem(_rootHandle, _root);
        }

        _written?.Sync();
    }

    public void Watch(Action<Exception> fail) => _owner?.Watch(fail);

    /// <exception cref="DirectoryInUseException">The file system has no shared locks, and another server has taken the directory.</exception>
    public void ConfirmOwner() => _owner?.Confirm();

    public void Dispose()
    {
        _owner?.Dispose();
        _rootHandle?.Dispose();
        _lock.Dispose();
    }

    internal static bool IsFailure(Exception e) => e is IOException or UnauthorizedAccessException;

    internal static DiskFailureException Failure(string operation, string path, Exception e)
    {
        var message = $"{operation} of {path} failed: {e.Message}";
        return Calls.IsFull(e.HResult) ? new DiskFullException(message, e) : new DiskFailureException(message, e);
    }

    private RealDiskFile Open(string path, bool create, WrittenFiles? written, OwnerFile? owner)
    {
        var full = Full(path);
        try
        {
            // Without sharing the runtime would lock every file; the directory's lock is enough.
            var handle = File.OpenHandle(
                full, create ? FileMode.OpenOrCreate : FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            if (create)
            {
                NoteName(full);
            }

            return new RealDiskFile(handle, full, written, owner, _writeBack);
        }
        catch (DirectoryNotFoundException e) when (!create)
        {
            throw new FileNotFoundException(e.Message, full, e);
        }
        catch (Exception e) when (e is not FileNotFoundException && IsFailure(e))
        {
            throw Failure("open", path, e);
        }
    }

    private void NoteName(string path) => _written?.AddName(Path.GetDirectoryName(path)!);

    private DirectDiskFile? OpenDirect(string path, OwnerFile? owner)
    {
        var full = Full(path);
        if ((_rootHandle is null ? Calls.TryOpenUnbuffered(full) : NativeDisk.TryOpenDirect(full)) is not { } handle)
        {
            return null;
        }

        var file = new DirectDiskFile(new RealDiskFile(handle, full, written: null, owner), full);
        if (file.CanRead())
        {
            return file;
        }

        file.Dispose();
        return null;
    }

    private static SafeFileHandle Lock(string root, out bool hasLocks)
    {
        var path = Path.Combine(root, LockName);
        SafeFileHandle? handle = null;
        try
        {
            handle = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            hasLocks = Calls.TryLock(handle);
            return handle;
        }
        catch (IOException e)
        {
            handle?.Dispose();
            throw new DirectoryInUseException(root, e);
        }
    }

    /// <summary>
    /// Claims the OWNER file, which keeps other servers out where the lock may not; null if the lock is enough, since no other machine sees the file
    /// system.
    /// </summary>
    private OwnerFile? Claim(bool hasLocks, bool isShared, Action<string>? log)
    {
        if (hasLocks && _kind.IsOfThisMachine)
        {
            return null;
        }

        var fileSystem = $"The file system of {_root} ({_kind})";
        if (isShared && !hasLocks)
        {
            throw new IOException($"{fileSystem} has no locks, so that several servers cannot share the directory");
        }

        if (!hasLocks)
        {
            log?.Invoke(
                $"{fileSystem} has no locks. A second server on the directory is refused, unless this one stands still just then: see that there is none");
        }

        try
        {
            var server = $"process {Environment.ProcessId} on {Environment.MachineName}, {Guid.NewGuid():N}";
            return OwnerFile.Claim(_root, server, TimeProvider.System, Thread.Sleep);
        }
        catch (DirectoryInUseException e) when (isShared)
        {
            throw new IOException($"{fileSystem} has locks that other machines do not see, so that several servers cannot share the directory", e);
        }
    }

    private static void Change(string operation, string path, Action change)
    {
        try
        {
            change();
        }
        catch (Exception e) when (IsFailure(e))
        {
            throw Failure(operation, path, e);
        }
    }

    private string Full(string path) => Path.Combine(_root, path);
}

/// <summary>Another server has the lock of a data directory, or it cannot be locked.</summary>
public sealed class DirectoryInUseException(string directory, Exception cause)
    : StoreInUseException($"The data directory {directory} is in use by another server, or cannot be locked: {cause.Message}", cause);

/// <summary>A file system's guarantees, derived from its name on Linux.</summary>
/// <param name="Name">As in /proc/self/mountinfo.</param>
/// <param name="Type">The runtime's classification of that name.</param>
/// <param name="Kernel">Version of Linux.</param>
internal readonly record struct FileSystemKind(string Name, DriveType Type, Version Kernel)
{
    /// <summary>Only this machine can see the files, so a lock keeps all other servers out. An unknown file system may be visible to another machine.</summary>
    public bool IsOfThisMachine => Type is DriveType.Fixed or DriveType.Ram or DriveType.Removable;

    /// <summary>
    /// Whether <c>syncfs</c> syncs all files and reports failures, as Linux does since 5.8. On an overlay it syncs the underlying file system but ignores
    /// its errors, and on FUSE the call never reaches the file system's server.
    /// </summary>
    public bool IsSyncedAsAWhole => IsOfThisMachine && Name != "overlay" && Kernel >= new Version(5, 8);

    /// <summary>Finds a directory's file system; "unknown" if the system does not tell, as for a Windows share without a drive letter.</summary>
    public static FileSystemKind Of(string directory)
    {
        var kernel = Environment.OSVersion.Version;
        try
        {
            var drive = new DriveInfo(directory);
            return new FileSystemKind(drive.DriveFormat, drive.DriveType, kernel);
        }
        catch (Exception e) when (RealDisk.IsFailure(e) || e is ArgumentException)
        {
            return new FileSystemKind("unknown", DriveType.Unknown, kernel);
        }
    }

    public override string ToString() => Name;
}
