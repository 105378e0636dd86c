using Bayou.Raft;
using Bayou.Raft.Membership;
using Bayou.Raft.Replication;
using Bayou.Replication.Peers;
using Bayou.Replication.Repair;

namespace Bayou.Replication;

/// <summary>
/// Periodic work of a leader outside its state machine: brings the group to its wanted membership, proposes digest marks so that replicas compare their state,
/// and gives up snapshots that a follower does not fetch.
/// </summary>
internal sealed class LeaderDuties(Replica replica, ReplicaServices services, ReplicaPosition position, RaftNode node, SegmentRepair repair)
{
    /// <summary>How long a follower may take to ask for the first, or the next, piece of a snapshot.</summary>
    private const int SnapshotTimeoutTicks = 20;

    /// <summary>A learner that lags by at most so many entries counts as caught up.</summary>
    private const ulong CaughtUpEntries = 64;

    /// <summary>Ticks between repeated reports to the metadata that leaving members are gone.</summary>
    private const int ReportTicks = 10;

    private readonly SortedDictionary<SiloNumber, int> _snapshotTicks = [];
    private int _reportTicks;
    private long _lastMark = services.Now;

    /// <summary>Plans membership changes and digest marks. Only for a leader that may propose.</summary>
    /// <param name="dropped">Lost voters that the group does without. They go first: it takes no requests until its voters are a majority again.</param>
    public void Tick(IReadOnlyList<ulong> dropped)
    {
        if (dropped.Count == 0)
        {
            PlanMembership();
        }
        else if (node.ConfState.VotersOutgoing.Count == 0 && dropped.FirstOrDefault(node.ConfState.Voters.Contains) is var lost and not 0)
        {
            node.ProposeConfChange(new ConfChange { Steps = [new ConfChangeStep(ConfChangeKind.Remove, lost)] });
        }

        MarkIfDue();
    }

    /// <summary>
    /// Gives up snapshots that followers do not fetch. Runs on any leader, even before its first entry is committed: that commit may need the very follower
    /// that waits for a snapshot.
    /// </summary>
    public void TickSnapshots()
    {
        foreach (var member in node.Members)
        {
            var silo = new ReplicaId(member.Id).Silo;
            if (member.State != ProgressState.Snapshot)
            {
                _snapshotTicks.Remove(silo);
            }
            else if ((_snapshotTicks[silo] = _snapshotTicks.GetValueOrDefault(silo) + 1) > SnapshotTimeoutTicks)
            {
                _snapshotTicks.Remove(silo);
                node.ReportSnapshot(member.Id, isInstalled: false);
            }
        }
    }

    /// <summary>Restarts the snapshot timeout of a follower that has fetched a chunk.</summary>
    public void OnChunkServed(SiloNumber silo) => _snapshotTicks.Remove(silo);

    private void PlanMembership()
    {
        if (replica.WantedMembers() is not { } wanted)
        {
            return;
        }

        // The other copies go for good, so the one that stays is read once before. Its damage may not have been met since this silo's start.
        var staysAlone = wanted.Voters is [var only] && only == node.Id && replica.Messages is not null;
        repair.IsVerified &= staysAlone;
        if (wanted.AreMet(node.ConfState))
        {
            if (wanted.Leaving.Count > 0 && _reportTicks++ % ReportTicks == 0)
            {
                replica.Settled(replica.Group, wanted.Leaving);
            }
        }
        else if (MembershipPlan.Successor(node.ConfState, node.Id, wanted.Voters, IsCaughtUp) is { } successor)
        {
            // One transfer at a time: the node gives up a successor that does not take over in time, and only then is another asked.
            if (node.TransferTarget == 0)
            {
                replica.HandOver(leader => leader.TransferLeadership(successor));
            }
        }
        else if (MembershipPlan.Next(node.ConfState, wanted.Voters, wanted.Learners, IsCaughtUp) is { } change)
        {
            var letsGo = change.Steps.Any(LetsGoOfSource);
            if (letsGo && staysAlone && !repair.IsVerified)
            {
                repair.Verify();
            }
            else if (!letsGo || !repair.IsNeeded)
            {
                node.ProposeConfChange(change);
            }
        }
    }

    /// <summary>Whether a step removes a voter from which this replica could mend its segments. One that is down may only be restarting.</summary>
    private bool LetsGoOfSource(ConfChangeStep step) => step.Kind == ConfChangeKind.Remove && step.Replica != node.Id
        && node.ConfState.Voters.Contains(step.Replica) && !services.Peers.Current.IsGone(new ReplicaId(step.Replica).Silo);

    private bool IsCaughtUp(ulong id)
    {
        foreach (var member in node.Members)
        {
            if (member.Id == id)
            {
                // MatchIndex must be above 0: a new member counts as active before it has answered, and on a short log it would look caught up.
                // One that needs a snapshot may have no room for it, however few entries it lacks.
                return member is { IsRecentlyActive: true, MatchIndex: > 0 } && member.MatchIndex + CaughtUpEntries >= node.CommitIndex
                    && (member.State == ProgressState.Replicate || member.MatchIndex + 1 >= node.FirstIndex);
            }
        }

        return false;
    }

    private void MarkIfDue()
    {
        var entries = position.AppliedIndex - position.Digest.MarkIndex;
        var isDue = entries >= (ulong)services.Options.DigestEntries
            || (entries > 1 && services.Now - _lastMark >= services.Options.DigestInterval.Ticks);
        if (isDue && node.TransferTarget == 0)
        {
            _lastMark = services.Now;
            node.Propose(position.Digest.NextMark());
        }
    }
}
