using Bayou.Links;
using Bayou.Raft;
using Bayou.Raft.Membership;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;

namespace Bayou.Replication.Repair;

/// <summary>
/// Recovers a group that can never have a majority again, because voters were on silos that the cluster has removed or replaced, or have diverged and
/// started over. Every remaining member is asked first: this replica's idea of the voters may be out of date, and then another one has a longer log.
/// Runs on the group's worker.
/// </summary>
internal sealed class LostMajority(Replica replica, ReplicaServices services, LogRecovery recovery)
{
    private const int TicksBetweenLooks = 5;

    private Dictionary<ulong, LogStatus>? _answers;

    /// <summary>The logs of the last round of answers, if no member had a vote in it.</summary>
    private List<(ulong Member, ulong Term, ulong Index)>? _voteless;
    private ulong _nonce;
    private int _ticks;

    /// <summary>The voters that the group does without, until its leader has removed them.</summary>
    public IReadOnlyList<ulong> Dropped { get; private set; } = [];

    public void Tick(RaftNode node)
    {
        if (++_ticks % TicksBetweenLooks != 0 || replica.Group == GroupId.Metadata)
        {
            return;
        }

        var members = node.ConfState;
        var voters = members.Voters.Concat(members.VotersOutgoing);
        if (Dropped.Count > 0 && !Dropped.Any(voters.Contains))
        {
            node.DoWithout(Dropped = []);
        }

        var isVoteless = node.Leader == 0 && replica.IsVoteless;
        if (replica.WantedMembers() is not { } wanted || !(isVoteless || (node.IsPromotable && voters.Any(voter => IsLost(voter, wanted)))))
        {
            (_answers, _voteless) = (null, null);
            return;
        }

        var others = voters.Concat(wanted.Voters).Concat(wanted.Leaving).Where(member => member != node.Id && !IsGone(member)).Distinct();
        if (isVoteless)
        {
            LookForCopy(node, wanted, [.. others.Except(voters.Except(wanted.Voters).Except(wanted.Leaving))], [.. voters]);
        }
        else
        {
            // The successor of a renewed voter is among the others. Its answer shows that the voter has ended.
            List<ulong> lost = [.. voters.Where(voter => IsLost(voter, wanted)).Distinct()];
            LookForSurvivors(node, wanted, [.. others.Except(lost)], lost);
        }
    }

    public void OnAnswer(LogStatus answer)
    {
        if (_answers is not null && answer.Nonce == _nonce)
        {
            _answers[answer.From] = answer;
        }
    }

    /// <summary>
    /// The first of the wanted replicas reports a group whose voters have all left, so that the others hold nothing, or a part that they were being sent. The
    /// answers are of different moments, between which a leader could have passed its vote on: so it takes two rounds with the same logs.
    /// </summary>
    private void LookForCopy(RaftNode node, WantedMembers wanted, List<ulong> others, List<ulong> voters)
    {
        if (wanted.Voters is not [var first, ..] || first != node.Id || others.Exists(voters.Contains)
            || !HaveAllSaid(node, others, static answer => answer is { IsVoteless: true } or { LastIndex: 0, FloorTerm: 0, FloorIndex: 0 }))
        {
            return;
        }

        var before = _voteless;
        _voteless = others.ConvertAll(other => (other, _answers![other].LastTerm, _answers[other].LastIndex));
        _answers!.Clear();
        _nonce = unchecked(_nonce + 1);
        if (others.Count == 0 || before?.SequenceEqual(_voteless) == true)
        {
            replica.AllCopiesLost(replica);
        }
    }

    /// <summary>
    /// Half of the voters have every committed entry among them, so they go on by themselves. Fewer may lack some, and go on only after an operator has removed
    /// a lost silo, and was warned of that. The warning does not cover a renewed voter.
    /// </summary>
    private void LookForSurvivors(RaftNode node, WantedMembers wanted, List<ulong> others, List<ulong> gone)
    {
        var spare = Math.Min(Spare(node.ConfState.Voters), Spare(node.ConfState.VotersOutgoing));
        if (spare > 0 || (spare < 0 && !(gone.Exists(wanted.IsFormer) && gone.TrueForAll(IsGone))) || gone.TrueForAll(Dropped.Contains)
            || !IsNoneAhead(node, others, spare == 0 ? FindMereLearners(node) : []))
        {
            return;
        }

        node.DoWithout(Dropped = gone);
        if (!recovery.HasReportedLoss)
        {
            replica.MajorityLost(replica, spare < 0);
        }

        if (node.Role != RaftRole.Leader)
        {
            node.Campaign();
        }

        // By how many the remaining voters outnumber the lost ones.
        int Spare(IReadOnlyList<ulong> voters) => voters.Count == 0 ? 1 : voters.Count - (2 * voters.Count(gone.Contains));
    }

    /// <summary>
    /// The learners that can have no committed entry which half of the voters lack. Entries beyond this log were committed by the members before or after its
    /// last change. If that has left a learner, both needed a majority of the present voters: <see cref="MembershipPlan"/> then changes voters only jointly.
    /// There are none while the log may hold a change of voters that is not applied.
    /// </summary>
    private List<ulong> FindMereLearners(RaftNode node)
    {
        var unapplied = replica.Unapplied().ToArray();
        var changes = unapplied.Where(static entry => entry.IsConfChange).Select(static entry => ConfChange.Decode(entry.Data).Steps).ToList();
        var keepsVoters = replica.AppliedIndex + (ulong)unapplied.Length == node.LastIndex && (unapplied.Length == 0 || unapplied[^1].Term == node.LastTerm)
            && changes.TrueForAll(static steps => steps.Count > 0 && steps.All(static step => step.Kind == ConfChangeKind.AddLearner));
        return keepsVoters ? [.. node.ConfState.Learners, .. changes.SelectMany(static steps => steps).Select(static step => step.Replica)] : [];
    }

    /// <summary>Whether each of the other members has reported a log that is no longer than this one, or is one of these learners and says so.</summary>
    private bool IsNoneAhead(RaftNode node, List<ulong> others, List<ulong> learners)
    {
        var own = (node.LastTerm, node.LastIndex);
        return HaveAllSaid(node, others, answer => (answer.IsVoteless && learners.Contains(answer.From))
            || (own.CompareTo((answer.LastTerm, answer.LastIndex)) >= 0 && own.CompareTo((answer.FloorTerm, answer.FloorIndex)) >= 0));
    }

    /// <summary>Whether each of the other members has given such an answer. Asks those that have not.</summary>
    private bool HaveAllSaid(RaftNode node, List<ulong> others, Func<LogStatus, bool> isWanted)
    {
        if (_answers is null)
        {
            (_answers, _nonce) = ([], unchecked((ulong)services.Random.NextInt64()));
        }

        var open = others.FindAll(other => !_answers.TryGetValue(other, out var answer) || !isWanted(answer));
        foreach (var other in open)
        {
            var request = new LogStatusRequest { Group = replica.Group.Value, From = node.Id, To = other, Nonce = _nonce };
            replica.Send(new ReplicaId(other).Silo, PeerLane.Control, FrameItem.LogStatusRequest, request);
        }

        return open.Count == 0;
    }

    private bool IsLost(ulong voter, WantedMembers wanted) =>
        IsGone(voter) || (voter != replica.Id.Value && !wanted.Voters.Contains(voter) && wanted.IsRenewed(voter));

    private bool IsGone(ulong member) => services.Peers.Current.IsGone(new ReplicaId(member).Silo);
}
