namespace Bayou.Grains.Interfaces.Messages;

/// <summary>Sums over everything that the cluster holds.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamingTotals")]
public sealed record StreamingTotals(
    [property: Id(0)] int Clients,
    [property: Id(1)] int Subscriptions,
    [property: Id(2)] int Channels,
    [property: Id(3)] long Messages,
    [property: Id(4)] long Bytes)
{
    /// <summary>Nodes that did not answer in time. Their figures are missing, or come from another node.</summary>
    [Id(5)]
    public IReadOnlyList<string> Unanswered { get; init; } = [];

    /// <summary>Role of this server in its cluster: leader if it leads the metadata, else follower; none for a server alone.</summary>
    [Id(6)]
    public string? Role { get; init; }

    /// <summary>The name that its peers know this server by; none for a server alone.</summary>
    [Id(7)]
    public string? NodeId { get; init; }

    /// <summary>Number of messages ever stored in the existing channels; null if currently unknown.</summary>
    [Id(8)]
    public long? Stored { get; init; }

    /// <summary>Number of JetStream consumers.</summary>
    [Id(9)]
    public int Consumers { get; init; }
}

/// <summary>Totals for those channels of an account that have the same number of replicas and the same kind of storage.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.AccountUsage")]
public sealed record AccountUsage(
    [property: Id(0)] int Replicas, [property: Id(1)] int Channels, [property: Id(2)] int Consumers, [property: Id(3)] long Bytes)
{
    /// <summary>Sum of the channels' own byte limits; null if one of them has no limit.</summary>
    [Id(4)] public long? MaxBytes { get; init; }

    /// <summary>Whether these are streams with memory storage.</summary>
    [Id(5)] public bool IsInMemory { get; init; }

    /// <summary>Sum of the byte limits that the streams among them have.</summary>
    [Id(6)] public long ReservedBytes { get; init; }
}
