using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>Content of one transaction: gathered from the writes of many groups, in their order.</summary>
/// <param name="newest">The index of the newest entry of each group.</param>
/// <param name="votes">The term and vote that each group has last written.</param>
internal sealed class StoreBatch(Dictionary<GroupId, ulong> newest, Dictionary<GroupId, (ulong Term, ulong Vote)> votes)
{
    /// <summary>Number of the transaction.</summary>
    public long Number { get; set; }

    public List<MessageRow> Messages { get; } = [];

    public List<StoredEntry> Entries { get; } = [];

    public List<RowChange> Changes { get; } = [];

    /// <summary>Bytes of entries.</summary>
    public long Bytes { get; private set; }

    /// <summary>Approximate size in memory.</summary>
    public long Footprint => Bytes + Changes.Sum(static change => change.Footprint);

    public void Clear()
    {
        Messages.Clear();
        Entries.Clear();
        Changes.Clear();
        Bytes = 0;
    }

    /// <summary>Adds a group's write to the transaction.</summary>
    public void Add(JournalWrite write)
    {
        var group = write.Group;
        if (write.GroupDeleted)
        {
            Changes.Add(new RowChange.DeleteGroup(group));
            newest.Remove(group);
            votes.Remove(group);
            return;
        }

        if (write.Snapshot is { } snapshot)
        {
            var hardState = write.HardState ?? new StoredHardState(snapshot.Term, 0, snapshot.Index);
            Changes.Add(new RowChange.PutGroup(new GroupRow(group, hardState, snapshot.Index, snapshot.Term, snapshot.State, MessageRange.Empty)));
            newest[group] = snapshot.Index;
            votes[group] = (hardState.Term, hardState.Vote);
        }
        else if (write.HardState is { } hardState)
        {
            AddVote(group, hardState);
        }

        foreach (var entry in write.Entries)
        {
            Add(group, entry);
        }
    }

    /// <summary>
    /// Writes term and vote if they changed. The commit index alone is not worth a write: the only replica of a group can recover it, since everything stored
    /// is committed.
    /// </summary>
    private void AddVote(GroupId group, in StoredHardState state)
    {
        if (votes.TryGetValue(group, out var known) && known == (state.Term, state.Vote))
        {
            return;
        }

        votes[group] = (state.Term, state.Vote);
        Changes.Add(new RowChange.PutVote(group, state));
    }

    private void Add(GroupId group, in JournalEntry entry)
    {
        // The log of an only replica is never truncated, so an entry that is appended again, as for a checkpoint, is already stored.
        if (newest.TryGetValue(group, out var last) && entry.Index <= last)
        {
            return;
        }

        newest[group] = entry.Index;
        Bytes += entry.Data.Length;
        if (TryReadMessages(group, entry.Data, out var batch))
        {
            Messages.Add(new MessageRow(group, entry.Index, entry.Term, batch));
        }
        else
        {
            Entries.Add(new StoredEntry(group, entry));
        }
    }

    private static bool TryReadMessages(GroupId group, ReadOnlyMemory<byte> data, out RecordBatch batch)
    {
        batch = default;
        return group != GroupId.Metadata && !data.IsEmpty && data.Span[0] == RecordBatch.KindByte
            && RecordBatch.TryRead(data, out batch) == RecordBatchError.None && batch.Count > 0;
    }
}
