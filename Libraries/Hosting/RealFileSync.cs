using Bayou.Gateway.Logins.Operators;
using Bayou.Storage.Disk;
using Microsoft.Win32.SafeHandles;

namespace Bayou.Hosting;

/// <summary>Gives the NATS server the system calls with which the store syncs.</summary>
internal sealed class RealFileSync : IFileSync
{
    public void CreateFolder(string path) => RealDisk.CreateFolder(path);

    public void SyncFile(SafeFileHandle file, string path) => FileSync.Run(file, path);

    public void SyncFolder(string path) => RealDisk.SyncFolder(path);
}
