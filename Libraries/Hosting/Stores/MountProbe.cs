namespace Bayou.Hosting.Stores;

/// <summary>Tells a directory that is mounted at two places from a copy.</summary>
internal static class MountProbe
{
    /// <summary>Whether a file that is made in one directory appears in the other. Equal identities prove nothing: a stale copy has them too.</summary>
    public static bool AreOne(string one, string other)
    {
        var name = $"PROBE.{Environment.ProcessId}";
        try
        {
            using var probe = File.Create(Path.Combine(one, name), bufferSize: 1, FileOptions.DeleteOnClose);
            return File.Exists(Path.Combine(other, name));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
