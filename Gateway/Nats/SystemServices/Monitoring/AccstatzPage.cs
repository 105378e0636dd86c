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
    /// <summary>Beyond this number of clients, adding up their traffic for each event would slow down a wave of reconnects.</summary>
    private const int MaxClientsPerEvent = 1000;

    private static readonly TimeSpan SampleLife = TimeSpan.FromSeconds(1);

    private volatile Sample? _sample;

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

    /// <summary>The figures of one account, for an event. On a server with many clients their traffic can be a second old.</summary>
    public AccountStatistics Measure(Account account)
    {
        if (registry.OpenCount <= MaxClientsPerEvent)
        {
            return Describe(account, registry.GetAccountTotals([account])[account]);
        }

        if (_sample is not { } sample || time.GetElapsedTime(sample.TakenAt) >= SampleLife)
        {
            var totals = registry.GetAccountTotals(accounts.Own).DistinctBy(static pair => pair.Key.Name, StringComparer.Ordinal)
                .ToDictionary(static pair => pair.Key.Name, static pair => pair.Value, StringComparer.Ordinal);
            _sample = sample = new Sample(time.GetTimestamp(), totals);
        }

        return Describe(account, sample.Totals.GetValueOrDefault(account.Name));
    }

    private static AccountStatistics Describe(Account account, ConnectionTotals totals) => new()
    {
        Acc = account.Name,
        Conns = account.ClientCount,
        Leafnodes = account.LeafCount,
        TotalConns = account.ClientCount + account.LeafCount,
        NumSubscriptions = account.Router.Tree.Count,
        Sent = DataStats.Sent(totals),
        Received = DataStats.Received(totals),
        SlowConsumers = totals.SlowConsumerCount,
    };

    /// <summary>The traffic of all accounts, by their names, so that it keeps no deleted account in memory.</summary>
    private sealed record Sample(long TakenAt, Dictionary<string, ConnectionTotals> Totals);
}

/// <summary>The content of <c>/accstatz</c>.</summary>
internal sealed record AccstatzReport
{
    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public required IReadOnlyList<AccountStatistics> AccountStatz { get; init; }
}
