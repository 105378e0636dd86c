namespace Bayou.Grains.Interfaces.Messages;

/// <summary>A replica as its silo knows it. Replicas and indexes are those of consensus.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ReplicaFigures")]
public sealed record ReplicaStats
{
    /// <summary>The group; 0 for the metadata.</summary>
    [Id(0)]
    public required ulong Group { get; init; }

    [Id(1)]
    public required ulong Replica { get; init; }

    [Id(2)]
    public required ReplicaRole Role { get; init; }

    [Id(3)]
    public required ulong Term { get; init; }

    [Id(4)]
    public required ulong CommitIndex { get; init; }

    [Id(5)]
    public required ulong AppliedIndex { get; init; }

    /// <summary>Whether the disk lost part of the replica, which is being repaired.</summary>
    [Id(6)]
    public bool IsDamaged { get; init; }

    /// <summary>The group has nothing to do, and sleeps.</summary>
    [Id(7)]
    public bool IsAsleep { get; init; }

    /// <summary>The voters; during a membership change, those of the new membership.</summary>
    [Id(8)]
    public IReadOnlyList<ulong> Voters { get; init; } = [];

    /// <summary>During a membership change, the voters of the old membership.</summary>
    [Id(9)]
    public IReadOnlyList<ulong> VotersOutgoing { get; init; } = [];

    /// <summary>On a leader: the log positions of the members.</summary>
    [Id(10)]
    public IReadOnlyList<MemberPosition> Members { get; init; } = [];

    /// <summary>Whether a fault has stopped the replica. Its role is then that of a diverged one, which earlier versions know.</summary>
    [Id(11)]
    public bool IsStopped { get; init; }

    /// <summary>Whether the replica stays behind, since the limit of its server leaves no room for the stream.</summary>
    [Id(12)]
    public bool AwaitsRoom { get; init; }

    /// <summary>The bytes that the replica counts against the limit of its server; 0 from a server before 0.5.0.</summary>
    [Id(13)]
    public long Bytes { get; init; }
}

/// <summary>The log position of a group's member, as far as the leader knows.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.MemberPosition")]
public readonly record struct MemberPosition([property: Id(0)] ulong Replica, [property: Id(1)] ulong MatchIndex);

/// <summary>Roles of a replica in its group.</summary>
[GenerateSerializer, Alias("Bayou.ReplicaRole")]
public enum ReplicaRole
{
    Follower,
    Candidate,
    Leader,

    /// <summary>The replica differs from its leader, and takes no part until it has started over with an empty log.</summary>
    Diverged,
}
