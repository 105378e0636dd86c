namespace Bayou.Gateway.Settings;

/// <summary>Limits for the clients of one account on this server. Null, the default of each, means no limit.</summary>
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

    /// <summary>Messages per second that all clients of the account together may publish.</summary>
    public long? MaxMessagesPerSecond { get; init; }

    /// <summary>Bytes per second that all clients of the account together may publish.</summary>
    public long? MaxBytesPerSecond { get; init; }
}
