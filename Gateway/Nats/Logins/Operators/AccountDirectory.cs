using System.Security.Cryptography;
using System.Text;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>A directory with one JWT file per account, named after the account, as in nats-server.</summary>
internal sealed class AccountDirectory(AccountFiles files, string path)
{
    private const string Extension = ".jwt";

    /// <summary>Marks the files with signed deletions, which nats-server passes over.</summary>
    private const string DeletionExtension = ".deletion";

    /// <summary>Lists the files of all accounts; none if the directory does not exist yet.</summary>
    /// <exception cref="InvalidDataException">The directory cannot be read; the message is for an operator.</exception>
    public IReadOnlyList<string> FindAccounts() => Find(Extension);

    /// <summary>As <see cref="FindAccounts"/>, for the files of deletions.</summary>
    public IReadOnlyList<string> FindDeletions() => Find(DeletionExtension);

    /// <summary>Reads a file.</summary>
    /// <returns>The error; null on success.</returns>
    public string? Read(string file, out string jwt)
    {
        var text = "";
        var problem = Try(() => text = files.Read(file).Trim());
        jwt = text;
        return problem;
    }

    /// <summary>Writes account files so that, after a power loss, each holds either the old or the new JWT.</summary>
    /// <returns>Why the files cannot be written, or may not be on the disk; null on success.</returns>
    public string? Write(IEnumerable<SignedAccount> accounts) => Write([.. accounts.Select(account => (FileOf(account.Name), account.Text))]);

    /// <summary>Writes a deletion in the same way, into a file that is named after its hash.</summary>
    public string? Write(AccountDeletion deletion) =>
        Write([(Path.Combine(path, Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(deletion.Text))) + DeletionExtension), deletion.Text)]);

    /// <summary>Deletes the files of accounts for good, or renames them to .deleted so that an operator can undo a mistaken deletion.</summary>
    /// <returns>Why a file cannot be deleted or renamed, or may be back after a power loss; null on success.</returns>
    public string? Delete(IEnumerable<string> names, bool isForGood) => Try(() =>
    {
        var found = names.Select(FileOf).Where(files.Exists).ToList();
        found.ForEach(isForGood ? files.Delete : file => files.Rename(file, file + ".deleted"));
        if (found.Count > 0)
        {
            files.SyncFolder(path);
        }
    });

    private static string? Try(Action work)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    private IReadOnlyList<string> Find(string extension)
    {
        IReadOnlyList<string> found = [];
        return Try(() => found = files.List(path, extension)) is { } problem
            ? throw new InvalidDataException($"the accounts in {path} cannot be read: {problem}")
            : found;
    }

    private string? Write(List<(string File, string Text)> texts) => Try(() =>
    {
        files.CreateFolder(path);
        texts.ForEach(one => files.Write(one.File + ".new", one.Text));

        // Sync only after all files are written: the first sync then takes them all to disk.
        texts.ForEach(one => files.SyncFile(one.File + ".new"));
        texts.ForEach(one => files.Rename(one.File + ".new", one.File));
        files.SyncFolder(path);
    });

    private string FileOf(string name) => Path.Combine(path, name + Extension);
}
