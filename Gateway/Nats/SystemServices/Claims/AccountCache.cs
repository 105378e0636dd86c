using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Finds the accounts to evict on a server that only caches those of its clients (<c>resolver { type: cache }</c>): accounts that have been unused for some
/// time and, above the limit, the least recently used ones. Those with clients are in use, and so are those with streams, for which any change of claims can
/// bring an import to life. An exporter stays as long as its importers. So does an account whose loss would bring rights back: a preloaded one, whose older JWT
/// the next reload would take, and one with an auth callout, which may yet withdraw from the clients that it has admitted to others.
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
        foreach (var account in accounts.WithExporters(accounts.All.Where(IsUsed)))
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
        List<string> names = [.. unused.Except(accounts.WithExporters(accounts.All.Except(unused))).Select(static account => account.Name)];
        names.ForEach(name => _uses.Remove(name));
        return names;

        bool IsUsed(SignedAccount account) => accounts.IsPreloaded(account.Name) || account.Name == options.SystemAccount
            || account.Claims.Authorization.AuthUsers.Count > 0
            || table.Find(account.Name) is { ClientCount: > 0 } or { LeafCount: > 0 } or { Router.HasStreams: true }
            || table.IsUsedOverRoutes(account.Name)
            || !_uses.TryGetValue(account.Name, out var last) || last.ClientCount != CountClients(account);
    }

    private long CountClients(SignedAccount account) => table.Find(account.Name)?.TotalClientCount ?? 0;
}
