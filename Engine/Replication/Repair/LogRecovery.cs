using Bayou.Links;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;

namespace Bayou.Replication.Repair;

/// <summary>
/// Restores the vote of a replica whose log was damaged, where no leader can: asks the other voters how far their logs go, and lifts its
/// <see cref="VoteRestriction"/> as far as the answers prove that safe. Runs on the group's worker.
/// </summary>
internal sealed class LogRecovery(Replica replica, ReplicaServices services)
{
    private const int TicksBetweenQuestions = 5;

    /// <summary>Servers that start together get this long before the operator is told that one of them is missed.</summary>
    private const int RoundsBeforeReport = 20;

    /// <summary>The newest answer of each voter.</summary>
    private readonly SortedDictionary<ulong, LogStatus> _answers = [];

    /// <summary>Random for each start, since an answer to a request of an earlier start is out of date.</summary>
    private readonly ulong _nonce = unchecked((ulong)services.Random.NextInt64());

    /// <summary>Number of request rounds, added to the nonce so that an answer overtaken by a later one can be ignored.</summary>
    private ulong _rounds;

    private int _ticks;

    /// <summary>Whether this damaged replica has waited for a member that the current metadata still counted on.</summary>
    private bool _hasMissedMember;

    /// <summary>The members that the operator was last told of.</summary>
    private List<ulong>? _reported;

    /// <summary>Whether the operator was told that the group goes on although it may lack entries.</summary>
    public bool HasReportedLoss { get; private set; }

    /// <summary>Old metadata may count on a server that has left, and a removal needs current ones anyway.</summary>
    private bool MayAdvise => replica.Group == GroupId.Metadata || services.SettingsKnown.Task.IsCompleted;

    /// <summary>Builds this replica's answer to another replica's log status request.</summary>
    public static LogStatus Answer(LogStatusRequest request, RaftNode node, bool isVoteless) => new()
    {
        Group = request.Group,
        From = node.Id,
        To = request.From,
        Nonce = request.Nonce,
        Term = node.Term,
        LastTerm = node.LastTerm,
        LastIndex = node.LastIndex,
        FloorTerm = node.VoteRestriction.IsNoVote ? 0 : node.VoteRestriction.Term,
        FloorIndex = node.VoteRestriction.IsNoVote ? 0 : node.VoteRestriction.Index,
        IsVoteless = isVoteless,
    };

    public void Tick(RaftNode node)
    {
        // A leader restores a lost end of the log by itself; after a lost vote, only the other voters know which terms it may have been given in.
        var needsAnswers = node.VoteRestriction.IsNoVote || (!node.VoteRestriction.IsNone && node.Leader == 0);
        if (!needsAnswers || _ticks++ % TicksBetweenQuestions != 0)
        {
            return;
        }

        _rounds++;
        var (others, isGivenUp) = OtherVoters(node);
        others.ForEach(voter => Ask(node, new ReplicaId(voter)));
        _hasMissedMember |= services.SettingsKnown.Task.IsCompleted && replica.WantedMembers() is { } wanted && !others.TrueForAll(wanted.IsFormer);
        if (others.Count == 0 && MayGoOnAlone(node, isGivenUp))
        {
            TryLift(node);
        }
        else if (_rounds % RoundsBeforeReport == 0 && node.Leader == 0 && MayAdvise)
        {
            Report(node, others);
        }
    }

    /// <summary>Asks another replica how far its log goes, which wakes it.</summary>
    public void Ask(RaftNode node, ReplicaId other) => replica.Send(other.Silo, PeerLane.Control, FrameItem.LogStatusRequest, new LogStatusRequest
    {
        Group = replica.Group.Value,
        From = node.Id,
        To = other.Value,
        Nonce = unchecked(_nonce + _rounds),
    });

    public void OnAnswer(RaftNode node, LogStatus answer)
    {
        if (!node.VoteRestriction.IsNone && IsNews(answer))
        {
            _answers[answer.From] = answer;
            TryLift(node);
        }
    }

    /// <summary>
    /// An entry that two replicas have lost may have been committed, and so may one that the only voter has lost. Those are given up only with a voter that an
    /// operator has removed.
    /// </summary>
    private void TryLift(RaftNode node)
    {
        var (others, isGivenUp) = OtherVoters(node);
        if ((others.Count == 0 && !MayGoOnAlone(node, isGivenUp)) || !others.TrueForAll(_answers.ContainsKey))
        {
            return;
        }

        var answers = others.ConvertAll(voter => _answers[voter]);
        var floor = node.VoteRestriction;
        var highest = answers.Select(answer => isGivenUp ? EndOf(answer) : ClaimOf(answer)).Aggregate(VoteRestriction.None, VoteRestriction.Max);
        if (floor.IsNoVote)
        {
            node.Lift(answers.Select(static answer => answer.Term).DefaultIfEmpty().Max(), highest);
        }
        else if (!floor.IsMetBy(highest.Term, highest.Index))
        {
            services.Observer.OnLost(replica.Group, answers.Select(static answer => answer.LastIndex).DefaultIfEmpty().Max(), floor.Index);
            node.Lift(term: 0, highest);
        }
        else
        {
            return;
        }

        if (isGivenUp && node.Leader == 0 && !HasReportedLoss)
        {
            HasReportedLoss = true;
            replica.MajorityLost(replica, true);
        }
    }

    /// <summary>
    /// Damage can undo the changes of membership by which a voter has left in order, and the metadata do not tell such a voter from a lost one. Only a removal
    /// that this replica has waited for has warned the operator. And a replica that is no voter would be deleted, as if no copy were left.
    /// </summary>
    private bool MayGoOnAlone(RaftNode node, bool isGivenUp) => isGivenUp && _hasMissedMember && node.ConfState.Voters.Contains(node.Id);

    /// <summary>Reports the members that stand in the way of an election: those that do not answer, else those that are ahead and cannot lead.</summary>
    private void Report(RaftNode node, List<ulong> others)
    {
        var floor = node.VoteRestriction;
        var awaited = others.FindAll(other => !_answers.ContainsKey(other) || !IsAlive(other));
        if (awaited.Count == 0 && !others.Exists(other => _answers[other] is { IsVoteless: false } answer && floor.IsMetBy(answer.LastTerm, answer.LastIndex)))
        {
            awaited = others.FindAll(other => ClaimOf(_answers[other]) is var claim && floor.IsMetBy(claim.Term, claim.Index));
        }

        if ((awaited.Count > 0 || others.Count == 0) && _reported?.SequenceEqual(awaited) != true)
        {
            _reported = awaited;
            replica.StaysDamaged(awaited.ConvertAll(static member => new ReplicaId(member).Silo));
        }
    }

    private bool IsNews(LogStatus answer)
    {
        var round = unchecked(answer.Nonce - _nonce);
        return round >= 1 && round <= _rounds && !(_answers.TryGetValue(answer.From, out var known) && unchecked(known.Nonce - _nonce) > round);
    }

    private static VoteRestriction EndOf(LogStatus answer) => new(answer.LastTerm, answer.LastIndex);

    /// <summary>How far a replica's log goes, or went before it was damaged.</summary>
    private static VoteRestriction ClaimOf(LogStatus answer) => VoteRestriction.Max(EndOf(answer), new VoteRestriction(answer.FloorTerm, answer.FloorIndex));

    /// <summary>
    /// A voter that the metadata has let go of never answers. All wanted members answer in its place, since this replica's idea of the voters may be out of
    /// date. If its silo is gone, an operator has removed it, and what only the lost silos had is given up. One that is down may be about to go.
    /// </summary>
    private (List<ulong> Others, bool IsGivenUp) OtherVoters(RaftNode node)
    {
        var voters = node.ConfState.Voters.Concat(node.ConfState.VotersOutgoing);
        var isGivenUp = false;
        if (replica.WantedMembers() is { } wanted && voters.Where(wanted.IsFormer).ToList() is { Count: > 0 } former
            && (former.Exists(IsGone) || former.TrueForAll(IsAlive)))
        {
            isGivenUp = former.Exists(IsGone);
            voters = voters.Concat(wanted.Voters).Concat(wanted.Leaving).Where(member => !wanted.IsFormer(member) && !(isGivenUp && IsGone(member)));
        }

        return ([.. voters.Where(voter => voter != node.Id).Distinct().Order()], isGivenUp);
    }

    private bool IsAlive(ulong member) => services.Liveness.IsAlive(new ReplicaId(member).Silo);

    private bool IsGone(ulong member) => services.Peers.Current.IsGone(new ReplicaId(member).Silo);
}
