namespace Bayou.Grains.Interfaces.Administration;

/// <summary>The cluster as one silo sees it, with what the others answered.</summary>
public sealed record ClusterSummary
{
    /// <summary>The node that was asked.</summary>
    public required string NodeId { get; init; }

    /// <summary>Whether the server belongs to a cluster; if not, the rest is empty.</summary>
    public bool Formed { get; init; }

    /// <summary>The level of formats that is in force: only servers that know it are of this cluster.</summary>
    public int Level { get; init; } = 1;

    /// <summary>In order of their numbers.</summary>
    public IReadOnlyList<SiloSummary> Silos { get; init; } = [];

    /// <summary>In order of their numbers, the metadata first.</summary>
    public IReadOnlyList<GroupSummary> Groups { get; init; } = [];

    /// <summary>Nodes that are taken to be alive and did not answer in time: what only they know is missing.</summary>
    public IReadOnlyList<string> Unanswered { get; init; } = [];
}

/// <summary>A group: the metadata, or a channel.</summary>
public sealed record GroupSummary
{
    /// <summary>Its number; 0 for the metadata.</summary>
    public required ulong Group { get; init; }

    /// <summary>The channel; null for the metadata.</summary>
    public string? Channel { get; init; }

    /// <summary>The node that leads; null if none does, or none that answered.</summary>
    public string? Leader { get; init; }

    /// <summary>The leader's term; null without one.</summary>
    public ulong? Term { get; init; }

    /// <summary>Enough voters live to elect a leader and to commit.</summary>
    public bool Quorum { get; init; }

    /// <summary>Replicas that it is to have, as far as there are nodes.</summary>
    public int Wanted { get; init; }

    /// <summary>Whether fewer voters are well than the group is to have.</summary>
    public bool UnderReplicated { get; init; }

    /// <summary>Its members are being changed.</summary>
    public bool Moving { get; init; }

    /// <summary>A replica of it is damaged, or has diverged.</summary>
    public bool Damaged { get; init; }

    public IReadOnlyList<ReplicaSummary> Replicas { get; init; } = [];
}

/// <summary>A replica of a group. Positions are log indexes, not sequences.</summary>
public sealed record ReplicaSummary
{
    public required string NodeId { get; init; }

    public required ReplicaState State { get; init; }

    public bool Leader { get; init; }

    /// <summary>Whether the replica counts towards the quorum.</summary>
    public bool Voter { get; init; }

    /// <summary>The last entry that it has, as the leader knows; null without a leader.</summary>
    public ulong? Match { get; init; }

    /// <summary>The last entry that it knows to be committed; null where its silo did not answer.</summary>
    public ulong? Commit { get; init; }

    /// <summary>The last entry that it has applied; null where its silo did not answer.</summary>
    public ulong? Applied { get; init; }

    /// <summary>Entries that are committed and that it lacks, as the leader knows; null without a leader.</summary>
    public ulong? Lag { get; init; }
}

/// <summary>How a replica is.</summary>
public enum ReplicaState
{
    /// <summary>The replica takes part.</summary>
    Ok,

    /// <summary>The replica has no vote yet, and learns what the group has.</summary>
    Learning,

    /// <summary>Another takes its place, or its silo leaves; it stays until the group has let go of it.</summary>
    Leaving,

    /// <summary>The disk lost something of it, which is being mended from the others.</summary>
    Damaged,

    /// <summary>The replica differs from its leader, and is to be copied again from scratch; its old data go into quarantine.</summary>
    Diverged,

    /// <summary>Its silo lives and has not opened it.</summary>
    Missing,

    /// <summary>Its silo is dead.</summary>
    Down,

    /// <summary>Its silo did not answer.</summary>
    Unknown,
}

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

/// <summary>How a silo is, as seen from another.</summary>
public enum SiloState
{
    /// <summary>The silo was not heard of since the one that was asked has started.</summary>
    Unknown,

    Alive,

    /// <summary>The silo was heard of, and is not any more.</summary>
    Dead,
}
