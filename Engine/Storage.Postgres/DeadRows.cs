using Bayou.Records;
using Bayou.Storage.Subjects;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Removes the rows of messages that were deleted in the middle of a channel. The next row's first sequence is lowered to cover their sequences, so that
/// none appears to be missing. In a row that also has live messages, the deleted ones become skipped records.
/// </summary>
/// <param name="database">The database that holds the rows.</param>
/// <param name="group">The channel.</param>
/// <param name="floor">Everything below this sequence is dead.</param>
/// <param name="dead">The other dead sequences.</param>
internal sealed class DeadRows(NpgsqlDataSource database, GroupId group, ulong floor, SequenceSet dead)
{
    private const int MaxRows = 2000;

    private static readonly string Rows = $"""
        SELECT FirstSequence, LastSequence FROM MessageBatch WHERE GroupId = $1 AND LastSequence BETWEEN $2 AND
            coalesce((SELECT min(LastSequence) FROM MessageBatch WHERE GroupId = $1 AND LastSequence >= $3), $3)
        ORDER BY LastSequence LIMIT {MaxRows}
        """;

    /// <summary>
    /// Processes a limited number of rows between two sequences, which a checkpoint must already cover. Returns the sequence to continue from; 0 at the
    /// end.
    /// </summary>
    public ulong Remove(ulong first, ulong last)
    {
        using var connection = database.OpenConnection();
        var rows = Read(connection, first, last);
        var (removed, moved) = (new List<long>(), new List<(long Last, long First)>());
        var gap = 0UL;
        for (var i = 0; i < rows.Count; i++)
        {
            // The last row always stays, to cover the sequences of the removed rows before it.
            var row = rows[i];
            if (IsDead(row.First, row.Last) && i < rows.Count - 1)
            {
                gap = gap == 0 ? row.First : gap;
                removed.Add((long)row.Last);
                continue;
            }

            if (gap != 0)
            {
                moved.Add(((long)row.Last, (long)gap));
                gap = 0;
            }

            if (row.First < floor || dead.NextInside(row.First) <= row.Last)
            {
                Empty(connection, row.Last);
            }
        }

        Write(connection, removed, moved);
        return rows.Count < MaxRows ? 0 : rows[^1].Last;
    }

    private bool IsDead(ulong first, ulong last) => Math.Max(dead.NextOutside(first), floor) > last;

    private List<(ulong First, ulong Last)> Read(NpgsqlConnection connection, ulong first, ulong last)
    {
        using var command = new NpgsqlCommand(Rows, connection);
        foreach (var parameter in (ulong[])[group.Value, first, last])
        {
            command.Parameters.Add(new NpgsqlParameter<long> { TypedValue = (long)parameter });
        }

        using var reader = command.ExecuteReader();
        var rows = new List<(ulong, ulong)>();
        while (reader.Read())
        {
            rows.Add(((ulong)reader.GetInt64(0), (ulong)reader.GetInt64(1)));
        }

        return rows;
    }

    private void Write(NpgsqlConnection connection, List<long> removed, List<(long Last, long First)> moved)
    {
        if (removed.Count == 0)
        {
            return;
        }

        // One transaction: a reader never finds a gap.
        using var batch = new NpgsqlBatch(connection);
        batch.BatchCommands.Add(new Statement(
            """
            UPDATE MessageBatch SET FirstSequence = Gap.First FROM unnest($2::bigint[], $3::bigint[]) AS Gap(Last, First)
            WHERE GroupId = $1 AND LastSequence = Gap.Last
            """,
            (long)group.Value, moved.ConvertAll(static row => row.Last), moved.ConvertAll(static row => row.First)).ToCommand());
        batch.BatchCommands.Add(new Statement(
            "DELETE FROM MessageBatch WHERE GroupId = $1 AND LastSequence = ANY($2)", (long)group.Value, removed).ToCommand());
        batch.ExecuteNonQuery();
    }

    private void Empty(NpgsqlConnection connection, ulong last)
    {
        using var read = new NpgsqlCommand("SELECT Data FROM MessageBatch WHERE GroupId = $1 AND LastSequence = $2", connection);
        read.Parameters.Add(new NpgsqlParameter<long> { TypedValue = (long)group.Value });
        read.Parameters.Add(new NpgsqlParameter<long> { TypedValue = (long)last });
        if (read.ExecuteScalar() is not byte[] data || RecordBatch.TryRead(data, out var batch) != RecordBatchError.None)
        {
            return;
        }

        var (builder, hasDead) = (new RecordBatchBuilder(RecordEncryption.None), false);
        foreach (var record in batch)
        {
            if (record.IsSkipped || record.Sequence < floor || dead.Contains(record.Sequence))
            {
                hasDead |= !record.IsSkipped;
                builder.AddSkipped();
            }
            else
            {
                builder.Add(NewRecord.Of(record));
            }
        }

        if (!hasDead)
        {
            return;
        }

        var rest = builder.Build(batch.ProducerId, batch.BatchNumber);
        RecordBatchStamp.Apply(rest, batch.BaseSequence, batch.Timestamp, batch.Term, batch.AccountedBytes, batch.IdSeconds);
        using var write = new NpgsqlBatch(connection);
        write.BatchCommands.Add(new Statement(
            "UPDATE MessageBatch SET Data = $3 WHERE GroupId = $1 AND LastSequence = $2",
            (long)group.Value, (long)last, (ReadOnlyMemory<byte>)rest).ToCommand());
        write.ExecuteNonQuery();
    }
}
