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

    private readonly NpgsqlDataSource _database;
    private readonly TimeProvider _time;
    private readonly DatabaseOutage _outage;

    /// <summary>The row that was seen last, which outlasts an outage; null before the first.</summary>
    private OwnerRow? _last;

    /// <summary>Whether the database has answered ever since <see cref="_last"/> was read.</summary>
    private bool _isInTouch;

    /// <summary>The highest row from which the database went back. The owner writes what is missing again, one transaction after the other.</summary>
    private OwnerRow? _owed;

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
    internal long Epoch => _isInTouch ? _last!.Epoch : 0;

    /// <summary>Whether a restore was seen, and no owner has made up for it since. Messages may be missing then.</summary>
    internal bool IsRestored { get; private set; }

    /// <summary>Name that the owning server gives itself; empty if the store never had an owner.</summary>
    public string Owner => _last?.Server ?? "";

    /// <summary>The id of the store; empty until the database has answered.</summary>
    public Guid Silo => _last?.Silo ?? Guid.Empty;

    /// <summary>Checks once whether the store is free. Poll it: an owner's silence only shows over several calls.</summary>
    public async Task<bool> IsFreeAsync(CancellationToken cancellation = default)
    {
        try
        {
            await using var connection = await _database.LogInAsync(cancellation);
            await using var whole = new NpgsqlCommand(StoreTables.AreWhole, connection);
            if (await whole.ExecuteScalarAsync(cancellation) is false)
            {
                return AwaitRestore();
            }

            await using var command = new NpgsqlCommand(OwnerRow.Query, connection);
            await using var reader = await command.ExecuteReaderAsync(cancellation);
            if (!await reader.ReadAsync(cancellation))
            {
                return Owner.Length == 0 || AwaitRestore();
            }

            var row = OwnerRow.Read(reader);
            if (row.OnlyReads || !row.Syncs)
            {
                Lose(new IOException(row.OnlyReads ? "it only reads, as a standby of another database does" : StoreOwner.WithoutSync));
                return false;
            }

            var isFree = Judge(row);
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
        (_isInTouch, _absentSince) = (false, null);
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

    private bool Judge(OwnerRow row)
    {
        var (now, before) = (_time.GetTimestamp(), _isInTouch ? _last : null);
        NoteRestore(row);
        (_last, _isInTouch) = (row, true);

        // While the database is running a statement of the owner, the owner's silence means nothing.
        if (before is null || row.IsAfter(before) || before.IsAfter(row) || row.IsBusy)
        {
            _seenAt = now;
        }

        _absentSince = row.IsConnected ? null : before?.Epoch == row.Epoch ? _absentSince ?? now : now;

        // If the database may have lost commits, as after a failover or a restore, only the owner still has them, so it gets longer to reconnect.
        var absence = !HasStandby ? TimeSpan.Zero : row.HasOtherHistory || IsRestored ? Silence : Absence;
        return !row.IsBusy && ((row.IsReleased && !IsRestored)
            || (_absentSince is { } since && _time.GetElapsedTime(since, now) >= absence)
            || _time.GetElapsedTime(_seenAt, now) >= Silence);
    }

    /// <summary>Compares a row with the last one. A restore in one transaction shows no missing tables, only a new table or a row that has gone back.</summary>
    private void NoteRestore(OwnerRow row)
    {
        if (_last is not { } last)
        {
            return;
        }

        if (row.Table != last.Table || (last with { Batch = last.Batch - (_isInTouch ? 0 : MaxLostBeats) }).IsAfter(row))
        {
            IsRestored = true;
            _owed = _owed?.IsAheadOf(last) == true ? _owed : last;
        }
        else if (_isInTouch && row.IsConnected && row.IsAfter(last) && _owed?.IsAheadOf(row) != true)
        {
            // The session of the dump may still be there, so only a write proves an owner.
            IsRestored = false;
        }
    }
}
