using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>A part of a transaction other than new entries and messages. It can be sent again over another connection.</summary>
internal abstract record RowChange
{
    /// <summary>Approximate size in memory, in bytes.</summary>
    public virtual long Footprint => 200;

    public abstract Statement ToStatement();

    /// <summary>
    /// Writes a group's row, unless the group was deleted meanwhile. A term never goes back: an election may have been written after the group gave its state.
    /// </summary>
    public sealed record PutGroup(GroupRow Row) : RowChange
    {
        private const string Upsert = """
            INSERT INTO ReplicatedGroup
                (GroupId, Term, Vote, CommitIndex, AppliedIndex, AppliedTerm, State, FirstSequence, LastSequence, LastLogIndex, KeptSequence, Orders)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)
            ON CONFLICT (GroupId) DO UPDATE SET
                Term = greatest(ReplicatedGroup.Term, excluded.Term),
                Vote = CASE WHEN ReplicatedGroup.Term > excluded.Term THEN ReplicatedGroup.Vote ELSE excluded.Vote END,
                CommitIndex = greatest(ReplicatedGroup.CommitIndex, excluded.CommitIndex), AppliedIndex = excluded.AppliedIndex,
                AppliedTerm = excluded.AppliedTerm, State = excluded.State, FirstSequence = excluded.FirstSequence,
                LastSequence = excluded.LastSequence, LastLogIndex = excluded.LastLogIndex,
                KeptSequence = excluded.KeptSequence, Orders = excluded.Orders
            WHERE NOT ReplicatedGroup.IsDeleted
            """;

        public override long Footprint => base.Footprint + Row.State.Length + Row.Orders.Sum(static order => order.EncodedBytes);

        public override Statement ToStatement() => new(
            Upsert,
            (long)Row.Group.Value, (long)Row.HardState.Term, (long)Row.HardState.Vote, (long)Row.HardState.Commit,
            (long)Row.AppliedIndex, (long)Row.AppliedTerm, Row.State,
            (long)Row.Messages.First, (long)Row.Messages.Last, (long)Row.Messages.LastLogIndex,
            Row.Messages.Kept < Row.Messages.First ? (long)Row.Messages.Kept : 0L, Row.EncodeOrders());
    }

    public sealed record PutVote(GroupId Group, StoredHardState State) : RowChange
    {
        public override Statement ToStatement() => new(
            "UPDATE ReplicatedGroup SET Term = $2, Vote = $3, CommitIndex = $4 WHERE GroupId = $1",
            (long)Group.Value, (long)State.Term, (long)State.Vote, (long)State.Commit);
    }

    public sealed record DeleteGroup(GroupId Group) : RowChange
    {
        public override Statement ToStatement() => new("UPDATE ReplicatedGroup SET IsDeleted = true WHERE GroupId = $1", (long)Group.Value);
    }

    public sealed record JoinCluster(Guid Cluster) : RowChange
    {
        public override Statement ToStatement() => new("UPDATE Owner SET Cluster = $1", Cluster);
    }

    public sealed record RequireLevel(int Level) : RowChange
    {
        public override Statement ToStatement() => new("UPDATE Owner SET Level = greatest(Level, $1)", Level);
    }

    public sealed record ConfirmLosses : RowChange
    {
        public override Statement ToStatement() => new("UPDATE ReplicatedGroup SET LostCount = 0 WHERE LostCount > 0");
    }

    /// <summary>Removes all entries and messages, also those of the same transaction.</summary>
    public sealed record RemoveRemains : RowChange
    {
        public override Statement ToStatement() => new("TRUNCATE Entry, MessageBatch");
    }
}
