using Bayou.Gateway.Accounts;

namespace Bayou.Gateway.Monitoring;

/// <summary>The server, as each answer and event in the system account names it.</summary>
internal sealed record SystemServer
{
    public required string Name { get; init; }
    public required string Host { get; init; }
    public required string Id { get; init; }
    public string? Cluster { get; init; }
    public string? Domain { get; init; }
    public string Ver { get; init; } = ServerIdentity.NatsVersion;
    public long Seq { get; init; }
    public bool Jetstream { get; init; }
    public required string Time { get; init; }
}

/// <summary>The answer to a request for a page.</summary>
internal sealed record SystemAnswer(SystemServer Server, object? Data = null, SystemError? Error = null);

internal sealed record SystemError(int Code, string Description);

/// <summary>Statistics that a server sends in reply to a ping, and every ten seconds.</summary>
internal sealed record SystemStatistics(SystemServer Server, SystemFigures Statsz);

internal sealed record SystemFigures
{
    public required string Start { get; init; }
    public long Mem { get; init; }
    public int Cores { get; init; }
    public double Cpu { get; init; }
    public int Connections { get; init; }
    public long TotalConnections { get; init; }
    public int ActiveAccounts { get; init; }
    public int Subscriptions { get; init; }
    public DataFigures Sent { get; init; }
    public DataFigures Received { get; init; }
    public long SlowConsumers { get; init; }
    public int ActiveServers { get; init; }
}

/// <summary>The event that a client has connected, disconnected or been refused.</summary>
internal sealed record ClientEvent
{
    public required string Type { get; init; }
    public string Id { get; init; } = ServerIdentity.NewName();
    public required string Timestamp { get; init; }
    public required SystemServer Server { get; init; }
    public required RequestInfo Client { get; init; }
    public DataFigures? Sent { get; init; }
    public DataFigures? Received { get; init; }
    public string? Reason { get; init; }
}

/// <summary>Name and permissions of a client; the permissions are left out if the client is unrestricted.</summary>
internal sealed record UserDescription(string User, string Account, UserPermissionsReport? Permissions);

internal sealed record UserPermissionsReport(SubjectsReport Publish, SubjectsReport Subscribe, ResponsesReport? Responses);

internal sealed record SubjectsReport(IReadOnlyList<string>? Allow, IReadOnlyList<string>? Deny);

internal sealed record ResponsesReport(int Max, long Ttl);
