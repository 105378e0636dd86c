using Bayou.Raft;
using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>Tells which voters of a group are alive, as this silo sees it. Voters that were never heard of count as alive.</summary>
internal sealed class VoterWatch(RaftNode node, Replica replica, ReplicaServices services)
{
    /// <summary>Whether enough voters are alive to elect a leader.</summary>
    public bool IsQuorumAlive => IsMajorityAlive(node.ConfState.Voters) && IsMajorityAlive(node.ConfState.VotersOutgoing);

    /// <summary>Whether this replica has a vote, so that it can start an election.</summary>
    public bool IsVoter => node.ConfState.Voters.Contains(node.Id) || node.ConfState.VotersOutgoing.Contains(node.Id);

    /// <summary>Another voter, current or wanted, that is not known to be dead; null if there is none.</summary>
    public ReplicaId? AnyOther
    {
        get
        {
            var other = node.ConfState.Voters.Concat(replica.WantedMembers()?.Voters ?? []).FirstOrDefault(voter => voter != node.Id && !IsDead(voter));
            return other == 0 ? null : new ReplicaId(other);
        }
    }

    private bool IsMajorityAlive(IReadOnlyList<ulong> voters)
    {
        // A loop, since this runs for each proposal.
        var dead = 0;
        for (var i = 0; i < voters.Count; i++)
        {
            dead += voters[i] != node.Id && IsDead(voters[i]) ? 1 : 0;
        }

        return voters.Count == 0 || voters.Count - dead > voters.Count / 2;
    }

    private bool IsDead(ulong voter) => services.Liveness.IsDead(new ReplicaId(voter).Silo);
}
