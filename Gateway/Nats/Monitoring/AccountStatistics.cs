using System.Diagnostics.CodeAnalysis;
using Bayou.Gateway.Connections;

namespace Bayou.Gateway.Monitoring;

/// <summary>One account in <c>/accstatz</c>.</summary>
internal record AccountStatistics
{
    public required string Acc { get; init; }
    public string Name => Acc;
    public int Conns { get; init; }
    public int Leafnodes { get; init; }
    public long TotalConns { get; init; }
    public int NumSubscriptions { get; init; }
    public DataFigures Sent { get; init; }
    public DataFigures Received { get; init; }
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

internal readonly record struct DataFigures(long Msgs, long Bytes)
{
    public static DataFigures Sent(ConnectionTotals totals) => new(totals.OutMessageCount, totals.OutBytes);

    public static DataFigures Received(ConnectionTotals totals) => new(totals.InMessageCount, totals.InBytes);
}
