using Bayou.Gateway.Accounts;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Fetches the accounts that this server needs although no login asks for them: exporters, accounts with streams or with clients that are served over
/// routes, and preloaded ones that their source has not answered about, which may lack revocations. One caller at a time.
/// </summary>
internal sealed class MissingAccounts(AccountStore store, AccountTable table, AccountFetcher fetcher, TimeProvider time)
{
    private HashSet<string> _missing = [];
    private Task _round = Task.CompletedTask;

    /// <summary>Begins a round of fetches, unless the last one is still under way.</summary>
    public void Fetch(CancellationToken stopping)
    {
        if (!_round.IsCompleted)
        {
            return;
        }

        var (accounts, now) = (store.Accounts, time.GetUtcNow().ToUnixTimeSeconds());
        string[] names =
        [
            .. accounts.All.Where(static account => account is { IsConfigured: true, IsConfirmed: false }).Select(static account => account.Name),
            .. table.All.Where(static account => account is { Options: null, Router.HasStreams: true }).Select(static account => account.Name),
            .. table.All.Where(account => account.Options is null && table.IsUsedOverRoutes(account.Name)).Select(static account => account.Name),
            .. accounts.All.SelectMany(static account => account.Imports).Select(static import => import.Claims.Account)
                .Where(name => accounts.Find(name) is not { } exporter || exporter.Jwt.CheckTime(now) is not null),
        ];
        (_round, _missing) = (FetchAsync(names.Distinct(), _missing, stopping), [.. names]);
    }

    /// <summary>One by one, so that accounts that exist nowhere do not take the turns of logins.</summary>
    private async Task FetchAsync(IEnumerable<string> names, HashSet<string> before, CancellationToken stopping)
    {
        foreach (var name in names.TakeWhile(_ => !stopping.IsCancellationRequested))
        {
            if (fetcher.TryFetch(name, out var search, isRepeated: before.Contains(name)))
            {
                await search.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
