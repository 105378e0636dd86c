namespace Bayou.Raft;

/// <summary>
/// Restriction of a replica after its disk lost something that it had promised. It is the position (last term, last index) that a log must have reached to be
/// trusted: the replica votes only for candidates whose log is at least as up to date (§5.4.1), and does not campaign while its own durable log is not. <see
/// cref="NoVote"/> is the position that no log reaches.
/// <para>
/// <b>Lost entries need a floor, and a floor suffices.</b> Leader completeness rests on one voter in every election quorum who acknowledged the entry in
/// question and compares the candidate's log with its own. That comparison uses only the last position of the voter's log, and any log at least as up to date
/// as one that held a committed entry holds that entry too. So a replica that remembers where its log ended before the loss votes as it would have voted, with
/// or without the entries. Once its durable log reaches that position again, by the same argument it holds every committed entry that it had acknowledged, and
/// the floor is cleared. A floor that is too high costs availability only: where the lost end is unknown, (own term, <see cref="ulong.MaxValue"/>) covers it,
/// since no entry of a later term was acknowledged.
/// </para>
/// <para>
/// <b>Acknowledging is still right</b>: an acknowledgement says only that the log equals the leader's up to an index and is durable, which is true again. The
/// leader is told about the loss when it sends something that does not fit, and then resets the replica's progress.
/// </para>
/// <para>
/// <b>A lost hard state needs <see cref="NoVote"/></b>: a floor limits whom a replica votes for, not how often, and a replica that forgot its vote could vote
/// twice in the same term. It may also have forgotten the term itself, and then even an acknowledgement would be wrong: having elected a leader of a later
/// term, it would help an earlier leader to commit. So under <see cref="NoVote"/> it acknowledges only entries that its leader has committed without it, and
/// confirms no reads; it follows and catches up all the same.
/// </para>
/// <para>
/// <b>The driver's duties</b>: the log that it hands over must be a prefix of the log before the loss. Entries that a lost record may have replaced are cut
/// off, down to the commit index if need be. The restriction is kept on disk until <see cref="Ready.VoteRestriction"/> says otherwise, and a second loss is
/// added with <see cref="Max"/>.
/// </para>
/// </summary>
/// <param name="Term">The term of the last entry that a log must have, or a later one.</param>
/// <param name="Index">The index up to which a log that ends in that very term must reach.</param>
public readonly record struct VoteRestriction(ulong Term, ulong Index)
{
    /// <summary>Nothing was lost.</summary>
    public static readonly VoteRestriction None;

    /// <summary>The hard state is lost: no votes, no campaigns and no acknowledgement that counts, until <see cref="RaftNode.Lift"/>.</summary>
    public static readonly VoteRestriction NoVote = new(ulong.MaxValue, ulong.MaxValue);

    /// <summary>Whether nothing is forbidden.</summary>
    public bool IsNone => this == None;

    /// <summary>Whether the hard state is lost, so that only the driver can end the restriction.</summary>
    public bool IsNoVote => this == NoVote;

    /// <summary>Whether a log with this last entry is at least as up to date as the floor.</summary>
    public bool IsMetBy(ulong lastTerm, ulong lastIndex) => lastTerm > Term || (lastTerm == Term && lastIndex >= Index);

    /// <summary>The stricter of two restrictions, which covers both losses.</summary>
    public static VoteRestriction Max(VoteRestriction one, VoteRestriction other) => one.IsMetBy(other.Term, other.Index) ? other : one;
}
