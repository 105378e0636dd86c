using Bayou.Links;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;

namespace Bayou.Replication.Repair;

/// <summary>
/// Finds a way on for a group that can never have a majority again, because voters were on silos that the cluster has removed or replaced. Every remaining
/// member is asked first: this replica's idea of the voters may be out of date, and then another one has a longer log. Runs on the group's worker.
/// </summary>
internal sealed class LostMajority(Replica replica, ReplicaServices services)
{
    private const int TicksBetweenLooks = 5;

    private Dictionary<ulong, LogStatus>? _answers;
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

        var isBlank = node is { LastIndex: 0, Leader: 0, VoteRestriction.IsNone: true } && !voters.Contains(node.Id);
        if (!(isBlank || (node.IsPromotable && voters.Any(IsGone))) || replica.WantedMembers() is not { } wanted)
        {
            _answers = null;
            return;
        }

        var others = voters.Concat(wanted.Voters).Concat(wanted.Leaving).Where(member => member != node.Id && !IsGone(member)).Distinct();
        if (isBlank)
        {
            LookForCopy(node, wanted, [.. others.Except(voters.Except(wanted.Voters).Except(wanted.Leaving))], [.. voters]);
        }
        else
        {
            LookForSurvivors(node, wanted, [.. others], [.. voters.Where(IsGone).Distinct()]);
        }
    }

    public void OnAnswer(LogStatus answer)
    {
        if (_answers is not null && answer.Nonce == _nonce)
        {
            _answers[answer.From] = answer;
        }
    }

    /// <summary>The first of the wanted replicas reports a group of which no member has ever held anything, and whose founders have all left.</summary>
    private void LookForCopy(RaftNode node, WantedMembers wanted, List<ulong> others, List<ulong> founders)
    {
        if (wanted.Voters is [var first, ..] && first == node.Id && !others.Exists(founders.Contains) && IsNoneAhead(node, others))
        {
            replica.AllCopiesLost(replica);
        }
    }

    /// <summary>
    /// Half of the voters have every committed entry among them, so they go on by themselves. Fewer may lack some, and go on only after an operator has removed
    /// a lost silo, and was warned of that.
    /// </summary>
    private void LookForSurvivors(RaftNode node, WantedMembers wanted, List<ulong> others, List<ulong> gone)
    {
        var spare = Math.Min(Spare(node.ConfState.Voters), Spare(node.ConfState.VotersOutgoing));
        if (spare > 0 || (spare < 0 && !gone.Exists(wanted.Former.Contains)) || gone.TrueForAll(Dropped.Contains) || !IsNoneAhead(node, others))
        {
            return;
        }

        node.DoWithout(Dropped = gone);
        replica.MajorityLost(replica, spare < 0);
        if (node.Role != RaftRole.Leader)
        {
            node.Campaign();
        }

        // By how many the remaining voters outnumber the lost ones.
        int Spare(IReadOnlyList<ulong> voters) => voters.Count == 0 ? 1 : voters.Count - (2 * voters.Count(gone.Contains));
    }

    /// <summary>Whether each of the other members has told of a log that is no longer than this one. Asks those that have not.</summary>
    private bool IsNoneAhead(RaftNode node, List<ulong> others)
    {
        if (_answers is null)
        {
            (_answers, _nonce) = ([], unchecked((ulong)services.Random.NextInt64()));
        }

        var own = (node.LastTerm, node.LastIndex);
        var open = others.FindAll(other => !_answers.TryGetValue(other, out var answer)
            || own.CompareTo((answer.LastTerm, answer.LastIndex)) < 0 || own.CompareTo((answer.FloorTerm, answer.FloorIndex)) < 0);
        foreach (var other in open)
        {
            var request = new LogStatusRequest { Group = replica.Group.Value, From = node.Id, To = other, Nonce = _nonce };
            replica.Send(new ReplicaId(other).Silo, PeerLane.Control, FrameItem.LogStatusRequest, request);
        }

        return open.Count == 0;
    }

    private bool IsGone(ulong member) => services.Peers.Current.IsGone(new ReplicaId(member).Silo);
}
