namespace Bayou.Grains.Interfaces.Administration;

/// <summary>A silo of the cluster.</summary>
public sealed record SiloSummary
{
    /// <summary>Its number, given once; a data directory that is lost takes it along.</summary>
    public required ulong Number { get; init; }

    /// <summary>The name that its peers know it by.</summary>
    public required string NodeId { get; init; }

    /// <summary>Where the other silos call it; null as long as it was not heard of.</summary>
    public string? Address { get; init; }

    public required SiloState State { get; init; }

    /// <summary>Whether the silo leads the metadata group.</summary>
    public bool MetadataLeader { get; init; }

    /// <summary>Whether the silo is to vote in the metadata group.</summary>
    public bool MetadataVoter { get; init; }

    /// <summary>Whether the silo is to lead nothing.</summary>
    public bool Drained { get; init; }

    /// <summary>Whether the silo is being removed.</summary>
    public bool Leaving { get; init; }

    /// <summary>Channels that it leads.</summary>
    public int Leaders { get; init; }

    /// <summary>Channels that have their only replica there, so that no other silo can lead them.</summary>
    public int OnlyReplicas { get; init; }

    /// <summary>The newest level of formats that it knows, as it said last; null if it was not heard since it was started.</summary>
    public int? Level { get; init; }

    /// <summary>Replicas of channels that it is to have, those that are to leave it included.</summary>
    public int Replicas { get; init; }
}
