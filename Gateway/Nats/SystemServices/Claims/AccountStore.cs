using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>Changes an operator's accounts while the server runs: in the live settings, and in the account directory if there is one. Any thread.</summary>
internal sealed class AccountStore(ReloadableSettings settings, IAccountReload reload, TimeProvider time)
{
    private readonly Lock _gate = new();
    private AccountDeletions _deletions = new();

    /// <summary>Accounts as they are now.</summary>
    public OperatorAccounts Accounts => settings.Now.Accounts!;

    public GatewayOptions Settings => settings.Options;

    public OperatorOptions Options => Settings.Operator;

    private AccountDirectory? Directory => settings.Now.Directory;

    private long Now => time.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>Reads the deletions of earlier runs.</summary>
    /// <exception cref="InvalidDataException">The directory cannot be read; the message is for an operator.</exception>
    public void LoadDeletions()
    {
        var problems = new List<string>();
        lock (_gate)
        {
            _deletions = AccountDeletions.Load(Directory, problems);
        }

        reload.Report(problems);
    }

    /// <summary>Lets a deleted account be fetched again, after a push that a cache does not store.</summary>
    public void Undo(string name)
    {
        lock (_gate)
        {
            if (_deletions.Find(name) is { } deletion)
            {
                _deletions.Undo(deletion, [name]);
            }
        }
    }

    public void ForgetDeletions()
    {
        lock (_gate)
        {
            _deletions = new();
        }
    }

    /// <summary>The deletion by which an account is gone from here; null for none.</summary>
    public AccountDeletion? FindDeletion(string name)
    {
        lock (_gate)
        {
            return Accounts.Find(name) is null ? _deletions.Find(name) : null;
        }
    }

    /// <summary>As <see cref="Add"/>, for accounts of other servers. These may have missed an update or a deletion, so what is older is left out.</summary>
    public string? Merge(IReadOnlyList<SignedAccount> accounts)
    {
        lock (_gate)
        {
            return Add([.. accounts.Where(account => !IsOutdated(account, Accounts.Find(account.Name)))]);
        }

        // The server of a URL has the last word, except against a newer JWT in the configuration.
        bool IsOutdated(SignedAccount account, SignedAccount? known) => (Options.Directory is not null || known is { IsConfigured: true })
            && (known?.Jwt.IssuedAt > account.Jwt.IssuedAt || FindDeletion(account.Name)?.IssuedAt >= account.Jwt.IssuedAt);
    }

    /// <summary>Adds or replaces accounts. Several servers may have sent the same account; its newest JWT counts.</summary>
    /// <returns>Why not all accounts were stored; null on success.</returns>
    public string? Add(IReadOnlyList<SignedAccount> accounts)
    {
        accounts = [.. accounts.GroupBy(static account => account.Name).Select(static sent => sent.MaxBy(static account => account.Jwt.IssuedAt)!)];
        lock (_gate)
        {
            var taken = Options.MaxAccounts is { } limit && !Options.IsCache ? [.. TakeWithin(limit, accounts)] : accounts;
            if (taken.Count > 0)
            {
                if (Directory?.Write(taken) is { } problem)
                {
                    return problem;
                }

                reload.Apply(known => known.With(taken, Now));
            }

            return taken.Count < accounts.Count ? "jwt store is full" : null;
        }
    }

    /// <summary>Removes the accounts of a deletion that the operator has just sent.</summary>
    /// <returns>The error; null on success.</returns>
    public string? Delete(AccountDeletion deletion)
    {
        lock (_gate)
        {
            return Delete(deletion, deletion.Names, deletion.Names);
        }
    }

    /// <summary>Does what this server has missed of a deletion that another one tells of.</summary>
    /// <param name="deletion">The deletion.</param>
    /// <param name="undone">Its accounts that were pushed again, as far as the other server knows.</param>
    /// <returns>The error; null on success.</returns>
    public string? CatchUp(AccountDeletion deletion, IReadOnlySet<string> undone)
    {
        lock (_gate)
        {
            var news = _deletions.FindNews(deletion);
            var missed = news.FindAll(name => !undone.Contains(name) && Accounts.Find(name)?.Jwt.IssuedAt <= deletion.IssuedAt);
            var problem = news.Count == 0 ? null : Delete(deletion, missed, news);
            _deletions.Undo(deletion, undone.Where(name => Accounts.Find(name) is null));
            return problem;
        }
    }

    /// <summary>The accounts of a deletion that were pushed again, here or at another server.</summary>
    public List<string> FindUndone(AccountDeletion deletion)
    {
        lock (_gate)
        {
            return [.. deletion.Names.Where(name => Accounts.Find(name) is not null || _deletions.IsUndone(name))];
        }
    }

    /// <summary>Removes accounts.</summary>
    /// <param name="names">Their names.</param>
    /// <param name="isForGood">Whether their files are deleted; otherwise they are renamed.</param>
    /// <returns>The error; null on success.</returns>
    public string? Remove(IReadOnlyCollection<string> names, bool isForGood)
    {
        lock (_gate)
        {
            if (Directory!.Delete(names, isForGood) is { } problem)
            {
                return problem;
            }

            reload.Apply(known => known.Without(names, Now));
            return null;
        }
    }

    /// <summary>Rebuilds the accounts without expired activations, and without JWTs whose signatures have proved invalid.</summary>
    public void Refresh() => reload.Apply(known => known.With([], Now));

    /// <summary>
    /// The accounts go first: one that a crash leaves beside its deletion would count as pushed again. A cache writes no deletion, since it may miss the push
    /// that undoes one.
    /// </summary>
    private string? Delete(AccountDeletion deletion, IEnumerable<string> removed, IEnumerable<string> noted)
    {
        var problem = Remove([.. removed.Where(name => Accounts.Find(name) is not null)], Options.DeletesForGood || Options.IsCache);
        if (problem is not null)
        {
            return problem;
        }

        _deletions.Note(deletion, noted);
        return Options.IsCache ? null : Directory!.Write(deletion);
    }

    /// <summary>Selects the accounts that are already known, and as many new ones as the limit allows.</summary>
    private IEnumerable<SignedAccount> TakeWithin(int limit, IReadOnlyList<SignedAccount> accounts)
    {
        var count = Accounts.Count;
        return accounts.Where(account => Accounts.Find(account.Name) is not null || ++count <= limit);
    }
}
