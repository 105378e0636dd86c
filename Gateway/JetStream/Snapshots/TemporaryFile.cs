namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>A temporary file that is deleted when its stream is closed or its process is killed. Unbuffered: a full disk fails the write itself.</summary>
internal static class TemporaryFile
{
    public static FileStream Create()
    {
        var path = Path.Combine(Path.GetTempPath(), $"bayou-{Path.GetRandomFileName()}");
        var file = new FileStream(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, bufferSize: 0, FileOptions.DeleteOnClose);
        if (!OperatingSystem.IsWindows())
        {
            // Only Windows honours DeleteOnClose for a killed process. Elsewhere the file can be unlinked now and stays usable while it is open.
            File.Delete(path);
        }

        return file;
    }
}
