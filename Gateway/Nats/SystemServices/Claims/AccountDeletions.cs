using Bayou.Gateway.Logins.Operators;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// The last deletion of each account that this server has heard of. Servers send each other the accounts that one of them lacks, so without these a server that
/// missed a deletion would bring the account back. An account that is here in spite of its deletion was pushed again later. One caller at a time.
/// </summary>
internal sealed class AccountDeletions
{
    private readonly Dictionary<string, AccountDeletion> _last = new(StringComparer.Ordinal);

    /// <summary>Accounts that were pushed again at another server. A push need not have a newer JWT, so only that server can tell.</summary>
    private readonly HashSet<string> _undone = new(StringComparer.Ordinal);

    /// <summary>Reads the deletions in a directory of accounts.</summary>
    /// <param name="directory">The directory; null for none.</param>
    /// <param name="problems">Gets a line for each file that is left out.</param>
    public static AccountDeletions Load(AccountDirectory? directory, List<string> problems)
    {
        var deletions = new AccountDeletions();
        foreach (var file in directory?.FindDeletions() ?? [])
        {
            AccountDeletion? deletion = null;
            if ((directory!.Read(file, out var text) ?? AccountDeletion.Read(text, out deletion)) is { } problem)
            {
                problems.Add($"the deletion in {file} is left out: {problem}");
            }
            else
            {
                deletions.Note(deletion!, deletions.FindNews(deletion!));
            }
        }

        return deletions;
    }

    /// <summary>The deletion that an account was last in; null for none, and if another server has the account back.</summary>
    public AccountDeletion? Find(string name) => _undone.Contains(name) ? null : _last.GetValueOrDefault(name);

    /// <summary>The accounts of a deletion for which neither it nor a later one is known.</summary>
    public List<string> FindNews(AccountDeletion deletion) =>
        [.. deletion.Names.Where(name => !(_last.GetValueOrDefault(name)?.IssuedAt >= deletion.IssuedAt))];

    public bool IsUndone(string name) => _undone.Contains(name);

    public void Note(AccountDeletion deletion, IEnumerable<string> names)
    {
        foreach (var name in names)
        {
            _undone.Remove(name);
            if (!(_last.GetValueOrDefault(name)?.IssuedAt > deletion.IssuedAt))
            {
                _last[name] = deletion;
            }
        }
    }

    /// <summary>Lets the accounts in again that another server has back after this deletion.</summary>
    public void Undo(AccountDeletion deletion, IEnumerable<string> names) =>
        _undone.UnionWith(names.Where(name => _last.GetValueOrDefault(name)?.IssuedAt == deletion.IssuedAt));
}
