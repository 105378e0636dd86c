using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/accstatz</c>: figures of each account that has clients, and with <c>?unused=1</c> of all; with <c>?acc=name</c> of one of them.</summary>
internal sealed class AccstatzPage(ConnectionRegistry registry, AccountTable accounts, ServerIdentity identity, TimeProvider time)
{
    public AccstatzReport Build(IQueryCollection query)
    {
        string? name = query["acc"];
        var withUnused = query.GetBool("unused");
        Account[] shown = [.. accounts.Own.Where(account => (withUnused || account.ClientCount + account.LeafCount > 0)
            && (string.IsNullOrEmpty(name) || account.Name == name))];
        var totals = registry.GetAccountTotals(shown);
        return new AccstatzReport
        {
            ServerId = identity.Id,
            Now = GoFormat.Time(time.GetUtcNow()),
            AccountStatz = [.. shown.Select(account => Describe(account, totals[account]))],
        };
    }

    private static AccountStatistics Describe(Account account, ConnectionTotals totals) => new()
    {
        Acc = account.Name,
        Conns = account.ClientCount,
        Leafnodes = account.LeafCount,
        TotalConns = account.TotalClientCount,
        NumSubscriptions = account.Router.Tree.Count,
        Sent = DataStats.Sent(totals),
        Received = DataStats.Received(totals),
        SlowConsumers = totals.SlowConsumerCount,
    };
}

/// <summary>The content of <c>/accstatz</c>.</summary>
internal sealed record AccstatzReport
{
    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public required IReadOnlyList<AccountStatistics> AccountStatz { get; init; }
}
