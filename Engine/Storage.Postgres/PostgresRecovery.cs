using Bayou.Records;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>Reads what a new owner begins with: each group as of its last checkpoint, and the entries after that.</summary>
internal sealed class PostgresRecovery
{
    /// <summary>Query timeout in seconds. Long, because all rows are sorted before the first is returned.</summary>
    private const int LongestQuery = 600;

    private const string Groups = """
        SELECT GroupId, Term, Vote, CommitIndex, AppliedIndex, AppliedTerm, State, FirstSequence, LastSequence, LastLogIndex, IsDeleted, LostCount,
            KeptSequence
        FROM ReplicatedGroup ORDER BY GroupId
        """;

    private const string Entries = """
        SELECT GroupId, LogIndex, Entry.Term, Kind, Data
        FROM ReplicatedGroup JOIN Entry USING (GroupId)
        WHERE LogIndex > AppliedIndex AND NOT IsDeleted
        UNION ALL
        SELECT GroupId, LogIndex, MessageBatch.Term, 0, Data
        FROM ReplicatedGroup JOIN MessageBatch USING (GroupId)
        WHERE MessageBatch.LastSequence > ReplicatedGroup.LastSequence AND LogIndex > AppliedIndex AND NOT IsDeleted
        ORDER BY 1, 2
        """;

    private readonly Dictionary<GroupId, List<JournalEntry>> _entries = [];
    private readonly Dictionary<GroupId, ulong> _newest;

    private PostgresRecovery(Dictionary<GroupId, ulong> newest) => _newest = newest;

    public List<RecoveredGroup> Recovered { get; } = [];

    /// <summary>All groups that have a row, including deleted groups.</summary>
    public List<GroupId> All { get; } = [];

    /// <summary>The messages of each group at its last checkpoint.</summary>
    public Dictionary<GroupId, MessageRange> Messages { get; } = [];

    /// <summary>Reads all groups and entries, and notes the index of each group's newest entry in <paramref name="newest"/>.</summary>
    public static PostgresRecovery Read(NpgsqlDataSource database, Dictionary<GroupId, ulong> newest)
    {
        using var connection = database.OpenConnection();
        using var transaction = connection.BeginTransaction(System.Data.IsolationLevel.RepeatableRead);

        // Very few rows are needed from tables that may be large, so force index lookups per group, whatever the statistics say.
        using (
            var settings =
                new NpgsqlCommand("SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off; SET LOCAL enable_seqscan = off", connection, transaction))
        {
            settings.ExecuteNonQuery();
        }

        var recovery = new PostgresRecovery(newest);
        recovery.ReadEntries(connection, transaction);
        recovery.ReadGroups(connection, transaction);
        return recovery;
    }

    private void ReadEntries(NpgsqlConnection connection, NpgsqlTransaction transaction)
    {
        using var command = new NpgsqlCommand(Entries, connection, transaction) { CommandTimeout = LongestQuery };
        using var reader = command.ExecuteReader();
        while (reader.Read())
        {
            var group = new GroupId((ulong)reader.GetInt64(0));
            if (!_entries.TryGetValue(group, out var entries))
            {
                _entries.Add(group, entries = []);
            }

            entries.Add(new JournalEntry((ulong)reader.GetInt64(1), (ulong)reader.GetInt64(2), (byte)reader.GetInt16(3), reader.GetFieldValue<byte[]>(4)));
        }
    }

    private void ReadGroups(NpgsqlConnection connection, NpgsqlTransaction transaction)
    {
        using var command = new NpgsqlCommand(Groups, connection, transaction) { CommandTimeout = LongestQuery };
        using var reader = command.ExecuteReader();
        while (reader.Read())
        {
            ulong Number(int column) => (ulong)reader.GetInt64(column);
            var group = new GroupId(Number(0));
            All.Add(group);
            if (reader.GetBoolean(10))
            {
                continue;
            }

            var entries = _entries.GetValueOrDefault(group, []);
            var applied = Number(4);
            for (var i = 0; i < entries.Count; i++)
            {
                if (entries[i].Index != applied + (ulong)i + 1)
                {
                    throw new StorageCorruptException("Entry", (long)applied + i + 1, $"group {group} has no entry of this index in its log");
                }
            }

            _newest[group] = applied + (ulong)entries.Count;
            Messages[group] = new MessageRange(Number(7), Number(8), Number(9), Number(12) is > 0 and var kept ? kept : Number(7));
            Recovered.Add(new RecoveredGroup
            {
                Group = group,
                HardState = new StoredHardState(Math.Max(Number(1), entries.Count > 0 ? entries[^1].Term : 0), Number(2), Math.Max(Number(3), applied)),
                AppliedIndex = applied,
                AppliedTerm = Number(5),
                State = reader.GetFieldValue<byte[]>(6),
                Entries = entries,
                LostCount = Number(11),
            });
        }
    }
}
