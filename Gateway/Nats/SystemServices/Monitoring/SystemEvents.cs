using System.Text.Json;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The server, as each answer and event in the system account names it.</summary>
internal sealed record SystemServer
{
    public required string Name { get; init; }
    public required string Host { get; init; }
    public required string Id { get; init; }
    public string? Cluster { get; init; }
    public string? Domain { get; init; }
    public string Ver { get; init; } = ServerIdentity.NatsVersion;
    public IReadOnlyList<string>? Tags { get; init; }
    public FeatureFlags FeatureFlags { get; init; }
    public long Seq { get; init; }
    public bool Jetstream { get; init; }
    public int Flags => Jetstream ? 1 : 0;
    public required string Time { get; init; }
}

/// <summary>The answer to a request for a page.</summary>
internal sealed record SystemAnswer(SystemServer Server, JsonElement? Data = null, SystemError? Error = null);

internal sealed record SystemError(int Code, string Description);

/// <summary>The answer to <c>IDZ</c>.</summary>
internal sealed record ServerIdReport(string Name, string Host, string Id);

/// <summary>The page <c>PROFILEZ</c>.</summary>
internal sealed record ProfileReport(string Error);

/// <summary>Statistics that a server sends in reply to a ping, and every ten seconds.</summary>
internal sealed record SystemStatistics(SystemServer Server, SystemStats Statsz);

internal sealed record SystemStats
{
    public required string Start { get; init; }
    public long Mem { get; init; }
    public int Cores { get; init; }
    public int Gomaxprocs { get; init; }
    public double Cpu { get; init; }
    public int Connections { get; init; }
    public long TotalConnections { get; init; }
    public int ActiveAccounts { get; init; }
    public int Subscriptions { get; init; }
    public DataStats Sent { get; init; }
    public DataStats SentToClients { get; init; }
    public DataStats Received { get; init; }
    public DataStats ReceivedFromClients { get; init; }
    public long SlowConsumers { get; init; }
    public CountsByKind SlowConsumerStats { get; init; }
    public long StaleConnections { get; init; }
    public IReadOnlyList<RouteStats>? Routes { get; init; }
    public IReadOnlyList<ClusterStats>? Gateways { get; init; }
    public int ActiveServers { get; init; }
    public JsonElement? Jetstream { get; init; }
}

internal sealed record RouteStats(ulong Rid, string Name, DataStats Sent, DataStats Received, long Pending)
{
    public static RouteStats Of(RouteConnection route)
    {
        var totals = ConnectionTotals.Of(route);
        return new(route.Id.Value, route.Identity.ServerName, DataStats.Sent(totals), DataStats.Received(totals), route.PendingBytes);
    }
}

/// <summary>The event that a client has connected, disconnected or been refused.</summary>
internal sealed record ClientEvent
{
    public required string Type { get; init; }
    public string Id { get; init; } = ServerIdentity.NewName();
    public required string Timestamp { get; init; }
    public required SystemServer Server { get; init; }
    public required RequestInfo Client { get; init; }
    public DataStats? Sent { get; init; }
    public DataStats? Received { get; init; }
    public string? Reason { get; init; }
}

/// <summary>Name and permissions of a client; the permissions are left out if the client is unrestricted.</summary>
internal sealed record UserDescription(string User, string Account, UserPermissionsReport? Permissions)
{
    public string AccountName => Account;
}

internal sealed record UserPermissionsReport(SubjectsReport Publish, SubjectsReport Subscribe, ResponsesReport? Responses);

internal sealed record SubjectsReport(IReadOnlyList<string>? Allow, IReadOnlyList<string>? Deny);

internal sealed record ResponsesReport(int Max, long Ttl);
