using Bayou.Raft;
using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>Starts elections without waiting for the election timeout: when a request needs a leader, or the leader's silo is dead.</summary>
internal sealed class Campaigns(RaftNode node, Replica replica, ReplicaServices services)
{
    private int _ticks;

    public bool IsPending => _ticks > 0;

    /// <summary>
    /// Campaigns because a request needs a leader. If another candidate is about to be elected, waits a moment instead, since a second candidate would only
    /// depose the first.
    /// </summary>
    public void OnDemand()
    {
        if (node is not { Leader: 0, Role: RaftRole.Follower })
        {
            return;
        }

        if (HasCandidate || IsBound)
        {
            Delay();
        }
        else
        {
            node.Campaign();
        }
    }

    /// <summary>Forgets a leader whose silo is dead, and campaigns after a short random delay.</summary>
    public void OnLeaderLost()
    {
        if (node.Role != RaftRole.Leader)
        {
            node.ForgetLeader();
            Delay();
        }
    }

    public void Tick()
    {
        if (_ticks > 0 && !IsBound && --_ticks == 0 && node.Leader == 0)
        {
            node.Campaign();
        }
    }

    /// <summary>This replica has voted in this term for another replica, whose silo is alive.</summary>
    private bool HasCandidate => node.Vote != 0 && node.Vote != node.Id && services.Liveness.IsAlive(new ReplicaId(node.Vote).Silo);

    /// <summary>A leader may still rely on this replica's promise.</summary>
    private bool IsBound => !replica.IsAloneHere && replica.Promise.Binds(services.Now);

    private void Delay()
    {
        if (_ticks == 0)
        {
            _ticks = 1 + services.Random.Next(3);
        }
    }
}
