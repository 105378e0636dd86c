namespace Bayou.Gateway.JetStream.Backups;

/// <summary>A temporary file with a random name that is deleted when its stream is closed.</summary>
internal static class TemporaryFile
{
    public static FileStream Create() => new(
        Path.Combine(Path.GetTempPath(), $"bayou-{Path.GetRandomFileName()}"), FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, 128 * 1024,
        FileOptions.DeleteOnClose);
}
