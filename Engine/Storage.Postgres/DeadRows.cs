using Bayou.Records;
using Bayou.Storage.Subjects;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Removes the rows of messages that were deleted in the middle of a channel. The next row's first sequence is lowered to cover their sequences, so that
/// none appears to be missing. In a row that also has live messages, the deleted ones become skipped records.
/// </summary>
/// <param name="database">The database that holds the rows.</param>
/// <param name="group">The channel.</param>
/// <param name="floor">Everything below this sequence is dead.</param>
/// <param name="dead">The other dead sequences.</param>
internal sealed class DeadRows(IStoreDatabase database, GroupId group, ulong floor, SequenceSet dead)
{
    private const int MaxRows = 2000;

    /// <summary>
    /// Processes a limited number of rows between two sequences, which a checkpoint must already cover. Returns the sequence to continue from; 0 at the
    /// end.
    /// </summary>
    public ulong Remove(ulong first, ulong last)
    {
        var rows = database.ListBatches(group, first, last, MaxRows);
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
                Empty(row.Last);
            }
        }

        if (removed.Count > 0)
        {
            database.RemoveBatches(group, removed, moved);
        }

        return rows.Count < MaxRows ? 0 : rows[^1].Last;
    }

    private bool IsDead(ulong first, ulong last) => Math.Max(dead.NextOutside(first), floor) > last;

    private void Empty(ulong last)
    {
        if (database.ReadBatches(group, last, last, limit: 1) is not [var (data, _)] || RecordBatch.TryRead(data, out var batch) != RecordBatchError.None)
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
        database.ReplaceBatch(group, last, rest);
    }
}
