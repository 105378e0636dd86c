namespace Bayou.Gateway.JetStream.Backups;

/// <summary>A temporary file that goes when its stream is closed, or its process is killed.</summary>
internal static class TemporaryFile
{
    public static FileStream Create()
    {
        var path = Path.Combine(Path.GetTempPath(), $"bayou-{Path.GetRandomFileName()}");
        var file = new FileStream(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, 128 * 1024, FileOptions.DeleteOnClose);
        if (!OperatingSystem.IsWindows())
        {
            // Only Windows deletes such a file for a process that was killed. Elsewhere an open file needs no name.
            File.Delete(path);
        }

        return file;
    }
}
