using System.Text;
using Bayou.Gateway.Logins.Operators;
using Bayou.Storage;

namespace Bayou.Worlds.Simulated;

/// <summary>The directory of an operator's accounts on a virtual disk, which loses what was not synced.</summary>
internal sealed class SimulatedAccountFiles(IDisk disk) : AccountFiles
{
    public override IReadOnlyList<string> List(string folder, string extension) =>
        [.. disk.List(OnDisk(folder)).Where(name => name.EndsWith(extension, StringComparison.Ordinal)).Select(name => $"{folder}/{name}")];

    public override string Read(string path)
    {
        using var file = disk.Open(OnDisk(path));
        var bytes = new byte[file.Length];
        return Encoding.UTF8.GetString(bytes, 0, file.Read(bytes, offset: 0));
    }

    public override void Write(string path, string text)
    {
        using var file = disk.Open(OnDisk(path), create: true);
        file.SetLength(0);
        file.Write(Encoding.UTF8.GetBytes(text), offset: 0);
    }

    public override bool Exists(string path) => disk.Exists(OnDisk(path));

    public override void Rename(string path, string newPath) => disk.Rename(OnDisk(path), OnDisk(newPath));

    public override void Delete(string path) => disk.Delete(OnDisk(path));

    public override void CreateFolder(string path)
    {
        disk.CreateDirectory(OnDisk(path));
        for (var folder = OnDisk(path); folder.Length > 0;)
        {
            disk.SyncDirectory(folder = Path.GetDirectoryName(folder)!);
        }
    }

    public override void SyncFile(string path)
    {
        using var file = disk.Open(OnDisk(path));
        file.Sync();
    }

    public override void SyncFolder(string path) => disk.SyncDirectory(OnDisk(path));

    private static string OnDisk(string path) => path.TrimStart('/');
}
