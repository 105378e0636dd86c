namespace Bayou.Gateway.Settings;

/// <summary>Limits for the clients of one account, or of one user, on this server. Null, the default of each, means no limit.</summary>
public sealed record AccountLimits
{
    /// <summary>Clients connected at once.</summary>
    public int? MaxConnections { get; init; }

    /// <summary>Leaf connections at once, accepted and dialed.</summary>
    public int? MaxLeaves { get; init; }

    /// <summary>Subscriptions per connection.</summary>
    public int? MaxSubscriptions { get; init; }

    /// <summary>Largest payload with its headers, in bytes.</summary>
    public int? MaxPayloadBytes { get; init; }

    /// <summary>Messages per second that all these clients together may publish.</summary>
    public long? MaxMessagesPerSecond { get; init; }

    /// <summary>Bytes per second that all these clients together may publish.</summary>
    public long? MaxBytesPerSecond { get; init; }
}
