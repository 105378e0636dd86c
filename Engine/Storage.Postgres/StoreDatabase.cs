using System.Data;
using Bayou.Records;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>The tables of a store in PostgreSQL.</summary>
internal sealed class StoreDatabase(NpgsqlDataSource database, long epoch, Guid claim) : IStoreDatabase
{
    /// <summary>Timeout in seconds of the queries of a start. Long, because all rows are sorted before the first is returned.</summary>
    private const int LongestQuery = 600;

    private const string Groups = """
        SELECT GroupId, Term, Vote, CommitIndex, AppliedIndex, AppliedTerm, State, FirstSequence, LastSequence, LastLogIndex, IsDeleted, LostCount,
            CASE WHEN KeptSequence > 0 THEN KeptSequence ELSE FirstSequence END AS KeptSequence, Orders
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

    /// <summary>The database knows the length of a large value without reading it.</summary>
    private const string Batches = """
        SELECT Data, FirstSequence FROM (
            SELECT *, sum(octet_length(Data)) OVER (ORDER BY LastSequence ROWS UNBOUNDED PRECEDING) - octet_length(Data) AS EarlierBytes FROM (
                SELECT Data, FirstSequence, LastSequence FROM MessageBatch
                WHERE GroupId = $1 AND LastSequence BETWEEN $2 AND $3 ORDER BY LastSequence LIMIT $4) AS Next) AS Counted
        WHERE EarlierBytes < $5 ORDER BY LastSequence
        """;

    private const string Places = """
        SELECT FirstSequence, LastSequence, StoredAt FROM MessageBatch WHERE GroupId = $1 AND LastSequence BETWEEN $2 AND
            coalesce((SELECT min(LastSequence) FROM MessageBatch WHERE GroupId = $1 AND LastSequence >= $3), $3)
        ORDER BY LastSequence LIMIT $4
        """;

    private const string Widen = """
        UPDATE MessageBatch SET FirstSequence = Gap.First FROM unnest($2::bigint[], $3::bigint[]) AS Gap(Last, First)
        WHERE GroupId = $1 AND LastSequence = Gap.Last
        """;

    private const string SweepDeleted = """
        DELETE FROM ReplicatedGroup WHERE GroupId = $1 AND IsDeleted
            AND NOT EXISTS (SELECT FROM Entry WHERE GroupId = $1) AND NOT EXISTS (SELECT FROM MessageBatch WHERE GroupId = $1)
        """;

    public IStoreConnection Connection { get; } = new StoreConnection(database, epoch, claim);

    public (List<GroupRow> Groups, List<StoredEntry> Entries) ReadGroups()
    {
        using var connection = database.LogIn();
        using var transaction = connection.BeginTransaction(IsolationLevel.RepeatableRead);

        // Very few rows are needed from tables that may be large, so force index lookups per group, whatever the statistics say.
        using var settings = new NpgsqlCommand("SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off; SET LOCAL enable_seqscan = off", connection);
        settings.ExecuteNonQuery();
        using var groups = new NpgsqlCommand(Groups, connection) { CommandTimeout = LongestQuery };
        using var entries = new NpgsqlCommand(Entries, connection) { CommandTimeout = LongestQuery };
        return (ReadAll(groups, ToGroup), ReadAll(entries, ToEntry));
    }

    public List<(byte[] Data, ulong First)> ReadBatches(GroupId group, ulong from, ulong to, int limit) => Query(
        Batches, static row => (row.GetFieldValue<byte[]>(0), (ulong)row.GetInt64(1)),
        (long)group.Value, (long)from, (long)to, limit, IStoreDatabase.ReadBytes);

    public List<(ulong First, ulong Last, long StoredAt)> ListBatches(GroupId group, ulong from, ulong to, int limit) =>
        Query(Places, static row => ((ulong)row.GetInt64(0), (ulong)row.GetInt64(1), row.GetInt64(2)), (long)group.Value, (long)from, (long)to, limit);

    public void ReplaceBatch(GroupId group, ulong last, ReadOnlyMemory<byte> data) =>
        Execute([new("UPDATE MessageBatch SET Data = $3 WHERE GroupId = $1 AND LastSequence = $2", (long)group.Value, (long)last, data)]);

    public void RemoveBatches(GroupId group, List<long> removed, List<(long Last, long First)> widened) => Execute(
    [
        new(Widen, (long)group.Value, widened.ConvertAll(static row => row.Last), widened.ConvertAll(static row => row.First)),
        new("DELETE FROM MessageBatch WHERE GroupId = $1 AND LastSequence = ANY($2)", (long)group.Value, removed),
    ]);

    public int Sweep(GroupId[] groups, int limit)
    {
        // The limit is part of the text: a prepared plan that does not know it expects a tenth of the rows.
        var applied = $"""
            DELETE FROM Entry WHERE GroupId = $1 AND LogIndex IN (
                SELECT LogIndex FROM Entry WHERE GroupId = $1 AND LogIndex <=
                    (SELECT CASE WHEN IsDeleted THEN {long.MaxValue} ELSE AppliedIndex END FROM ReplicatedGroup WHERE GroupId = $1)
                ORDER BY LogIndex LIMIT {limit})
            """;
        var trimmed = $"""
            DELETE FROM MessageBatch WHERE GroupId = $1 AND LastSequence IN (
                SELECT LastSequence FROM MessageBatch WHERE GroupId = $1 AND LastSequence <
                    (SELECT CASE WHEN IsDeleted THEN {long.MaxValue} WHEN KeptSequence > 0 THEN KeptSequence ELSE FirstSequence END
                        FROM ReplicatedGroup WHERE GroupId = $1)
                ORDER BY LastSequence LIMIT {limit})
            """;
        return Execute(from text in (string[])[applied, trimmed, SweepDeleted] from one in groups select new Statement(text, (long)one.Value));
    }

    public bool IsWhole() => Query(StoreTables.AreWhole, static row => row.GetValue(0) is true) is [true];

    public void Dispose() => database.Dispose();

    private static GroupRow ToGroup(NpgsqlDataReader row)
    {
        var (hardState, messages) = (
            new StoredHardState(Number("Term"), Number("Vote"), Number("CommitIndex")),
            new MessageRange(Number("FirstSequence"), Number("LastSequence"), Number("LastLogIndex"), Number("KeptSequence")));
        return new(new GroupId(Number("GroupId")), hardState, Number("AppliedIndex"), Number("AppliedTerm"), row.GetFieldValue<byte[]>("State"), messages)
        {
            Orders = GroupRow.DecodeOrders(row.GetFieldValue<byte[]>("Orders")),
            IsDeleted = row.GetBoolean("IsDeleted"),
            LostCount = Number("LostCount"),
        };

        ulong Number(string column) => (ulong)row.GetInt64(column);
    }

    private static StoredEntry ToEntry(NpgsqlDataReader row) => new(
        new GroupId((ulong)row.GetInt64(0)),
        new JournalEntry((ulong)row.GetInt64(1), (ulong)row.GetInt64(2), (byte)row.GetInt16(3), row.GetFieldValue<byte[]>(4)));

    private static List<T> ReadAll<T>(NpgsqlCommand command, Func<NpgsqlDataReader, T> read)
    {
        using var reader = command.ExecuteReader();
        var rows = new List<T>();
        while (reader.Read())
        {
            rows.Add(read(reader));
        }

        return rows;
    }

    private static List<T> Query<T>(NpgsqlConnection connection, string text, Func<NpgsqlDataReader, T> read, ReadOnlySpan<long> parameters)
    {
        using var command = new NpgsqlCommand(text, connection);
        foreach (var parameter in parameters)
        {
            command.Parameters.Add(new NpgsqlParameter<long> { TypedValue = parameter });
        }

        return ReadAll(command, read);
    }

    private List<T> Query<T>(string text, Func<NpgsqlDataReader, T> read, params ReadOnlySpan<long> parameters)
    {
        using (var connection = database.LogIn())
        {
            try
            {
                return Query(connection, text, read, parameters);
            }
            catch (NpgsqlException exception) when (connection.FullState == ConnectionState.Broken && exception.InnerException is not TimeoutException)
            {
                // A database or a proxy may have closed the session while it was idle, and the others of the pool with it.
                database.Clear();
            }
            catch (PostgresException)
            {
                // If Npgsql was just preparing the query, it now takes it for one without rows, and throws on this session as soon as some come.
                database.Clear();
                throw;
            }
        }

        using var fresh = database.LogIn();
        return Query(fresh, text, read, parameters);
    }

    /// <summary>Statements that are sent together form one transaction.</summary>
    private int Execute(IEnumerable<Statement> statements)
    {
        using var connection = database.LogIn();
        using var batch = new NpgsqlBatch(connection);
        foreach (var statement in statements)
        {
            batch.BatchCommands.Add(statement.ToCommand());
        }

        return batch.ExecuteNonQuery();
    }
}
