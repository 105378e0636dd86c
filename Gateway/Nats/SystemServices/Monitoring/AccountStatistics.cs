using System.Diagnostics.CodeAnalysis;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>One account in <c>/accstatz</c>.</summary>
internal record AccountStatistics
{
    public required string Acc { get; init; }
    public string Name => Acc;
    public int Conns { get; init; }
    public int Leafnodes { get; init; }
    public long TotalConns { get; init; }
    public int NumSubscriptions { get; init; }
    public DataStats Sent { get; init; }
    public DataStats Received { get; init; }
    public long SlowConsumers { get; init; }
}

/// <summary>An account's statistics as the event that servers send each other.</summary>
internal sealed record AccountEvent : AccountStatistics
{
    [SetsRequiredMembers]
    public AccountEvent(AccountStatistics account, SystemServer server, string timestamp)
        : base(account) => (Server, Timestamp) = (server, timestamp);

    public string Type { get; } = "io.nats.server.advisory.v1.account_connections";
    public string Id { get; } = ServerIdentity.NewName();
    public string Timestamp { get; }
    public SystemServer Server { get; }
}

internal readonly record struct DataStats(long Msgs, long Bytes)
{
    public static DataStats Sent(ConnectionTotals totals) => new(totals.OutMessageCount, totals.OutBytes);

    public static DataStats Received(ConnectionTotals totals) => new(totals.InMessageCount, totals.InBytes);
}
