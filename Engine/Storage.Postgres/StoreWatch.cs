using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Watches whether the store has an owner. An owner whose connection is gone, or that has been silent for long, no longer counts; while the database is
/// unreachable this cannot be told. If the owner is alive all the same, the server that takes over fences it off.
/// </summary>
public sealed class StoreWatch : IDisposable
{
    /// <summary>Heartbeats are not synced, and a crash of the database can lose so many at the longest <c>wal_writer_delay</c>.</summary>
    private const int MaxLostBeats = 60;

    /// <summary>Silence after which an owner counts as gone. A live owner writes, or sends a heartbeat, six times in this period.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(3);

    /// <summary>Time for an owner to reconnect after it has lost its connection, as when the database restarts.</summary>
    private static readonly TimeSpan Absence = TimeSpan.FromMilliseconds(400);

    private const string Query = """
        SELECT Epoch, Batch, Server, Backend = 0, pid IS NOT NULL,
            coalesce(state, '') = 'active' AND wait_event_type IS DISTINCT FROM 'Client',
            History NOT IN ('', DatabaseHistory()), current_setting('transaction_read_only')::boolean, coalesce(Claim::text, ''), Owner.tableoid
        FROM Owner LEFT JOIN pg_stat_activity ON pid = Backend AND pid <> pg_backend_pid() AND application_name LIKE 'bayou%'
        """;

    private readonly NpgsqlDataSource _database;
    private readonly TimeProvider _time;
    private readonly DatabaseOutage _outage;
    private (long Epoch, long Batch)? _seen;

    /// <summary>The row that was seen last, which outlasts an outage. Only the claim tells owners apart: after a restore, an epoch is given again.</summary>
    private (long Epoch, long Batch, string Claim) _last;

    /// <summary>The id of the table that had this row, or 0. A restore creates new tables.</summary>
    private uint _table;

    /// <summary>The highest row from which the database went back. The owner writes what is missing again, one transaction after the other.</summary>
    private (long Epoch, long Batch, string Claim) _owed;

    private long _seenAt;
    private long? _absentSince;

    /// <summary>Watches the store that <paramref name="options"/> name, and tells <paramref name="log"/> why it could not be taken over.</summary>
    public StoreWatch(PostgresStoreOptions options, TimeProvider time, Action<string> log)
    {
        ArgumentNullException.ThrowIfNull(options);
        _database = PostgresStore.Connect(options);
        _time = time;
        _outage = new DatabaseOutage(
            reason => log($"PostgreSQL unreachable, this server cannot take the store over: {reason}"), () => log("PostgreSQL reachable again"));
        HasStandby = options.HasStandby;
    }

    /// <summary>Whether other servers wait for the owner to end.</summary>
    internal bool HasStandby { get; }

    /// <summary>Epoch of the owner that was seen last.</summary>
    internal long Epoch => _seen?.Epoch ?? 0;

    /// <summary>Whether a restore was seen, and no owner has made up for it since. Messages may be missing then.</summary>
    internal bool IsRestored { get; private set; }

    /// <summary>Name that the owning server gives itself; empty if the store never had an owner.</summary>
    public string Owner { get; private set; } = "";

    /// <summary>Checks once whether the store is free. Poll it: an owner's silence only shows over several calls.</summary>
    public async Task<bool> IsFreeAsync(CancellationToken cancellation = default)
    {
        try
        {
            await using var whole = _database.CreateCommand(StoreTables.AreWhole);
            if (await whole.ExecuteScalarAsync(cancellation) is false)
            {
                return AwaitRestore();
            }

            await using var command = _database.CreateCommand(Query);
            await using var reader = await command.ExecuteReaderAsync(cancellation);
            if (!await reader.ReadAsync(cancellation))
            {
                return Owner.Length == 0 || AwaitRestore();
            }

            if (reader.GetBoolean(7))
            {
                Lose(new IOException("it only reads, as a standby of another database does"));
                return false;
            }

            var isFree = Judge(reader);
            if (!isFree)
            {
                // For a free store, the outage ends only once the store has been opened.
                _outage.End();
            }

            return isFree;
        }
        catch (PostgresException exception) when (exception.SqlState is PostgresErrorCodes.UndefinedTable or PostgresErrorCodes.InvalidSchemaName
            or PostgresErrorCodes.UndefinedColumn or PostgresErrorCodes.UndefinedFunction)
        {
            // The tables are missing or of an earlier version: the server that opens the store creates or upgrades them, unless it has seen them before.
            return Owner.Length == 0 || AwaitRestore();
        }
        catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception))
        {
            Lose(exception);
            await Task.Delay(DatabaseAwayException.PauseAfter(exception), _time, cancellation);
            return false;
        }
    }

    /// <summary>Records a failure to use the database. Forgets the owner, and drops old sessions, since new ones may see a different state.</summary>
    internal void Lose(Exception reason)
    {
        (_seen, _absentSince) = (null, null);
        _database.Clear();
        _outage.Note(reason);
    }

    /// <summary>Ends any reported outage, once this server owns the store.</summary>
    internal void End() => _outage.End();

    /// <inheritdoc/>
    public void Dispose() => _database.Dispose();

    /// <summary>Notes that the store is being restored, and returns false, since it is not free then.</summary>
    private bool AwaitRestore()
    {
        IsRestored = true;
        Lose(StoreTables.Incomplete());
        return false;
    }

    private bool Judge(NpgsqlDataReader owner)
    {
        var now = _time.GetTimestamp();
        var seen = (owner.GetInt64(0), owner.GetInt64(1));
        Owner = owner.GetString(2);

        // A restore in one transaction shows no missing tables. The session of the dump may still be there, so only a write proves an owner after that.
        var (claim, table) = (owner.GetString(8), owner.GetFieldValue<uint>(9));
        var hasGoneBack = (_table != 0 && table != _table) || seen.CompareTo((_last.Epoch, _last.Batch - (_seen is null ? MaxLostBeats : 0))) < 0;
        _owed = hasGoneBack && ((_last.Epoch, _last.Claim) != (_owed.Epoch, _owed.Claim) || _last.Batch > _owed.Batch) ? _last : _owed;
        var isOwed = (seen.Item1, claim) == (_owed.Epoch, _owed.Claim) && seen.Item2 < _owed.Batch;
        var hasWritten = _seen is { } before && seen.CompareTo(before) > 0 && !isOwed;
        (_last, _table, IsRestored) = ((seen.Item1, seen.Item2, claim), table, hasGoneBack || (IsRestored && !(hasWritten && owner.GetBoolean(4))));
        if (_seen?.Epoch != seen.Item1)
        {
            _absentSince = null;
        }

        // While the database is running a statement of the owner, the owner's silence means nothing.
        var isBusy = owner.GetBoolean(5);
        if (_seen != seen || isBusy)
        {
            (_seen, _seenAt) = (seen, now);
        }

        _absentSince = owner.GetBoolean(4) ? null : _absentSince ?? now;

        // If the database may have lost commits, as after a failover or a restore, only the owner still has them, so it gets longer to reconnect.
        var absence = owner.GetBoolean(6) || IsRestored ? Silence : Absence;
        return !isBusy && ((owner.GetBoolean(3) && !IsRestored)
            || (_absentSince is { } since && _time.GetElapsedTime(since, now) >= (HasStandby ? absence : TimeSpan.Zero))
            || _time.GetElapsedTime(_seenAt, now) >= Silence);
    }
}
