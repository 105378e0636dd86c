using System.Collections.Concurrent;
using System.Net.Sockets;
using Bayou.Records;
using Bayou.Storage.Segments;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>
/// A store in PostgreSQL, for a server that has the only replica of every group. The data of the journal and the segments are rows here, written once. One
/// server at a time owns the store.
/// </summary>
public sealed class PostgresStore : ISiloStore
{
    /// <summary>One connection writes, one reads, and one removes obsolete rows.</summary>
    private const int FewestConnections = 3;

    private readonly IStoreDatabase _database;
    private readonly PostgresStoreOptions _options;
    private readonly Guid _claim;
    private readonly StoreWriter _writer;
    private readonly Sweeper _sweeper;
    private readonly MessageTable _messages;
    private readonly TailCache _tails;
    private readonly ConcurrentDictionary<GroupId, MessageRange> _recovered;
    private readonly ConcurrentDictionary<GroupId, Lazy<PostgresChannelLog>> _logs = [];
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<GroupId, ulong> _checkedIn = [];
    private (PostgresChannelLog Log, CompactionOrder Order, DeadRows Rows, ulong At)? _compaction;

    /// <summary>Batches of an import that may wait to be written.</summary>
    private readonly SemaphoreSlim _importing = new(256);

    private HashSet<GroupId> _dirty = [];
    private long _bytes;
    private bool _isBlank;
    private bool _isStarted;

    /// <summary>Recovers the content of a store that was just claimed. Blocks.</summary>
    internal PostgresStore(
        IStoreDatabase database, IStoreThreads threads, PostgresStoreOptions options, ClaimedStore claimed, Guid claim, TimeProvider time,
        Action<Exception> fail, Action<string> log)
    {
        _database = database;
        _options = options;
        _claim = claim;
        (Identity, Level, FormerClaim) = claimed;
        _tails = new TailCache(options.TailCacheBytes);
        var newest = new Dictionary<GroupId, ulong>();
        var committed = new CommittedBatches(newest, options.CommittedBytes);
        _writer = new StoreWriter(database.Connection, threads, committed, time, fail, log)
        {
            NewestMessages = () => _logs.Select(static log => (log.Key, log.Value.Value.LastSequence)),
            Completed = OnCompleted,
            Committed = elapsed => JournalSynced?.Invoke(elapsed),
        };
        _messages = new MessageTable(database, () => _writer.IsAway, time);
        _sweeper = new Sweeper(database, threads, log);
        Starts = [new SiloStart(Identity.Epoch, (ushort)Chance.Random.Next(ushort.MaxValue + 1))];

        // Recovery may take a while, and other servers must see the owner's heartbeats meanwhile.
        _writer.Start();
        PostgresRecovery recovery;
        try
        {
            recovery = PostgresRecovery.Read(database, newest);
        }
        catch
        {
            // Its heartbeats would keep the store from every server, this one included.
            _writer.Dispose();
            throw;
        }

        Groups = recovery.Recovered;
        _recovered = new(recovery.Messages);
        foreach (var row in recovery.Compacting)
        {
            _checkedIn[row.Group] = row.AppliedIndex;
            foreach (var order in row.Orders)
            {
                LogOf(row.Group).AddOrder(order);
            }
        }

        _sweeper.Note(recovery.All);
        _isBlank = Groups.Count == 0;
        if (_isBlank)
        {
            // The rows that an aborted import has left. No write may be queued before this is done, or it would remove those rows too.
            _writer.Write([new RowChange.RemoveRemains()]);
        }
    }

    /// <inheritdoc/>
    public SiloIdentity Identity { get; private set; }

    /// <inheritdoc/>
    public IReadOnlyList<SiloStart> Starts { get; }

    /// <inheritdoc/>
    public Guid BoundTo => _isBlank ? Guid.Empty : Identity.Cluster;

    /// <inheritdoc/>
    public int KnownLevel => _options.Level;

    /// <inheritdoc/>
    public int Level { get; private set; }

    /// <inheritdoc/>
    public IReadOnlyList<RecoveredGroup> Groups { get; private set; }

    /// <inheritdoc/>
    public bool IsNearlyFull => _writer.IsFull;

    /// <inheritdoc/>
    public JournalStatistics Statistics => _writer.Statistics;

    public SiloStore? Files => null;

    public bool IsShortOfSpace => IsNearlyFull;

    public bool MayLackGroups => false;

    /// <inheritdoc/>
    public bool IsRemote => true;

    /// <inheritdoc/>
    public bool IsAway => _writer.IsAway;

    /// <inheritdoc/>
    public bool MayBeTakenOver => _writer.IsOutOfTouch;

    /// <summary>The claim of the owner before this one, which may still run; null if that one has released the store.</summary>
    public Guid? FormerClaim { get; }

    /// <inheritdoc/>
    public event Action? CheckpointDue;

    /// <inheritdoc/>
    public event Action? CompactionDue;

    /// <inheritdoc/>
    public event Action<GroupId, bool>? Compacted;

    /// <inheritdoc/>
    public event Action<bool>? BatchCompleted;

    /// <inheritdoc/>
    public event Action<TimeSpan>? JournalSynced;

    /// <summary>Takes over the store, once no other server owns it, and recovers its content. Creates the tables if they are missing.</summary>
    /// <param name="options">The store's location and settings.</param>
    /// <param name="watch">Has watched the store's owner while this server waited for the store.</param>
    /// <param name="fail">Called at most once, when the store is lost to this server. It must stop the process.</param>
    /// <param name="log">Receives messages for the operator.</param>
    /// <param name="time">Measures silence and transactions.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="StoreInUseException">Another server owns the store.</exception>
    /// <exception cref="IOException">The database cannot be reached, or does not make commits durable.</exception>
    public static async Task<PostgresStore> OpenAsync(
        PostgresStoreOptions options, StoreWatch watch, Action<Exception> fail, Action<string> log, TimeProvider time, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        try
        {
            var claim = Chance.NewGuid();
            var claimed = await ClaimAsync(options, watch, claim, time, cancellation);

            // The rest blocks, so it must not run on a thread that handles socket events: that thread would wait for itself.
            var store = await Task.Run(() => Open(options, claimed, claim, time, fail, log), cancellation);
            watch.End();
            return store;
        }
        catch (Exception exception) when (watch.HasStandby && DatabaseAwayException.IsCauseOf(exception))
        {
            watch.Lose(exception);
            throw new StoreInUseException("The database went out of reach while the store was taken over", exception);
        }
        catch (Exception exception) when (exception is NpgsqlException or SocketException)
        {
            throw new IOException($"The store in the database cannot be opened: {exception.Message}", exception);
        }
    }

    /// <summary>
    /// Fails the store if the <see cref="FormerClaim"/> of another server is this one's. While the database answers here, that server has a copy of it.
    /// </summary>
    public void GiveWay(Guid claim)
    {
        if (claim == _claim && MayBeTakenOver)
        {
            _writer.Fail(StoreConnection.Lost());
        }
    }

    /// <summary>Marks the store as in service: checkpoints then do not wait out an outage. A store filled by an import is not started.</summary>
    public void Start() => _isStarted = true;

    /// <inheritdoc/>
    public void Append(JournalWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        lock (_gate)
        {
            _dirty.Add(write.Group);
            _writer.Add(new StoreTask(write, []));
        }
    }

    /// <inheritdoc/>
    public IChannelLog OpenLog(GroupId group) => LogOf(group);

    /// <inheritdoc/>
    public void Import(GroupId group, in RecordBatch batch, ulong logIndex)
    {
        OpenLog(group).Append(batch, logIndex);
        _importing.Wait();
        Append(new JournalWrite
        {
            Group = group,
            Entries = { new JournalEntry(logIndex, batch.Term, Kind: 0, batch.Bytes) },
            Completed = _ => _importing.Release(),
        });
    }

    /// <inheritdoc/>
    public void Import(GroupId group, ReadOnlySpan<RecordBatch> batches, ulong logIndex)
    {
        foreach (var batch in batches)
        {
            Import(group, batch.Copy(), logIndex++);
        }
    }

    /// <inheritdoc/>
    public ICheckpoint BeginCheckpoint()
    {
        lock (_gate)
        {
            var dirty = _dirty;
            _dirty = [];
            _bytes = 0;
            return new PostgresCheckpoint([.. dirty.Order()], RowOf, groups => Complete(dirty, groups));
        }
    }

    /// <summary>Removes rows of deleted messages, some at a time, once a checkpoint covers the compaction order.</summary>
    public CompactionStep Compact(long byteBudget)
    {
        if (IsAway)
        {
            // A table that is being restored has no rows yet, and the order would count as carried out.
            return new CompactionStep(0, IsDone: false);
        }

        try
        {
            if (_compaction is not { } current)
            {
                var waiting = _logs.Where(static log => log.Value.Value.HasOrders).ToList();
                _compaction = waiting
                    .Select(log => (log.Key, Log: log.Value.Value, Order: log.Value.Value.NextOrder(_checkedIn.GetValueOrDefault(log.Key))))
                    .Where(static log => log.Order is not null)
                    .Select(log => (log.Log, log.Order!, new DeadRows(_database, log.Key, log.Order!.Floor, log.Order.Dead), log.Order.First))
                    .Cast<(PostgresChannelLog, CompactionOrder, DeadRows, ulong)?>()
                    .FirstOrDefault();
                return new CompactionStep(_compaction is null ? 0 : 1, waiting.Count == 0);
            }

            var next = current.Rows.Remove(current.At, current.Order.Last);
            _compaction = next == 0 ? null : current with { At = next };
            if (next == 0)
            {
                current.Log.EndOrder();
                Compacted?.Invoke(current.Log.Group, current.Order.IsErasure);
            }

            return new CompactionStep(byteBudget, IsDone: false);
        }
        catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception))
        {
            return new CompactionStep(0, IsDone: false);
        }
    }

    /// <inheritdoc/>
    public void JoinCluster(Guid cluster, int level = 1)
    {
        _isBlank = false;
        Identity = Identity with { Cluster = cluster };
        _writer.Add(new StoreTask(Write: null, [new RowChange.JoinCluster(cluster)]));
    }

    /// <inheritdoc/>
    public void RequireLevel(int level)
    {
        _writer.Write([new RowChange.RequireLevel(level)]);
        Level = Math.Max(level, Level);
    }

    /// <inheritdoc/>
    public void ConfirmLosses() => _writer.Add(new StoreTask(Write: null, [new RowChange.ConfirmLosses()]));

    /// <inheritdoc/>
    public bool IsStalled(TimeSpan limit) => _writer.WritingFor > limit;

    /// <inheritdoc />
    public void ReleaseCache() => _tails.ShrinkTo(0);

    /// <inheritdoc />
    public void AgeCache() => _tails.Age();

    /// <inheritdoc/>
    public void ReleaseRecovered() => Groups = [];

    /// <inheritdoc/>
    public void Dispose()
    {
        _sweeper.Dispose();
        _writer.Dispose();
        _database.Dispose();
        _importing.Dispose();
    }

    private static async Task<ClaimedStore> ClaimAsync(
        PostgresStoreOptions options, StoreWatch watch, Guid claim, TimeProvider time, CancellationToken cancellation)
    {
        if (!await DatabaseSessions.AreKeptAsync(options.ConnectionString, cancellation: cancellation))
        {
            throw new IOException(
                "The connection to the database goes through a pool that lends sessions for a transaction. A store needs one that stays its own, by which the "
                    + "database knows its owner: connect to the database itself, or have the pool lend by session (pool_mode = session in PgBouncer).");
        }

        await using var database = Connect(options);
        await using (var connection = await database.LogInAsync(cancellation))
        {
            await StoreOwner.RequireDurabilityAsync(connection, cancellation);
            await using var whole = new NpgsqlCommand(StoreTables.AreWhole, connection);
            if (await whole.ExecuteScalarAsync(cancellation) is false)
            {
                throw StoreTables.Incomplete();
            }

            await DatabaseSchema.PrepareAsync(connection, SchemaOf(options), StoreSchema.Steps, cancellation: cancellation);
        }

        return await StoreOwner.ClaimAsync(database, watch, options.Server, claim, options.Level, time, cancellation);
    }

    private static PostgresStore Open(
        PostgresStoreOptions options, ClaimedStore claimed, Guid claim, TimeProvider time, Action<Exception> fail, Action<string> log)
    {
        var database = new StoreDatabase(Connect(options), (long)claimed.Identity.Epoch, claim);
        try
        {
            return new PostgresStore(database, new StoreThreads(time), options, claimed, claim, time, fail, log);
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }

    internal static NpgsqlDataSource Connect(PostgresStoreOptions options)
    {
        var settings = new NpgsqlConnectionStringBuilder(options.ConnectionString) { ApplicationName = "bayou" };
        if (settings.MaxAutoPrepare == 0)
        {
            settings.MaxAutoPrepare = 20;
        }

        if (!settings.ShouldSerialize("Command Timeout"))
        {
            settings.CommandTimeout = 10;
        }

        if (options.MaxConnections > 0)
        {
            settings.MaxPoolSize = Math.Max(options.MaxConnections, FewestConnections);
        }

        return DatabaseSessions.Open(settings, SchemaOf(options));
    }

    private static string SchemaOf(PostgresStoreOptions options) =>
        new NpgsqlConnectionStringBuilder(options.ConnectionString).SearchPath is { Length: > 0 } path ? path : StoreSchema.DefaultName;

    private PostgresChannelLog LogOf(GroupId group) =>
        _logs.GetOrAdd(
            group,
            static (key, store) => new Lazy<PostgresChannelLog>(
                () => new PostgresChannelLog(
                    key, store._recovered.GetValueOrDefault(key, MessageRange.Empty), store._messages, store._tails,
                    isUrgent => store.OnOrdered(key, isUrgent))),
            this).Value;

    private GroupRow RowOf(GroupCheckpoint group)
    {
        var log = _logs.GetValueOrDefault(group.Group)?.Value;
        var messages = log?.Messages ?? _recovered.GetValueOrDefault(group.Group, MessageRange.Empty);
        return new GroupRow(group.Group, group.HardState, group.AppliedIndex, group.AppliedTerm, group.State, messages) { Orders = log?.Orders ?? [] };
    }

    /// <summary>In an outage the checkpoint is written when the database is back. A stopping server must not wait for that.</summary>
    private void Complete(IEnumerable<GroupId> dirty, IReadOnlyList<GroupRow> groups) =>
        _writer.Write([.. groups.Select(static group => new RowChange.PutGroup(group))], outlastsOutage: !_isStarted, () => OnCheckedIn(dirty, groups));

    /// <summary>On the writer's thread: begins the work that has waited for a checkpoint.</summary>
    private void OnCheckedIn(IEnumerable<GroupId> dirty, IReadOnlyList<GroupRow> groups)
    {
        foreach (var group in groups)
        {
            _checkedIn[group.Group] = group.AppliedIndex;
        }

        foreach (var (group, log) in _logs.Where(static log => log.Value.Value.IsDeleted))
        {
            _recovered.TryRemove(group, out _);
            _checkedIn.TryRemove(group, out _);
            _logs.TryRemove(KeyValuePair.Create(group, log));
        }

        _sweeper.Note(dirty);
        _sweeper.Start();
    }

    /// <summary>Announces a compaction order. An urgent order also asks for a checkpoint, since it cannot run before one.</summary>
    private void OnOrdered(GroupId group, bool isUrgent)
    {
        lock (_gate)
        {
            _dirty.Add(group);
        }

        CompactionDue?.Invoke();
        if (isUrgent)
        {
            CheckpointDue?.Invoke();
        }
    }

    private void OnCompleted(long bytes, bool mayLinger)
    {
        bool isDue;
        lock (_gate)
        {
            isDue = _bytes < _options.CheckpointBytes && _bytes + bytes >= _options.CheckpointBytes;
            _bytes += bytes;
        }

        if (isDue)
        {
            CheckpointDue?.Invoke();
        }

        BatchCompleted?.Invoke(mayLinger);
    }
}

/// <summary>Settings of a store in PostgreSQL: its location, the server that uses it, and sizes.</summary>
public sealed record PostgresStoreOptions
{
    /// <summary>Settings of Npgsql. Where they have no search path, the tables are in the schema <c>bayou_store</c>.</summary>
    public required string ConnectionString { get; init; }

    /// <summary>Most connections at a time; 0 for the connection string's limit, or 100.</summary>
    public int MaxConnections { get; init; }

    /// <summary>Name that other servers see while this server owns the store, such as its host and process id.</summary>
    public required string Server { get; init; }

    /// <inheritdoc cref="StorageOptions.Level"/>
    public int Level { get; init; } = StorageOptions.NewestLevel;

    /// <summary>
    /// Whether other servers stand by to take over from this one. An owner that has lost its connection is then given time to reconnect. Default false.
    /// </summary>
    public bool HasStandby { get; init; }

    /// <summary>How much is written between two checkpoints, in bytes: what a server that takes over has to read. Default 16 MiB.</summary>
    public long CheckpointBytes { get; init; } = 16 << 20;

    /// <summary>
    /// Bytes of the newest writes that are kept in memory, to be written again should the database lose them. Default 64 MiB, mostly shared with
    /// <see cref="TailCacheBytes"/>.
    /// </summary>
    public long CommittedBytes { get; init; } = 64 << 20;

    /// <summary>Newest batches kept in memory for subscribers, in bytes, over all channels. Default 64 MiB.</summary>
    public long TailCacheBytes { get; init; } = 64 << 20;
}

/// <summary>A task for the writer: a group's write or the store's own changes, and a callback for its completion.</summary>
internal readonly record struct StoreTask(JournalWrite? Write, IReadOnlyList<RowChange> Changes, Action? Done = null)
{
    public void AddTo(StoreBatch batch)
    {
        if (Write is { } write)
        {
            batch.Add(write);
        }

        batch.Changes.AddRange(Changes);
    }

    public void Complete()
    {
        Write?.Completed?.Invoke(Write);
        Done?.Invoke();
    }
}
