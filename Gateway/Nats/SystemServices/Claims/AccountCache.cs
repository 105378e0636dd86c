using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Finds the accounts to evict on a server that only caches those of its clients (<c>resolver { type: cache }</c>): accounts that have been unused for some
/// time and, above the limit, the least recently used ones. Configured accounts and those with clients or with streams that store imports are in use. An
/// exporter stays as long as its importers.
/// </summary>
internal sealed class AccountCache(AccountTable table, TimeProvider time)
{
    private const int DefaultLimit = 1000;

    /// <summary>For each account: its total client count when it was last seen in use, and the time of that.</summary>
    private readonly Dictionary<string, (long ClientCount, long Used)> _uses = new(StringComparer.Ordinal);

    /// <summary>Finds the accounts to evict. Call it every few seconds: a use is dated to the call that notices it.</summary>
    /// <param name="accounts">All cached accounts.</param>
    /// <param name="options">Say how many accounts may be cached, and for how long.</param>
    public IReadOnlyList<string> FindUnused(OperatorAccounts accounts, GatewayOptions options)
    {
        var now = time.GetTimestamp();
        foreach (var account in WithExporters(accounts, accounts.All.Where(IsUsed)))
        {
            _uses[account.Name] = (CountClients(account), now);
        }

        var (excess, idleTime) = (accounts.Count - (options.Operator.MaxAccounts ?? DefaultLimit), options.Operator.CacheTime);
        var unused = accounts.All.Select(account => (Account: account, Age: time.GetElapsedTime(_uses[account.Name].Used, now)))
            .Where(static one => one.Age > TimeSpan.Zero)
            .OrderByDescending(static one => one.Age).ThenBy(static one => one.Account.Imports.Count == 0)
            .ThenBy(static one => one.Account.Name, StringComparer.Ordinal)
            .Where((one, place) => place < excess || (idleTime > TimeSpan.Zero && one.Age >= idleTime)).Select(static one => one.Account).ToList();

        // An importer that stays would lack its import when its next client comes.
        List<string> names = [.. unused.Except(WithExporters(accounts, accounts.All.Except(unused))).Select(static account => account.Name)];
        names.ForEach(name => _uses.Remove(name));
        return names;

        bool IsUsed(SignedAccount account) => account.IsConfigured || account.Name == options.SystemAccount
            || table.Find(account.Name) is { ClientCount: > 0 } or { LeafCount: > 0 } or { Router.CapturesImports: true }
            || table.IsUsedOverRoutes(account.Name)
            || !_uses.TryGetValue(account.Name, out var last) || last.ClientCount != CountClients(account);
    }

    /// <summary>Adds the accounts that these want to import from, directly or not. One that refuses an import now may allow it with its next push.</summary>
    private static HashSet<SignedAccount> WithExporters(OperatorAccounts accounts, IEnumerable<SignedAccount> importers)
    {
        var found = importers.ToHashSet();
        var ahead = new Stack<SignedAccount>(found);
        while (ahead.TryPop(out var next))
        {
            foreach (var import in next.Imports)
            {
                if (accounts.Find(import.Claims.Account) is { } exporter && found.Add(exporter))
                {
                    ahead.Push(exporter);
                }
            }
        }

        return found;
    }

    private long CountClients(SignedAccount account) => table.Find(account.Name)?.TotalClientCount ?? 0;
}
