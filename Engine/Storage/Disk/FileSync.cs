using Microsoft.Win32.SafeHandles;

namespace Bayou.Storage.Disk;

/// <summary>Makes a file outside any store durable. The runtime's own calls for that return normally when the sync has failed.</summary>
public static class FileSync
{
    /// <exception cref="IOException">The file may not be on the disk.</exception>
    public static void Run(SafeFileHandle file, string path) => SystemCalls.Current.SyncData(file, path);

    /// <exception cref="IOException">The file may not be on the disk.</exception>
    public static void Run(FileStream file)
    {
        file.Flush();
        Run(file.SafeFileHandle, file.Name);
    }
}
