using Microsoft.Win32.SafeHandles;

namespace Bayou.Storage.Disk;

/// <summary>System calls on Linux. Calls that exist only on Linux are in <see cref="NativeDisk"/>.</summary>
internal sealed class LinuxCalls : SystemCalls
{
    public override void SyncData(SafeFileHandle file, string path) => NativeDisk.SyncData(file, path);

    public override void SyncDirectory(string path) => NativeDisk.SyncDirectory(path);

    public override bool TryLock(SafeFileHandle file) => NativeDisk.TryLock(file);

    public override bool IsFull(int error) => NativeDisk.IsFull(error);
}
