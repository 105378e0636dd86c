namespace Bayou.Raft;

// Limits on a replica whose disk lost data; VoteRestriction says why they are enough.
public sealed partial class RaftNode
{
    private VoteRestriction _reportedRestriction;

    /// <summary>Restriction of the replica; <see cref="VoteRestriction.None"/> on a healthy replica.</summary>
    public VoteRestriction VoteRestriction { get; private set; }

    /// <summary>
    /// Ends or lowers the restriction, if there is one. That is safe once <i>every</i> other voter has reported its term and its last log entry, durable or
    /// not, since this replica was started; links must not outlive a restart of either end. Answers from a majority are not enough, not even for a floor that
    /// none of them reaches: a leader that did not answer may still count an old acknowledgement of this replica, and commit. Nor is lifting needed then, as a
    /// majority without this replica elects a leader, whose first entry clears any floor.
    /// </summary>
    /// <param name="term">
    /// The latest term in which this replica may have cast a vote that it has forgotten: the highest of the other voters' terms. The replica moves to that
    /// term, and does not vote in it. 0 if its hard state was not lost.
    /// </param>
    /// <param name="remaining">
    /// The remaining floor: the highest position among the other voters' logs and floors, since this replica may have acknowledged entries up to there.
    /// </param>
    /// <exception cref="ArgumentException">The remaining floor is <see cref="VoteRestriction.NoVote"/>.</exception>
    public void Lift(ulong term, VoteRestriction remaining)
    {
        if (remaining.IsNoVote)
        {
            throw new ArgumentException("A restriction cannot be lifted to one that forbids every vote.", nameof(remaining));
        }

        if (VoteRestriction.IsNone)
        {
            return;
        }

        if (term > Term)
        {
            BecomeFollower(term, leader: 0);
        }

        if (term == Term && Vote == 0)
        {
            Vote = HardState.Nobody;
        }

        Restrict(remaining.IsMetBy(VoteRestriction.Term, VoteRestriction.Index) ? remaining : VoteRestriction);
        LiftFloorIfReached();
    }

    /// <summary>Clears the restriction once the durable log has reached the floor.</summary>
    private void LiftFloorIfReached()
    {
        var durable = _log.Tail.Offset - 1;
        if (!VoteRestriction.IsNone && _log.Tail.Snapshot is null && VoteRestriction.IsMetBy(_log.TermOrZero(durable), durable))
        {
            Restrict(VoteRestriction.None);
        }
    }

    private void Restrict(VoteRestriction restriction)
    {
        if (restriction == VoteRestriction)
        {
            return;
        }

        VoteRestriction = restriction;
        _observer?.OnVoteRestrictionChanged(this);
    }

    /// <summary>Tells the leader that this log has lost entries that the leader counts on, so that it probes again for where the logs match.</summary>
    private void ReportLoss(ulong leader, ulong expectedIndex) =>
        Send(new RaftMessage
        {
            Kind = MessageKind.AppendResponse,
            To = leader,
            Index = expectedIndex,
            IsRejected = true,
            IsDamaged = true,
            RejectHint = LastIndex,
            LogTerm = LastTerm,
        });
}
