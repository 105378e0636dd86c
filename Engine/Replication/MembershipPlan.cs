using Bayou.Raft;
using Bayou.Raft.Membership;
using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>
/// Plans the next change that brings a group's membership closer to the one that the metadata asks for. New replicas start as learners; when they have caught
/// up, they swap places with the voters that they replace in one joint step, so that the group is never weaker than before. A learner that lags, because its
/// silo is away, does not hold up the others. A growing group waits until enough learners have caught up to keep it as safe as it was; a shrinking group waits
/// until the remaining voters can commit without the others.
/// </summary>
internal static class MembershipPlan
{
    /// <summary>The next change, or null if nothing is to be changed now.</summary>
    /// <param name="current">The current membership.</param>
    /// <param name="voters">The wanted voters.</param>
    /// <param name="learners">The wanted learners.</param>
    /// <param name="isCaughtUp">Whether a member has nearly all of the leader's log.</param>
    public static ConfChange? Next(ConfState current, IReadOnlyList<ulong> voters, IReadOnlyCollection<ulong> learners, Func<ulong, bool> isCaughtUp)
    {
        if (current.VotersOutgoing.Count > 0)
        {
            return null;
        }

        var steps = new List<ConfChangeStep>();
        foreach (var replica in voters.Concat(learners).Where(replica => !current.Voters.Contains(replica) && !current.Learners.Contains(replica)))
        {
            steps.Add(new ConfChangeStep(ConfChangeKind.AddLearner, replica));
        }

        if (steps.Count == 0)
        {
            PlanSwap(current, voters, learners, isCaughtUp, steps);
        }

        return steps.Count switch
        {
            0 => null,
            1 => new ConfChange { Steps = steps },
            _ => new ConfChange { Steps = steps, Transition = ConfChangeTransition.JointImplicit },
        };
    }

    /// <summary>
    /// The replica to which a leader that is to lose its vote hands over first. Null if the leader stays a voter, or if none of the wanted voters can take over
    /// yet.
    /// </summary>
    public static ulong? Successor(ConfState current, ulong leader, IReadOnlyList<ulong> voters, Func<ulong, bool> isCaughtUp) =>
        current.VotersOutgoing.Count > 0 || voters.Contains(leader)
            ? null
            : voters.Where(replica => current.Voters.Contains(replica) && isCaughtUp(replica)).Cast<ulong?>().FirstOrDefault();

    private static void PlanSwap(
        ConfState current, IReadOnlyList<ulong> voters, IReadOnlyCollection<ulong> learners, Func<ulong, bool> isCaughtUp, List<ConfChangeStep> steps)
    {
        var added = voters.Where(replica => !current.Voters.Contains(replica)).ToList();
        var removed = current.Voters.Where(voter => !voters.Contains(voter)).ToList();
        var promoted = added.FindAll(replica => isCaughtUp(replica));
        if (removed.Count == 0 && Spare(voters, isCaughtUp) >= Math.Max(0, Spare(current.Voters, isCaughtUp)))
        {
            promoted = added;
        }

        if (promoted.Count < added.Count)
        {
            // Swap one for one, removing lagging voters first.
            var count = Math.Min(promoted.Count, removed.Count);
            if (count == 0)
            {
                return;
            }

            promoted = promoted[..count];
            removed = [.. removed.OrderBy(isCaughtUp).Take(count)];
        }
        else if (removed.Count > 0 && Spare(voters, isCaughtUp) < 0)
        {
            return;
        }

        steps.AddRange(promoted.Select(replica => new ConfChangeStep(ConfChangeKind.AddVoter, replica)));
        foreach (var voter in removed)
        {
            steps.Add(new ConfChangeStep(learners.Contains(voter) ? ConfChangeKind.AddLearner : ConfChangeKind.Remove, voter));
        }

        steps.AddRange(current.Learners
            .Where(learner => !voters.Contains(learner) && !learners.Contains(learner))
            .Select(learner => new ConfChangeStep(ConfChangeKind.Remove, learner)));
    }

    /// <summary>How many caught-up voters could fail while these voters can still commit; negative if they cannot commit now.</summary>
    private static int Spare(IReadOnlyList<ulong> voters, Func<ulong, bool> isCaughtUp) => voters.Count(isCaughtUp) - ((voters.Count / 2) + 1);
}

/// <summary>Members that the metadata wants for a group: replica ids, voters and learners.</summary>
internal sealed record WantedMembers(IReadOnlyList<ulong> Voters, IReadOnlyCollection<ulong> Learners)
{
    /// <summary>Former members; the metadata waits for a report that the group has removed them.</summary>
    public IReadOnlyList<ulong> Leaving { get; init; } = [];

    /// <summary>Members that the metadata has let go of. In an undamaged log, one that still votes was on a lost silo that an operator has removed.</summary>
    public IReadOnlyList<ulong> Former { get; init; } = [];

    /// <summary>Whether the first silo was replaced by the second one, which is gone too.</summary>
    public Func<SiloNumber, SiloNumber, bool> WasReplacedBy { get; init; } = static (_, _) => false;

    /// <summary>Whether the metadata has let go of a member. An operator who removes a server also gives up the one that it has replaced.</summary>
    public bool IsFormer(ulong member) => new ReplicaId(member) is var id && Former.Select(static former => new ReplicaId(former))
        .Any(former => former.Silo == id.Silo ? former.Incarnation >= id.Incarnation : WasReplacedBy(id.Silo, former.Silo));

    /// <summary>Whether a later replica on the same silo has taken a member's place.</summary>
    public bool IsRenewed(ulong member) => new ReplicaId(member) is var id && Voters.Concat(Leaving).Select(static other => new ReplicaId(other))
        .Any(other => other.Silo == id.Silo && other.Incarnation > id.Incarnation);

    /// <summary>Whether the group has exactly the wanted members.</summary>
    public bool AreMet(ConfState current) =>
        current.VotersOutgoing.Count == 0
        && current.Voters.Count == Voters.Count && Voters.All(current.Voters.Contains)
        && current.Learners.Count == Learners.Count && Learners.All(current.Learners.Contains);
}

/// <summary>Finds silos in a membership.</summary>
internal static class Voters
{
    /// <summary>The voter on a silo; null if there is none.</summary>
    public static ReplicaId? VoterOn(this ConfState members, SiloNumber silo)
    {
        foreach (var voter in members.Voters)
        {
            if (new ReplicaId(voter) is var id && id.Silo == silo)
            {
                return id;
            }
        }

        return null;
    }
}
