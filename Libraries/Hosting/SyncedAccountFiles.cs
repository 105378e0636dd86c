using Bayou.Gateway.Logins.Operators;
using Bayou.Storage.Disk;

namespace Bayou.Hosting;

/// <summary>Gives the NATS server the system calls with which the store syncs.</summary>
internal sealed class SyncedAccountFiles : AccountFiles
{
    public override void CreateFolder(string path) => RealDisk.CreateFolder(path);

    public override void SyncFile(string path)
    {
        using var file = File.OpenHandle(path, access: FileAccess.Write);
        FileSync.Run(file, path);
    }

    public override void SyncFolder(string path) => RealDisk.SyncFolder(path);
}
