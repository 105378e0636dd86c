namespace Bayou.Storage.Postgres;

/// <summary>A group's row, which holds its state at the last checkpoint.</summary>
internal static class GroupRow
{
    private const string Upsert = """
        INSERT INTO ReplicatedGroup
            (GroupId, Term, Vote, CommitIndex, AppliedIndex, AppliedTerm, State, FirstSequence, LastSequence, LastLogIndex, KeptSequence)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)
        ON CONFLICT (GroupId) DO UPDATE SET
            Term = greatest(ReplicatedGroup.Term, excluded.Term),
            Vote = CASE WHEN ReplicatedGroup.Term > excluded.Term THEN ReplicatedGroup.Vote ELSE excluded.Vote END,
            CommitIndex = greatest(ReplicatedGroup.CommitIndex, excluded.CommitIndex), AppliedIndex = excluded.AppliedIndex,
            AppliedTerm = excluded.AppliedTerm, State = excluded.State, FirstSequence = excluded.FirstSequence,
            LastSequence = excluded.LastSequence, LastLogIndex = excluded.LastLogIndex,
            KeptSequence = excluded.KeptSequence
        WHERE NOT ReplicatedGroup.IsDeleted
        """;

    /// <summary>
    /// Writes the row, unless the group was deleted meanwhile. A term never goes back: an election may have been written after the group gave its state.
    /// </summary>
    public static Statement Put(GroupCheckpoint group, in MessageRange messages) => new(
        Upsert,
        (long)group.Group.Value, (long)group.HardState.Term, (long)group.HardState.Vote, (long)group.HardState.Commit,
        (long)group.AppliedIndex, (long)group.AppliedTerm, group.State,
        (long)messages.First, (long)messages.Last, (long)messages.LastLogIndex,
        messages.Kept < messages.First ? (long)messages.Kept : 0L);
}
