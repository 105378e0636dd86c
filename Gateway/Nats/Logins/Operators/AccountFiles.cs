using System.Text;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>
/// The file system under the directory of accounts. This one makes nothing durable, since the runtime's own calls hide a failed sync and cannot sync a
/// directory: each host of a server supplies one that does. Failures are an <see cref="IOException"/> or an <see cref="UnauthorizedAccessException"/>.
/// </summary>
public class AccountFiles
{
    /// <summary>The paths of the files with an extension; none if the folder does not exist.</summary>
    public virtual IReadOnlyList<string> List(string folder, string extension) => Directory.Exists(folder) ? Directory.GetFiles(folder, "*" + extension) : [];

    /// <summary>Reads a whole file.</summary>
    public virtual string Read(string path) => Encoding.UTF8.GetString(File.ReadAllBytes(path));

    /// <summary>Creates or replaces a file.</summary>
    public virtual void Write(string path, string text) => File.WriteAllText(path, text);

    /// <summary>Whether there is such a file.</summary>
    public virtual bool Exists(string path) => File.Exists(path);

    /// <summary>Renames a file, and replaces one that has the new name.</summary>
    public virtual void Rename(string path, string newPath) => File.Move(path, newPath, overwrite: true);

    /// <summary>Removes a file.</summary>
    public virtual void Delete(string path) => File.Delete(path);

    /// <summary>Creates a folder and its missing parents, and makes their names durable.</summary>
    public virtual void CreateFolder(string path) => Directory.CreateDirectory(path);

    /// <summary>Makes the content of a file durable.</summary>
    public virtual void SyncFile(string path)
    {
    }

    /// <summary>Makes the names in a folder durable.</summary>
    public virtual void SyncFolder(string path)
    {
    }
}
