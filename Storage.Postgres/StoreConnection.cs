using System.Data;
using Bayou.Records;
using Npgsql;
using NpgsqlTypes;

namespace Bayou.Storage.Postgres;

/// <summary>
/// The one connection that writes. The row of the owner fences it: every transaction ends with a change of that row which only the connection can make that
/// attached last, and so one whose answer was lost can be told to be committed or never to be.
/// </summary>
internal sealed class StoreConnection(NpgsqlDataSource database, long epoch, Guid claim) : IDisposable
{
    /// <summary>A database that went on from an earlier state may have given the epoch to another server since.</summary>
    private const string Take = "UPDATE Owner SET Backend = pg_backend_pid() WHERE Epoch = $1 AND Claim = $2 RETURNING Batch";

    /// <summary>Statement by which the next owner of the store knows that something was there.</summary>
    private const string Disown = "UPDATE Owner SET Backend = -1, History = '-' WHERE Epoch < $1";

    private const string NoteLoss = """
        UPDATE ReplicatedGroup SET LostCount = greatest(LostCount, $2 - greatest(LastSequence, (SELECT max(LastSequence) FROM MessageBatch WHERE GroupId = $1)))
        WHERE GroupId = $1
        """;

    private const string NoteHistory = "UPDATE Owner SET History = DatabaseHistory() WHERE Epoch = $1 AND Claim = $2 AND History <> DatabaseHistory()";

    private const string CopyMessages =
        "COPY MessageBatch (GroupId, LastSequence, FirstSequence, StoredAt, LogIndex, Term, Data) FROM STDIN (FORMAT BINARY)";

    private const string CopyEntries = "COPY Entry (GroupId, LogIndex, Term, Kind, Data) FROM STDIN (FORMAT BINARY)";

    /// <summary>So many are sooner inserted than copied, which takes more words with the database.</summary>
    private const int FewRows = 16;

    /// <summary>
    /// Where PostgreSQL says that it has committed and did not wait for its synchronous standby, because the wait was cancelled: as by the driver, whose time
    /// was up. It says so in a warning, and the commit counts as done.
    /// </summary>
    private const string GaveUpOnStandby = "SyncRepWaitForLSN";

    private NpgsqlConnection? _connection;
    private bool _isDoubtful;

    /// <summary>A connection may break by itself.</summary>
    public bool IsAttached => _connection is { State: ConnectionState.Open };

    /// <summary>
    /// Ends what an owner's last connection left: where its machine is gone, the database would not know for hours, and keep the rows locked that come next.
    /// Only a session that is one of ours, by a name to which PgBouncer may add a host.
    /// </summary>
    public const string EndSession = """
        SELECT pg_terminate_backend(pid) FROM Owner JOIN pg_stat_activity ON pid = Backend
        WHERE Epoch = $1 AND pid <> pg_backend_pid() AND usename = current_user AND application_name LIKE 'bayou%'
        """;

    /// <summary>
    /// The same for an earlier writing connection of this server. A pool may since have given its session to another connection of this server, so only the
    /// writer's unique application name tells them apart.
    /// </summary>
    private const string EndOwnSession = EndSession + " AND application_name LIKE 'bayou writer%'";

    private const string BeWriter = "SET application_name = 'bayou writer'";

    /// <summary>Connects. From here on no earlier connection of any server can commit, and what one has committed is known.</summary>
    /// <returns>The number of the last transaction that was committed.</returns>
    /// <exception cref="StoreInUseException">Another server has taken over.</exception>
    /// <exception cref="StoreRolledBackException">The database is in a state from before this server had the store.</exception>
    public long Attach()
    {
        Detach();
        var connection = database.OpenConnection();
        try
        {
            connection.Notice += (_, notice) => _isDoubtful |= notice.Notice.Routine == GaveUpOnStandby;
            Execute(connection, new Statement(EndOwnSession, epoch));
            Execute(connection, new Statement(BeWriter));
            using var take = new NpgsqlCommand(Take, connection) { Parameters = { new() { Value = epoch }, new() { Value = claim } } };
            if (take.ExecuteScalar() is not long committed)
            {
                throw Execute(connection, new Statement(Disown, epoch)) == 0 ? Lost() : new StoreRolledBackException(
                    "The database has gone back to a state from before this server had the store, as when a standby takes over that lacked the last commits. "
                        + "The server starts anew on what is there, and says what may be missing");
            }

            // What was committed before has gone the same way, and is as safe.
            RequireCertainty();
            _connection = connection;
            return committed;
        }
        finally
        {
            if (_connection is null)
            {
                connection.Dispose();
            }
        }
    }

    /// <summary>Lets go of a connection that has failed, or is not needed any more.</summary>
    public void Detach()
    {
        var connection = _connection;
        _connection = null;
        _isDoubtful = false;
        connection?.Dispose();
    }

    /// <summary>
    /// Has no session used again that there is by now: what an administrator changes for a database or a role, such as that it only reads, holds for those that
    /// begin later.
    /// </summary>
    public void RenewSessions() => database.Clear();

    /// <summary>Everything that was committed is there: should the database go on from another state later, that can be told.</summary>
    public void Settle() => Execute(_connection!, new Statement(NoteHistory, epoch, claim));

    /// <summary>Has the next start know what the database lost: all messages of some channels behind those that it has.</summary>
    /// <param name="newest">The newest message of each channel.</param>
    /// <param name="number">The last transaction that the database has.</param>
    public void Report(IEnumerable<(GroupId Group, ulong Sequence)> newest, long number) =>
        Run([.. newest.Select(static channel => new Statement(NoteLoss, (long)channel.Group.Value, (long)channel.Sequence)), Advance(number)]);

    /// <summary>Writes everything in one transaction, which is durable on return.</summary>
    public void Commit(StoreBatch batch)
    {
        if (batch.Messages.Count + batch.Entries.Count <= FewRows)
        {
            // Statements that are sent together are a transaction, and this way they are answered together.
            Run([.. batch.Messages.Select(ToInsert), .. batch.Entries.Select(ToInsert), .. batch.Statements, Advance(batch.Number)]);
            RequireCertainty();
            return;
        }

        using var transaction = _connection!.BeginTransaction();
        Copy(CopyMessages, batch.Messages, Write);
        Copy(CopyEntries, batch.Entries, Write);
        Run([.. batch.Statements, Advance(batch.Number)]);
        transaction.Commit();
        RequireCertainty();
    }

    /// <summary>Says that the owner is alive, which need not outlive the database.</summary>
    public void Beat(long number)
    {
        using var transaction = _connection!.BeginTransaction();
        Run([new Statement("SET LOCAL synchronous_commit = off"), Advance(number)]);
        transaction.Commit();
    }

    /// <summary>Says that the store is free. Where that does not arrive, others find out by themselves.</summary>
    public void Release()
    {
        using var command = new NpgsqlCommand("UPDATE Owner SET Backend = 0 WHERE Epoch = $1 AND Backend = pg_backend_pid()", _connection)
        {
            Parameters = { new() { Value = epoch } },
        };
        command.ExecuteNonQuery();
    }

    public void Dispose() => Detach();

    private static StoreInUseException Lost() => new("Another server has taken over the store in the database, so this one starts anew");

    private void RequireCertainty()
    {
        if (_isDoubtful)
        {
            _isDoubtful = false;
            throw new TimeoutException("Its synchronous standby does not answer");
        }
    }

    private Statement Advance(long number) => new("SELECT Advance($1, $2)", epoch, number);

    private static int Execute(NpgsqlConnection connection, Statement statement)
    {
        using var commands = new NpgsqlBatch(connection) { BatchCommands = { statement.ToCommand() } };
        return commands.ExecuteNonQuery();
    }

    private void Run(IEnumerable<Statement> statements)
    {
        using var commands = new NpgsqlBatch(_connection);
        foreach (var statement in statements)
        {
            commands.BatchCommands.Add(statement.ToCommand());
        }

        try
        {
            commands.ExecuteNonQuery();
        }
        catch (PostgresException exception) when (exception.SqlState == StoreSchema.TakenOver)
        {
            throw Lost();
        }
    }

    private void Copy<T>(string command, List<T> rows, Action<NpgsqlBinaryImporter, T> write)
    {
        if (rows.Count == 0)
        {
            return;
        }

        using var copy = _connection!.BeginBinaryImport(command);
        foreach (var row in rows)
        {
            copy.StartRow();
            write(copy, row);
        }

        copy.Complete();
    }

    private static Statement ToInsert(MessageRow row) => new(
        "INSERT INTO MessageBatch (GroupId, LastSequence, FirstSequence, StoredAt, LogIndex, Term, Data) VALUES ($1, $2, $3, $4, $5, $6, $7)",
        (long)row.Group.Value, (long)row.Batch.LastSequence, (long)row.Batch.BaseSequence, row.Batch.Timestamp, (long)row.LogIndex, (long)row.Term,
        row.Batch.Bytes);

    private static Statement ToInsert(StoredEntry row) => new(
        "INSERT INTO Entry (GroupId, LogIndex, Term, Kind, Data) VALUES ($1, $2, $3, $4, $5)",
        (long)row.Group.Value, (long)row.Entry.Index, (long)row.Entry.Term, (short)row.Entry.Kind, row.Entry.Data);

    private static void Write(NpgsqlBinaryImporter copy, MessageRow row)
    {
        copy.Write((long)row.Group.Value, NpgsqlDbType.Bigint);
        copy.Write((long)row.Batch.LastSequence, NpgsqlDbType.Bigint);
        copy.Write((long)row.Batch.BaseSequence, NpgsqlDbType.Bigint);
        copy.Write(row.Batch.Timestamp, NpgsqlDbType.Bigint);
        copy.Write((long)row.LogIndex, NpgsqlDbType.Bigint);
        copy.Write((long)row.Term, NpgsqlDbType.Bigint);
        copy.Write(row.Batch.Bytes, NpgsqlDbType.Bytea);
    }

    private static void Write(NpgsqlBinaryImporter copy, StoredEntry row)
    {
        copy.Write((long)row.Group.Value, NpgsqlDbType.Bigint);
        copy.Write((long)row.Entry.Index, NpgsqlDbType.Bigint);
        copy.Write((long)row.Entry.Term, NpgsqlDbType.Bigint);
        copy.Write((short)row.Entry.Kind, NpgsqlDbType.Smallint);
        copy.Write(row.Entry.Data, NpgsqlDbType.Bytea);
    }
}

/// <summary>An entry of a channel's log that holds messages: a row of its own, which is where they stay.</summary>
internal readonly record struct MessageRow(GroupId Group, ulong LogIndex, ulong Term, RecordBatch Batch);

/// <summary>An entry of a group's log that is needed until it is applied and a checkpoint says so.</summary>
internal readonly record struct StoredEntry(GroupId Group, JournalEntry Entry);
