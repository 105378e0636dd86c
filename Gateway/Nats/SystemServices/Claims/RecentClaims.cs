using Bayou.Gateway.Logins.Operators;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// The pushes and deletions that a cache has heard of late, and does not store. The answer to a lookup can come after them and still be from before, since it
/// takes another way, and nothing would correct it then. Any thread.
/// </summary>
internal sealed class RecentClaims
{
    private readonly Lock _gate = new();
    private Heard _newer = new();
    private Heard _older = new();

    public void Note(SignedAccount pushed)
    {
        lock (_gate)
        {
            if (ClaimOrder.Refuse(pushed, _newer.Pushes.GetValueOrDefault(pushed.Name), deletion: null, winsTie: true) is null)
            {
                _newer.Pushes[pushed.Name] = pushed;
            }
        }
    }

    public void Note(AccountDeletion deletion)
    {
        lock (_gate)
        {
            Array.ForEach(deletion.FindNews(_newer.Deletions), news => _newer.Deletions[news.Key] = news.Value);
        }
    }

    /// <summary>Forgets what was heard before the last call.</summary>
    public void Age()
    {
        lock (_gate)
        {
            (_older, _newer) = (_newer, new());
        }
    }

    /// <summary>The JWT that holds in place of a fetched one, which may be that one; null if the account is deleted.</summary>
    public SignedAccount? Correct(SignedAccount fetched)
    {
        lock (_gate)
        {
            var last = _newer.Replace(_older.Replace(fetched));
            return _older.Ends(last) || _newer.Ends(last) ? null : last;
        }
    }

    private sealed class Heard
    {
        public Dictionary<string, SignedAccount> Pushes { get; } = new(StringComparer.Ordinal);

        public Dictionary<string, AccountDeletion> Deletions { get; } = new(StringComparer.Ordinal);

        public SignedAccount Replace(SignedAccount account) =>
            Pushes.TryGetValue(account.Name, out var pushed) && ClaimOrder.Refuse(pushed, account, deletion: null, winsTie: true) is null ? pushed : account;

        public bool Ends(SignedAccount account) => Deletions.GetValueOrDefault(account.Name)?.Ends(account) == true;
    }
}
