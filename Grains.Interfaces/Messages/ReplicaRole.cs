namespace Bayou.Grains.Interfaces.Messages;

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
