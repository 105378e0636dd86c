using Bayou.Records;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>
/// The one writer of the store. Each round takes everything that waits, commits it as one transaction, and only then tells the owners: batches grow with
/// the load, and no timer is needed. While the database is away it tries again, and no write is acknowledged. If the database comes back without transactions
/// that it had confirmed, as after a failover to a standby, they are written again.
/// </summary>
internal sealed class StoreWriter : IDisposable
{
    /// <summary>A transaction takes no further write beyond this size.</summary>
    private const int MaxBatchBytes = 1 << 20;

    /// <summary>Up to this batch size, publishers are taken to be waiting for their answers, so the completion handler may take its time.</summary>
    private const int SmallBatchBytes = 16 * 1024;

    /// <summary>Interval of the heartbeats while the server has nothing to write.</summary>
    private static readonly TimeSpan BeatInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Longest wait for the writer at shutdown, so that an unresponsive database does not hold up the server.</summary>
    private static readonly TimeSpan LongestStop = TimeSpan.FromSeconds(5);

    private readonly IStoreConnection _connection;
    private readonly IStoreThreads _threads;
    private readonly TimeProvider _time;
    private readonly Action<string> _log;
    private readonly CommittedBatches _committed;
    private readonly DatabaseOutage _outage;
    private readonly Queue<StoreTask> _waiting = new();
    private readonly List<StoreTask> _taken = [];
    private readonly Func<bool> _hasWork;
    private readonly Lock _gate = new();
    private Action<Exception>? _fail;
    private StoreBatch _batch;
    private long _number;
    private long _writingSince;
    private long _answeredAt;
    private JournalStatistics _statistics;
    private volatile bool _isAway;
    private volatile bool _isFull;
    private TimeSpan _retryPause;
    private volatile bool _isStopping;
    private volatile bool _isRunning;

    public StoreWriter(
        IStoreConnection connection, IStoreThreads threads, CommittedBatches committed, TimeProvider time, Action<Exception> fail, Action<string> log)
    {
        (_connection, _threads) = (connection, threads);
        _committed = committed;
        _batch = committed.Begin();
        (_time, _fail, _log, _answeredAt) = (time, fail, log, time.GetTimestamp());
        _outage = new DatabaseOutage(
            reason => log($"PostgreSQL unreachable, publishes wait for it: {reason}"), () => log("PostgreSQL reachable again"));
        _hasWork = () => _isStopping || !IsIdle;
    }

    /// <summary>Called after each transaction with the bytes of its entries, and whether the handler may take its time.</summary>
    public required Action<long, bool> Completed { get; init; }

    /// <summary>Called with the time that each transaction took.</summary>
    public required Action<TimeSpan> Committed { get; init; }

    /// <summary>The newest message of each channel that was confirmed.</summary>
    public required Func<IEnumerable<(GroupId Group, ulong Sequence)>> NewestMessages { get; init; }

    /// <summary>The database does not answer. Any thread.</summary>
    public bool IsAway => _isAway;

    /// <summary>The database is away, or has been silent for so long that a standby may have taken over. Any thread.</summary>
    public bool IsOutOfTouch => _isAway || _time.GetElapsedTime(Volatile.Read(ref _answeredAt)) >= StoreWatch.Silence;

    /// <summary>The database has no room. Any thread.</summary>
    public bool IsFull => _isFull;

    /// <summary>How long the current transaction has taken so far; zero if there is none. Any thread.</summary>
    public TimeSpan WritingFor => Volatile.Read(ref _writingSince) is var since and not 0 ? _time.GetElapsedTime(since) : TimeSpan.Zero;

    public JournalStatistics Statistics
    {
        get
        {
            lock (_gate)
            {
                return _statistics;
            }
        }
    }

    private bool IsIdle
    {
        get
        {
            lock (_waiting)
            {
                return _waiting.Count == 0;
            }
        }
    }

    public void Start()
    {
        _isRunning = true;
        _threads.Start("store", Run);
    }

    /// <summary>Reports that the store is lost to this server, only the first time. Any thread.</summary>
    public void Fail(Exception reason) => Interlocked.Exchange(ref _fail, null)?.Invoke(reason);

    /// <summary>Queues a task, from any thread.</summary>
    public void Add(in StoreTask task)
    {
        bool isFirst;
        lock (_waiting)
        {
            _waiting.Enqueue(task);
            isFirst = _waiting.Count == 1;
        }

        if (isFirst)
        {
            _threads.Wake();
        }
    }

    /// <summary>
    /// Queues changes, and blocks until they are durable. If it does not wait out an outage, they are written after it. <paramref name="written"/> is called
    /// in either case.
    /// </summary>
    public void Write(IReadOnlyList<RowChange> changes, bool outlastsOutage = true, Action? written = null)
    {
        var isDone = false;
        Add(new StoreTask(Write: null, changes, () =>
        {
            written?.Invoke();
            Volatile.Write(ref isDone, true);
            _threads.Wake();
        }));
        _threads.Wait(() => Volatile.Read(ref isDone) || (_isAway && !outlastsOutage), Timeout.InfiniteTimeSpan);
    }

    /// <summary>Writes what is queued, says that the store is free, and ends.</summary>
    public void Dispose()
    {
        _isStopping = true;
        _threads.Wake();
        _threads.Wait(() => !_isRunning, LongestStop);
        _connection.Dispose();
    }

    private void Run()
    {
        try
        {
            // Send a heartbeat at once, so that standby servers see the new owner before they take it for gone.
            TryBeat();
            while (Take())
            {
                if (_taken.Count == 0)
                {
                    TryBeat();
                }
                else if (!TryWrite())
                {
                    return;
                }
            }

            Release();
        }
        catch (Exception exception)
        {
            Fail(exception);
        }
        finally
        {
            _isRunning = false;
            _threads.Wake();
        }
    }

    /// <summary>Takes the waiting tasks, up to the size of a batch, or none when a heartbeat is due; false once the writer is to stop.</summary>
    private bool Take()
    {
        _taken.Clear();
        _threads.Wait(_hasWork, _isAway ? _retryPause : BeatInterval);
        lock (_waiting)
        {
            while (_batch.Bytes < MaxBatchBytes && _waiting.TryDequeue(out var task))
            {
                _taken.Add(task);
                task.AddTo(_batch);
            }

            return _taken.Count > 0 || !_isStopping;
        }
    }

    /// <summary>False if the database is away and the server is stopping; the writes of the batch are then not acknowledged.</summary>
    private bool TryWrite()
    {
        var start = _time.GetTimestamp();
        Volatile.Write(ref _writingSince, start);
        if (!TryCommit())
        {
            return false;
        }

        Volatile.Write(ref _writingSince, 0);
        var elapsed = _time.GetElapsedTime(start);
        Count(elapsed);
        Committed(elapsed);
        foreach (var task in _taken)
        {
            task.Complete();
        }

        var (isIdle, bytes) = (IsIdle, _batch.Bytes);
        _committed.Add(_batch);
        _batch = _committed.Begin();
        Completed(bytes, isIdle || bytes <= SmallBatchBytes);
        return true;
    }

    /// <summary>Commits the batch, retrying as often as needed; false if the writer is told to stop while the database is away.</summary>
    private bool TryCommit()
    {
        _batch.Number = ++_number;
        while (!_isAway || !_isStopping)
        {
            try
            {
                // A connection that broke may or may not have committed the batch; Attach returns the number of the last committed one.
                if (_connection.IsAttached || Attach() != _number)
                {
                    _connection.Commit(_batch);
                }

                Return();
                return true;
            }
            catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception))
            {
                Leave(exception);
                _threads.Wait(() => _isStopping, _retryPause);
            }
            catch (PostgresException)
            {
                if (CanAttachAgain())
                {
                    throw;
                }
            }
        }

        return false;
    }

    /// <summary>Looks for the cause of a statement's error: false for tables that a restore has just dropped.</summary>
    /// <exception cref="StoreInUseException">The error came from another owner's rows.</exception>
    private bool CanAttachAgain()
    {
        try
        {
            _connection.Attach(NewestMessages);
            return true;
        }
        catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception))
        {
            Leave(exception);
            return false;
        }
    }

    /// <summary>Connects, and rewrites confirmed transactions that the database has lost. Returns the last transaction that it had before that.</summary>
    private long Attach()
    {
        var last = _connection.Attach(NewestMessages);
        if (!_committed.Covers(last))
        {
            _connection.Report(NewestMessages(), last);
            _connection.Settle();
            throw new StoreRolledBackException(
                "The database has lost what it had confirmed, as when a standby takes over that lacked the last commits, and more than this server still has. "
                    + "It starts anew on what is there, and says what is missing");
        }

        var lost = 0;
        foreach (var batch in _committed.After(last))
        {
            _connection.Commit(batch);
            lost++;
        }

        if (lost > 0)
        {
            _log($"The database had lost the last {lost} transactions that it had confirmed, as when a standby takes over that lacked them. This server still "
                + "had them, and has written them again: nothing is missing");
        }

        _connection.Settle();
        return last;
    }

    private void TryBeat()
    {
        try
        {
            if (!_connection.IsAttached)
            {
                Attach();
            }

            _connection.Beat(++_number);
            Return();
        }
        catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception))
        {
            // The next heartbeat or write tries again.
            Leave(exception);
        }
    }

    /// <summary>Marks the store as free, so that other servers need not wait. If that fails, they find out by themselves.</summary>
    private void Release()
    {
        try
        {
            if (_connection.IsAttached)
            {
                _connection.Release();
            }
        }
        catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception))
        {
            Leave(exception);
        }
    }

    private void Leave(Exception exception)
    {
        _connection.RenewSessions();
        _connection.Detach();
        _isFull = exception is PostgresException { SqlState: PostgresErrorCodes.DiskFull };
        _isAway = true;
        _retryPause = DatabaseAwayException.PauseAfter(exception);
        _outage.Note(exception);
        _threads.Wake();
    }

    private void Return()
    {
        Volatile.Write(ref _answeredAt, _time.GetTimestamp());
        if (_isAway)
        {
            // Other sessions may have begun while the database was restricted, such as to reading only.
            _connection.RenewSessions();
            (_isAway, _isFull) = (false, false);
            _outage.End();
        }
    }

    private void Count(TimeSpan elapsed)
    {
        lock (_gate)
        {
            _statistics = _statistics with
            {
                Batches = _statistics.Batches + 1,
                Syncs = _statistics.Syncs + 1,
                Writes = _statistics.Writes + _taken.Count,
                Bytes = _statistics.Bytes + _batch.Bytes,
                SyncTime = _statistics.SyncTime + elapsed,
                SlowestSync = elapsed > _statistics.SlowestSync ? elapsed : _statistics.SlowestSync,
            };
        }
    }
}
