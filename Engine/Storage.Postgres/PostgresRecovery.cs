using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>The state that a new owner begins with: each group as of its last checkpoint, and the entries after that.</summary>
internal sealed class PostgresRecovery
{
    public List<RecoveredGroup> Recovered { get; } = [];

    /// <summary>All groups that have a row, including deleted groups.</summary>
    public List<GroupId> All { get; } = [];

    /// <summary>The messages of each group at its last checkpoint.</summary>
    public Dictionary<GroupId, MessageRange> Messages { get; } = [];

    /// <summary>The groups whose last checkpoint has compactions that were still to be done.</summary>
    public List<GroupRow> Compacting { get; } = [];

    /// <summary>Reads all groups and entries, and notes the index of each group's newest entry in <paramref name="newest"/>.</summary>
    public static PostgresRecovery Read(IStoreDatabase database, Dictionary<GroupId, ulong> newest)
    {
        var (recovery, (rows, stored)) = (new PostgresRecovery(), database.ReadGroups());
        var logs = stored.ToLookup(static row => row.Group, static row => row.Entry);
        recovery.All.AddRange(rows.Select(static row => row.Group));
        recovery.Compacting.AddRange(rows.Where(static row => row is { IsDeleted: false, Orders.Count: > 0 }));
        foreach (var row in rows.Where(static row => !row.IsDeleted))
        {
            var (entries, applied) = (logs[row.Group].ToList(), row.AppliedIndex);
            for (var i = 0; i < entries.Count; i++)
            {
                if (entries[i].Index != applied + (ulong)i + 1)
                {
                    throw new StorageCorruptException("Entry", (long)applied + i + 1, $"group {row.Group} has no entry of this index in its log");
                }
            }

            newest[row.Group] = applied + (ulong)entries.Count;
            recovery.Messages[row.Group] = row.Messages;
            recovery.Recovered.Add(new RecoveredGroup
            {
                Group = row.Group,
                HardState = new StoredHardState(
                    Math.Max(row.HardState.Term, entries.Count > 0 ? entries[^1].Term : 0), row.HardState.Vote, Math.Max(row.HardState.Commit, applied)),
                AppliedIndex = applied,
                AppliedTerm = row.AppliedTerm,
                State = row.State,
                Entries = entries,
                LostCount = row.LostCount,
            });
        }

        return recovery;
    }
}
