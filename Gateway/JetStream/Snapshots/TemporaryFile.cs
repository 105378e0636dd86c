namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>A temporary file that is deleted when its stream is closed or its process is killed. Unbuffered: a full disk fails the write itself.</summary>
internal static class TemporaryFile
{
    public static FileStream Create()
    {
        // Only its owner may open such a file. An upload has the messages in plain text.
        var path = Path.GetTempFileName();
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None, bufferSize: 0, FileOptions.DeleteOnClose);
        if (!OperatingSystem.IsWindows())
        {
            // Only Windows honours DeleteOnClose for a killed process. Elsewhere the file can be unlinked now and stays usable while it is open.
            File.Delete(path);
        }

        return file;
    }
}
