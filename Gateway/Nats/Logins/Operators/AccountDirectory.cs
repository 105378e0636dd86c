using System.Security.Cryptography;
using System.Text;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>A directory with one JWT file per account, named after the account, as in nats-server.</summary>
internal static class AccountDirectory
{
    private const string Extension = ".jwt";

    /// <summary>Marks the files with signed deletions, which nats-server passes over.</summary>
    private const string DeletionExtension = ".deletion";

    /// <summary>Lists the files of all accounts; none if the directory does not exist yet.</summary>
    /// <exception cref="InvalidDataException">The directory cannot be read; the message is for an operator.</exception>
    public static IReadOnlyList<string> Find(string? directory) => Find(directory, Extension);

    /// <summary>As <see cref="Find(string)"/>, for the files of deletions.</summary>
    public static IReadOnlyList<string> FindDeletions(string? directory) => Find(directory, DeletionExtension);

    /// <summary>Reads a file.</summary>
    /// <returns>The error; null on success.</returns>
    public static string? Read(string file, out string jwt)
    {
        jwt = "";
        try
        {
            jwt = Encoding.UTF8.GetString(File.ReadAllBytes(file)).Trim();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    /// <summary>Writes account files so that, after a power loss, each holds either the old or the new JWT.</summary>
    /// <exception cref="IOException">The files cannot be written, or may not be on the disk.</exception>
    public static void Write(string directory, IEnumerable<SignedAccount> accounts, IFileSync? sync) =>
        Write(directory, accounts.Select(account => (FileOf(directory, account.Name), account.Text)), sync);

    /// <summary>Writes a deletion in the same way, into a file that is named after its hash.</summary>
    /// <exception cref="IOException">The file cannot be written, or may not be on the disk.</exception>
    public static void Write(string directory, AccountDeletion deletion, IFileSync? sync)
    {
        var name = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(deletion.Text)));
        Write(directory, [(Path.Combine(directory, name + DeletionExtension), deletion.Text)], sync);
    }

    /// <summary>Deletes the files of accounts for good, or renames them to .deleted so that an operator can undo a mistaken deletion.</summary>
    /// <exception cref="IOException">A file cannot be deleted or renamed, or may be back after a power loss.</exception>
    public static void Delete(string directory, IEnumerable<string> names, bool isForGood, IFileSync? sync)
    {
        if (!Directory.Exists(directory))
        {
            return;
        }

        foreach (var name in names)
        {
            DeleteFile(FileOf(directory, name), isForGood);
        }

        sync?.SyncFolder(directory);
    }

    private static string[] Find(string? directory, string extension)
    {
        try
        {
            return Directory.Exists(directory) ? Directory.GetFiles(directory, "*" + extension) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"the accounts in {directory} cannot be read: {e.Message}", e);
        }
    }

    private static void Write(string directory, IEnumerable<(string File, string Text)> texts, IFileSync? sync)
    {
        if (sync is null)
        {
            Directory.CreateDirectory(directory);
        }
        else
        {
            sync.CreateFolder(directory);
        }

        string[] files = [.. texts.Select(static one => WriteNew(one.File, one.Text))];

        // Sync only after all files are written: the first sync then takes them all to disk.
        foreach (var file in files)
        {
            using var written = File.OpenHandle(file + ".new", access: FileAccess.Write);
            sync?.SyncFile(written, file + ".new");
        }

        foreach (var file in files)
        {
            File.Move(file + ".new", file, overwrite: true);
        }

        sync?.SyncFolder(directory);
    }

    private static void DeleteFile(string file, bool isForGood)
    {
        if (isForGood)
        {
            File.Delete(file);
        }
        else if (File.Exists(file))
        {
            File.Move(file, file + ".deleted", overwrite: true);
        }
    }

    private static string WriteNew(string file, string text)
    {
        File.WriteAllText(file + ".new", text);
        return file;
    }

    private static string FileOf(string directory, string name) => Path.Combine(directory, name + Extension);
}
