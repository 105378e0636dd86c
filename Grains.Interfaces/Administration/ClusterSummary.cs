using System.Text.Json.Serialization;

namespace Bayou.Grains.Interfaces.Administration;

/// <summary>The cluster as one silo sees it, including the answers of the other silos.</summary>
public sealed record ClusterSummary
{
    /// <summary>The node that was asked.</summary>
    public required string NodeId { get; init; }

    /// <summary>Whether the server belongs to a cluster; if not, the rest is empty.</summary>
    public bool Formed { get; init; }

    /// <summary>The format level in force. Only servers that know this level can belong to the cluster.</summary>
    public int Level { get; init; } = 1;

    /// <summary>The silos, ordered by number.</summary>
    public IReadOnlyList<SiloSummary> Silos { get; init; } = [];

    /// <summary>The groups, ordered by number, so the metadata group comes first.</summary>
    public IReadOnlyList<GroupSummary> Groups { get; init; } = [];

    /// <summary>Nodes that are presumed alive but did not answer in time. Figures that only they know are missing.</summary>
    public IReadOnlyList<string> Unanswered { get; init; } = [];

    /// <summary>The troubles of each node that has told them, with its name.</summary>
    public IReadOnlyList<(string Node, ServerTrouble Trouble)> Troubles { get; init; } = [];

    /// <summary>When the last good backup of everything began; null without one.</summary>
    public DateTimeOffset? BackedUpAt { get; init; }
}

/// <summary>A group: the metadata, or a channel.</summary>
public sealed record GroupSummary
{
    /// <summary>The group's number; 0 for the metadata.</summary>
    public required ulong Group { get; init; }

    /// <summary>The channel; null for the metadata.</summary>
    public string? Channel { get; init; }

    /// <summary>The stream, if the channel was created as one.</summary>
    public string? Stream { get; init; }

    /// <summary>The leader's node; null if there is no leader, or it did not answer.</summary>
    public string? Leader { get; init; }

    /// <summary>The leader's term; null without one.</summary>
    public ulong? Term { get; init; }

    /// <summary>Whether enough voters are alive to elect a leader and to commit.</summary>
    public bool Quorum { get; init; }

    /// <summary>Number of replicas that the group should have, limited by the number of nodes.</summary>
    public int Wanted { get; init; }

    /// <summary>Whether the group has fewer healthy voters than it should.</summary>
    public bool UnderReplicated { get; init; }

    /// <summary>Whether the group's membership is being changed.</summary>
    public bool Moving { get; init; }

    /// <summary>Whether a replica of the group is damaged or has diverged.</summary>
    public bool Damaged { get; init; }

    /// <summary>Whether a fault has stopped a replica of the group.</summary>
    public bool Stopped { get; init; }

    /// <summary>The zones without which the group has no majority; null if there is none.</summary>
    public IReadOnlyList<string>? FatalZones { get; init; }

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

    /// <summary>The replica's last entry, as far as the leader knows; null without a leader.</summary>
    public ulong? Match { get; init; }

    /// <summary>The last entry that the replica knows to be committed; null if its silo did not answer.</summary>
    public ulong? Commit { get; init; }

    /// <summary>The last entry that the replica has applied; null if its silo did not answer.</summary>
    public ulong? Applied { get; init; }

    /// <summary>Number of committed entries that the replica lacks, as far as the leader knows; null without a leader.</summary>
    public ulong? Lag { get; init; }
}

/// <summary>States of a replica.</summary>
[JsonConverter(typeof(EnumWord<ReplicaState>))]
public enum ReplicaState
{
    /// <summary>The replica takes part.</summary>
    Ok,

    /// <summary>The replica has no vote yet, and is catching up with the group.</summary>
    Learning,

    /// <summary>The replica is being replaced, or its silo is leaving. It stays until the group has removed it.</summary>
    Leaving,

    /// <summary>The disk lost part of the replica, which is being repaired from the other replicas.</summary>
    Damaged,

    /// <summary>The replica differs from its leader, and is to be copied again from scratch; its old data go into quarantine.</summary>
    Diverged,

    /// <summary>The replica's silo is alive, but has not opened it, or has no room for its messages.</summary>
    Missing,

    /// <summary>The replica's silo is dead.</summary>
    Down,

    /// <summary>The replica's silo did not answer.</summary>
    Unknown,

    /// <summary>A fault has stopped the replica, until its server starts again.</summary>
    Stopped,
}

/// <summary>A silo of the cluster.</summary>
public sealed record SiloSummary
{
    /// <summary>The silo's number. It is never reused, and is lost together with the data directory.</summary>
    public required ulong Number { get; init; }

    /// <summary>The name by which its peers know the silo.</summary>
    public required string NodeId { get; init; }

    /// <summary>The address at which other silos call this one; null until the silo has been heard from.</summary>
    public string? Address { get; init; }

    public required SiloState State { get; init; }

    /// <summary>The tag that names the server's zone; null if it has none.</summary>
    public string? Zone { get; init; }

    /// <summary>The space that the server's store takes; null if it did not answer, or has no files.</summary>
    public DiskUsage? Disk { get; init; }

    /// <summary>Whether the silo leads the metadata group.</summary>
    public bool MetadataLeader { get; init; }

    /// <summary>Whether the silo should vote in the metadata group.</summary>
    public bool MetadataVoter { get; init; }

    /// <summary>Whether the silo is drained, and so should lead no group.</summary>
    public bool Drained { get; init; }

    /// <summary>Whether the silo is being removed.</summary>
    public bool Leaving { get; init; }

    /// <summary>Number of channels that the silo leads.</summary>
    public int Leaders { get; init; }

    /// <summary>Number of channels that the silo leads and another silo, neither drained nor down, is to have a replica of. A drain waits for these.</summary>
    public int MovableLeaders { get; init; }

    /// <summary>Number of channels whose only replica is on this silo, so that no other silo can lead them.</summary>
    public int OnlyReplicas { get; init; }

    /// <summary>The newest format level that the silo last reported to know; null if it has not been heard from since it started.</summary>
    public int? Level { get; init; }

    /// <summary>Number of channel replicas assigned to the silo, including those that are leaving it.</summary>
    public int Replicas { get; init; }
}

/// <summary>States of a silo, as seen from another silo.</summary>
[JsonConverter(typeof(EnumWord<SiloState>))]
public enum SiloState
{
    /// <summary>The answering silo has not heard from this silo since it started.</summary>
    Unknown,

    Alive,

    /// <summary>The silo was heard from, but has fallen silent.</summary>
    Dead,
}
