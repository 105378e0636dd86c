using System.Data;
using Bayou.Records;
using Npgsql;
using NpgsqlTypes;

namespace Bayou.Storage.Postgres;

/// <summary>
/// The only connection that writes, fenced by the owner's row. Every transaction ends with an update of that row, which only the most recently attached
/// connection can make. After a lost answer, attaching again therefore shows that the transaction either was committed or never will be.
/// </summary>
internal sealed class StoreConnection(NpgsqlDataSource database, long epoch, Guid claim) : IStoreConnection
{
    /// <summary>Checks the claim as well as the epoch: a database that went back to an earlier state may have given the same epoch to another server.</summary>
    private const string Take = "UPDATE Owner SET Backend = pg_backend_pid() WHERE Epoch = $1 AND Claim = $2 RETURNING Batch";

    /// <summary>Marks a database that went back to an earlier epoch, so that the next owner suspects lost messages.</summary>
    private const string Disown = "UPDATE Owner SET Backend = -1, History = '-' WHERE Epoch < $1";

    private const string NoteLoss = """
        UPDATE ReplicatedGroup SET LostCount = greatest(LostCount, $2 - greatest(LastSequence, (SELECT max(LastSequence) FROM MessageBatch WHERE GroupId = $1)))
        WHERE GroupId = $1
        """;

    /// <summary>The metadata have no messages. Their count tells the next start that there was a loss, even if no channel lacks a message.</summary>
    private const string NoteAnyLoss = "UPDATE ReplicatedGroup SET LostCount = 1 WHERE GroupId = $1";

    private const string NoteHistory = "UPDATE Owner SET History = DatabaseHistory() WHERE Epoch = $1 AND Claim = $2 AND History <> DatabaseHistory()";

    private const string CopyMessages =
        "COPY MessageBatch (GroupId, LastSequence, FirstSequence, StoredAt, LogIndex, Term, Data) FROM STDIN (FORMAT BINARY)";

    private const string CopyEntries = "COPY Entry (GroupId, LogIndex, Term, Kind, Data) FROM STDIN (FORMAT BINARY)";

    /// <summary>Up to this many rows, INSERT is faster than COPY, which needs more round trips.</summary>
    private const int FewRows = 16;

    /// <summary>
    /// The PostgreSQL routine that warns when a commit's wait for the synchronous standby was cancelled, as by the driver's timeout. The database gives
    /// only this warning, and reports the commit as done.
    /// </summary>
    private const string GaveUpOnStandby = "SyncRepWaitForLSN";

    private NpgsqlConnection? _connection;
    private bool _isDoubtful;

    /// <summary>The number of the last transaction, which the next one must find in the owner's row. Read from there again after any failure.</summary>
    private long _last;

    /// <summary>Whether the connection is open; it may break at any time.</summary>
    public bool IsAttached => _connection is { State: ConnectionState.Open };

    /// <summary>
    /// Terminates the session of an owner's last connection. If the owner's machine is gone, the database would not notice for hours, and would keep the
    /// rows locked that are written next. Only Bayou's sessions match, by an application name to which PgBouncer may add a host.
    /// </summary>
    public const string EndSession = """
        SELECT pg_terminate_backend(pid) FROM Owner JOIN pg_stat_activity ON pid = Backend
        WHERE Epoch = $1 AND pid <> pg_backend_pid() AND usename = current_user AND application_name LIKE 'bayou%'
        """;

    /// <summary>
    /// Terminates an earlier writing session of this server. A pool may since have given that session to another connection of this server, so only the
    /// writer's unique application name tells them apart.
    /// </summary>
    private const string EndOwnSession = EndSession + " AND application_name LIKE 'bayou writer%'";

    /// <summary>Makes one transaction wait for the disk, whatever an administrator has set since the session began.</summary>
    /// <remarks>A session cannot turn on <c>fsync</c>. SQL has no statement that raises an error, so a division by zero ends the transaction then.</remarks>
    private const string BeDurable = """
        SELECT set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true), 1 / current_setting('fsync')::boolean::int
        """;

    /// <summary>Makes all transactions of a session wait for the disk. The first one makes this server's earlier claim durable too.</summary>
    private const string BeginDurably = "SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'";

    private const string BeWriter = "SET application_name = 'bayou writer'";

    /// <summary>Connects. From then on no earlier connection of any server can commit, so the last committed transaction is known.</summary>
    /// <param name="newest">Lists the newest message of each channel, for a database that has gone back.</param>
    /// <returns>The number of the last transaction that was committed.</returns>
    /// <exception cref="StoreInUseException">Another server has taken over.</exception>
    /// <exception cref="StoreRolledBackException">The database has gone back to a state from before this server owned the store.</exception>
    public long Attach(Func<IEnumerable<(GroupId Group, ulong Sequence)>> newest)
    {
        Detach();
        var connection = database.LogIn();
        try
        {
            connection.Notice += (_, notice) => _isDoubtful |= notice.Notice.Routine == GaveUpOnStandby;
            RequireTrue(connection, StoreTables.AreWhole);
            Execute(connection, new Statement(EndOwnSession, epoch));
            Execute(connection, new Statement(BeWriter));
            Execute(connection, new Statement(BeginDurably));
            using var take = new NpgsqlCommand(Take, connection) { Parameters = { new() { Value = epoch }, new() { Value = claim } } };
            if (take.ExecuteScalar() is not long committed)
            {
                RequireTrue(connection, "SELECT count(*) > 0 FROM Owner");
                throw !TryDisown(connection, newest()) ? Lost() : new StoreRolledBackException(
                    "The database has gone back to a state from before this server had the store, as when a standby takes over that lacked the last commits. "
                        + "The server starts anew on what is there, and says what may be missing");
            }

            // If this update has reached the synchronous standby, so have all earlier commits.
            RequireCertainty();
            (_connection, _last) = (connection, committed);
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
    /// Retires all existing sessions. An administrator's change to a database or a role, such as making it read-only, applies only to new sessions.
    /// </summary>
    public void RenewSessions() => database.Clear();

    /// <summary>Records the database's history once it holds all commits, so that a later switch to another state can be detected.</summary>
    public void Settle() => Execute(_connection!, new Statement(NoteHistory, epoch, claim));

    /// <summary>Records for the next start how many messages the database has lost at the end of each channel.</summary>
    /// <param name="newest">The newest message of each channel.</param>
    /// <param name="number">The last transaction that the database has.</param>
    public void Report(IEnumerable<(GroupId Group, ulong Sequence)> newest, long number) =>
        Run([.. newest.Select(ToLoss), new Statement(NoteAnyLoss, (long)GroupId.Metadata.Value), Advance(number)]);

    /// <summary>Writes everything in one transaction, which is durable on return.</summary>
    public void Commit(StoreBatch batch)
    {
        var changes = batch.Changes.Select(static change => change.ToStatement()).Append(new Statement(BeDurable));
        if (batch.Messages.Count + batch.Entries.Count <= FewRows)
        {
            // Statements sent together form one transaction, and need only one round trip.
            Run([.. batch.Messages.Select(ToInsert), .. batch.Entries.Select(ToInsert), .. changes, Advance(batch.Number)]);
            RequireCertainty();
            return;
        }

        using var transaction = _connection!.BeginTransaction();
        Copy(CopyMessages, batch.Messages, Write);
        Copy(CopyEntries, batch.Entries, Write);
        Run([.. changes, Advance(batch.Number)]);
        transaction.Commit();
        RequireCertainty();
    }

    /// <summary>Writes a heartbeat to show that the owner is alive. It need not survive a crash of the database.</summary>
    public void Beat(long number)
    {
        using var transaction = _connection!.BeginTransaction();
        Run([new Statement("SET LOCAL synchronous_commit = off"), Advance(number)]);
        transaction.Commit();
    }

    /// <summary>Marks the store as free. If that fails, other servers find out by themselves.</summary>
    public void Release()
    {
        using var command = new NpgsqlCommand("UPDATE Owner SET Backend = 0 WHERE Epoch = $1 AND Backend = pg_backend_pid()", _connection)
        {
            Parameters = { new() { Value = epoch } },
        };
        command.ExecuteNonQuery();
    }

    public void Dispose() => Detach();

    public static StoreInUseException Lost() => new("Another server has taken over the store in the database, so this one starts anew");

    private static void RequireTrue(NpgsqlConnection connection, string query)
    {
        using var command = new NpgsqlCommand(query, connection);
        if (command.ExecuteScalar() is not true)
        {
            throw StoreTables.Incomplete();
        }
    }

    /// <summary>Marks a database of an earlier epoch, with the messages that it lacks; false if it has this epoch or a later one.</summary>
    private bool TryDisown(NpgsqlConnection connection, IEnumerable<(GroupId Group, ulong Sequence)> newest)
    {
        // One transaction: the next owner must not begin with its estimate alone, which an old dump exceeds.
        using var transaction = connection.BeginTransaction();
        if (Execute(connection, new Statement(Disown, epoch)) == 0)
        {
            return false;
        }

        foreach (var channel in newest)
        {
            Execute(connection, ToLoss(channel));
        }

        transaction.Commit();
        return true;
    }

    private void RequireCertainty()
    {
        if (_isDoubtful)
        {
            _isDoubtful = false;
            throw new TimeoutException("Its synchronous standby does not answer");
        }
    }

    /// <summary>Also fails if the row has gone back: a dump can be restored without an end of this connection.</summary>
    private Statement Advance(long number)
    {
        var statement = new Statement("SELECT Advance((SELECT Epoch FROM Owner WHERE Epoch = $1 AND Batch = $3), $2)", epoch, number, _last);
        _last = number;
        return statement;
    }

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
            // Reported like a broken connection, since attaching again tells a takeover from a restore.
            throw new NpgsqlException("The store was restored or taken over", exception);
        }
        catch (PostgresException exception) when (exception.SqlState == PostgresErrorCodes.DivisionByZero)
        {
            throw new NpgsqlException(StoreOwner.WithoutSync, exception);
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

    private static Statement ToLoss((GroupId Group, ulong Sequence) newest) => new(NoteLoss, (long)newest.Group.Value, (long)newest.Sequence);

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

/// <summary>A channel's log entry that holds messages. It gets its own row, in which the messages stay.</summary>
internal readonly record struct MessageRow(GroupId Group, ulong LogIndex, ulong Term, RecordBatch Batch);

/// <summary>A group's log entry that is needed only until a checkpoint records it as applied.</summary>
internal readonly record struct StoredEntry(GroupId Group, JournalEntry Entry);
