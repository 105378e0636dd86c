using Microsoft.Win32.SafeHandles;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Makes the files of accounts durable. The host supplies it, since the runtime's own calls hide a failure and cannot sync a directory.</summary>
public interface IFileSync
{
    /// <exception cref="IOException">The file may not be on the disk.</exception>
    void SyncFile(SafeFileHandle file, string path);

    /// <exception cref="IOException">The names in the directory may not be on the disk.</exception>
    void SyncFolder(string path);
}
