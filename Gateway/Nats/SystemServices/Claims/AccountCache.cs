using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Finds the accounts to evict on a server that only caches those of its clients (<c>resolver { type: cache }</c>): accounts that have been unused for some
/// time and, above the limit, the least recently used ones. Accounts with clients or with streams that store imports, and the accounts they import from, are
/// in use; configured accounts stay as well.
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
        var inUse = accounts.All
            .Where(account => account.Name == options.SystemAccount
                || table.Find(account.Name) is { ClientCount: > 0 } or { LeafCount: > 0 } or { Router.CapturesImports: true })
            .SelectMany(accounts.FindExporters).ToHashSet();
        var idle = new List<(string Name, TimeSpan Age)>();
        foreach (var account in accounts.All)
        {
            var count = table.Find(account.Name)?.TotalClientCount ?? 0;
            if (inUse.Contains(account) || !_uses.TryGetValue(account.Name, out var last) || last.ClientCount != count)
            {
                _uses[account.Name] = (count, time.GetTimestamp());
            }
            else if (!account.IsConfigured)
            {
                idle.Add((account.Name, time.GetElapsedTime(last.Used)));
            }
        }

        var (excess, idleTime) = (accounts.Count - (options.Operator.MaxAccounts ?? DefaultLimit), options.Operator.CacheTime);
        List<string> unused =
        [
            .. idle.OrderByDescending(static one => one.Age).ThenBy(static one => one.Name, StringComparer.Ordinal)
                .Where((one, place) => place < excess || (idleTime > TimeSpan.Zero && one.Age >= idleTime)).Select(static one => one.Name),
        ];
        unused.ForEach(name => _uses.Remove(name));
        return unused;
    }
}
