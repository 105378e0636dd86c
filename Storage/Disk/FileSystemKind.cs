namespace Bayou.Storage.Disk;

/// <summary>Promises of a file system, by the names that Linux has for it.</summary>
/// <param name="Name">As in /proc/self/mountinfo.</param>
/// <param name="Type">What the runtime makes of that.</param>
/// <param name="Kernel">Version of Linux.</param>
internal readonly record struct FileSystemKind(string Name, DriveType Type, Version Kernel)
{
    /// <summary>Only this machine can see the files, so a lock keeps all other servers out. An unknown file system may be visible to another machine.</summary>
    public bool IsOfThisMachine => Type is DriveType.Fixed or DriveType.Ram or DriveType.Removable;

    /// <summary>
    /// Whether <c>syncfs</c> brings all files to the disk and says so if it could not. Linux does since 5.8. Of an overlay it syncs the file system below
    /// without asking for its errors, and the server behind a FUSE file system never hears of it.
    /// </summary>
    public bool IsSyncedAsAWhole => IsOfThisMachine && Name != "overlay" && Kernel >= new Version(5, 8);

    /// <summary>That of a directory; one that is not known where the system does not tell, as of a share without a letter on Windows.</summary>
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
