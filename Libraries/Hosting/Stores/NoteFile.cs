using System.Text;
using Bayou.Storage.Disk;

namespace Bayou.Hosting.Stores;

/// <summary>Writes a small file beside a store. The next start goes by it, so it must outlive a power cut as the store does.</summary>
internal static class NoteFile
{
    /// <exception cref="IOException">The note may not be on the disk. It is removed, so that no start takes it for written.</exception>
    public static void Write(string directory, string name, string text)
    {
        var path = Path.Combine(directory, name);
        try
        {
            using var file = File.Create(path);
            file.Write(Encoding.UTF8.GetBytes(text));
            FileSync.Run(file);
            RealDisk.SyncFolder(directory);
        }
        catch (IOException)
        {
            File.Delete(path);
            throw;
        }
    }
}
