using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Interfaces.Messages;

/// <summary>A validated request to open a session.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConnectRequest")]
public sealed record ConnectRequest
{
    /// <summary>Subject on which the client answers heartbeats.</summary>
    [Id(0)] public required string HeartbeatInbox { get; init; }

    /// <summary>None for clients of protocol 0.</summary>
    [Id(1)] public required ConnId ConnId { get; init; }

    [Id(2)] public required int Protocol { get; init; }

    [Id(3)] public required int PingInterval { get; init; }

    [Id(4)] public required int PingMaxOut { get; init; }

    /// <summary>The name or key that the client logged in with; empty for none.</summary>
    [Id(5)] public string User { get; init; } = string.Empty;

    /// <summary>Whether the client is forbidden to replace another user's client, alive or not.</summary>
    [Id(6)] public bool IsRestricted { get; init; }
}

/// <summary>The new session's epoch, or the error text for the client.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConnectResult")]
public readonly record struct ConnectResult([property: Id(0)] SessionEpoch Session, [property: Id(1)] string? Error);

/// <summary>A session that exists at the time of the answer.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.SessionInfo")]
public sealed record SessionInfo(
    [property: Id(0)] ClientId Client,
    [property: Id(1)] SessionEpoch Session,
    [property: Id(2)] ConnId ConnId,
    [property: Id(3)] string HeartbeatInbox,
    [property: Id(4)] string User = "")
{
    /// <summary>Whether an operator ended the session, so that the client's connection is to end with it.</summary>
    [Id(5)] public bool IsCutOff { get; init; }
}
