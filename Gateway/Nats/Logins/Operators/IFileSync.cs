using Microsoft.Win32.SafeHandles;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Makes the files of accounts durable. The host supplies it, since the runtime's own calls hide a failure and cannot sync a directory.</summary>
public interface IFileSync
{
    /// <summary>Creates a directory and its missing parents, and makes their names durable.</summary>
    /// <exception cref="IOException">The directory cannot be created, or may not be on the disk.</exception>
    void CreateFolder(string path);

    /// <exception cref="IOException">The file may not be on the disk.</exception>
    void SyncFile(SafeFileHandle file, string path);

    /// <exception cref="IOException">The names in the directory may not be on the disk.</exception>
    void SyncFolder(string path);
}
