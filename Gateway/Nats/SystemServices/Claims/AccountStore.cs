using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Changes an operator's accounts while the server runs: in the live settings, and in the account directory if there is one. Each change is judged, written and
/// applied in one turn, which it shares with reloads. Any thread.
/// </summary>
internal sealed class AccountStore(ReloadableSettings settings, IAccountReload reload, TimeProvider time)
{
    /// <summary>Accounts as they are now.</summary>
    public OperatorAccounts Accounts => settings.Now.Accounts!;

    public GatewayOptions Settings => settings.Options;

    public OperatorOptions Options => Settings.Operator;

    /// <summary>The pushes and deletions that a cache has not stored.</summary>
    public RecentClaims Recent { get; } = new();

    private AccountDirectory? Directory => settings.Now.Directory;

    private long Now => time.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>Takes a JWT that the operator has pushed.</summary>
    /// <returns>The error; null on success.</returns>
    public string? Push(SignedAccount account) =>
        Change(known => Refuse(known, account, winsTie: true) is { } refusal ? (known, refusal) : Add(known, [account]));

    /// <summary>Takes JWTs of other servers. These may have missed an update or a deletion, so what is outdated is passed over.</summary>
    /// <param name="accounts">The JWTs, perhaps several of one account.</param>
    /// <param name="areFetched">Whether this server has asked for them, and so prefers them to its own of the same second.</param>
    /// <returns>Why not all accounts were stored; null on success.</returns>
    public string? Merge(IReadOnlyList<SignedAccount> accounts, bool areFetched) => Change(known => Add(known,
    [
        .. accounts.Select(Recent.Correct).OfType<SignedAccount>().Where(account => Refuse(known, account, winsTie: areFetched) is null)
            .GroupBy(static account => account.Name).Select(static sent => sent.MaxBy(static account => account.Jwt.IssuedAt)!),
    ]));

    /// <summary>Removes the accounts of a deletion that were not issued again after it. They are gone even if the directory cannot be written.</summary>
    /// <param name="deletion">The deletion.</param>
    /// <param name="isKept">Whether it is stored, so that its accounts stay away.</param>
    /// <returns>The error; null on success.</returns>
    public string? Delete(AccountDeletion deletion, bool isKept) => Change(known =>
    {
        string[] ended = [.. deletion.Names.Where(name => known.Find(name) is { } account && deletion.Ends(account))];

        // First, since it outweighs the files of accounts that a crash leaves.
        var notWritten = isKept ? Directory!.Write(deletion) : null;
        var notDeleted = Directory!.Delete(ended, Options.DeletesForGood || Options.IsCache);
        return (known.Without(ended, Now, isKept ? deletion : null), notWritten ?? notDeleted);
    });

    /// <summary>Lets a cache forget accounts.</summary>
    /// <returns>The error; null on success.</returns>
    public string? Evict(IReadOnlyCollection<string> names) =>
        Change(known => Directory!.Delete(names, isForGood: true) is { } problem ? (known, problem) : (known.Without(names, Now), null));

    /// <summary>Rebuilds the accounts without expired activations, and without JWTs whose signatures have proved invalid.</summary>
    public void Refresh() => reload.Apply(known => known.With([], Now));

    private string? Refuse(OperatorAccounts known, SignedAccount account, bool winsTie) =>
        known.Trust(account.Jwt.Issuer, Now) ? known.Refuse(account, winsTie) : TrustedOperators.Problem;

    private string? Change(Func<OperatorAccounts, (OperatorAccounts Accounts, string? Problem)> change)
    {
        string? problem = null;
        reload.Apply(known =>
        {
            (var next, problem) = change(known);
            return next;
        });
        return problem;
    }

    /// <summary>Stores the accounts that are already known, and as many new ones as the limit allows.</summary>
    private (OperatorAccounts Accounts, string? Problem) Add(OperatorAccounts known, List<SignedAccount> accounts)
    {
        var room = (Options.IsCache ? null : Options.MaxAccounts) - known.Count ?? int.MaxValue;
        var taken = accounts.FindAll(account => known.Find(account.Name) is not null || room-- > 0);
        var full = taken.Count < accounts.Count ? "jwt store is full" : null;
        return taken.Count == 0 ? (known, full) : Directory?.Write(taken) is { } problem ? (known, problem) : (known.With(taken, Now), full);
    }
}
