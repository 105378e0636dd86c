using System.Diagnostics;
using System.Net.Sockets;
using Bayou.Records;
using Bayou.Simulation.Engine;
using Bayou.Storage;
using Bayou.Storage.Postgres;
using Bayou.Workloads;
using Bayou.Workloads.Stages;
using Npgsql;

namespace Bayou.Worlds.Simulated.Databases;

/// <summary>
/// Takes the place of Npgsql for one run of a server: it waits and throws as that does. Only a lane can wait, so elsewhere a call to a silent database times
/// out at once.
/// </summary>
internal sealed class DatabaseClient(SimulatedDatabase database, LaneThreads threads) : IStoreDatabase, IStoreConnection
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StartPause = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _commitTime = database.Random.Seconds(0.0003, 0.01);

    public IStoreConnection Connection => this;

    public bool IsAttached { get; private set; }

    private DatabaseTables Tables => database.Tables;

    /// <summary>
    /// Opens the store with the server's own code, and hands it on. The program ends if the database is away at its start, and its supervisor tries again.
    /// </summary>
    public static void Open(
        SimulatedMachine machine, VirtualProcess process, TimeProvider time, Action<Exception> fail, Action<string> log, Action<ISiloStore> opened)
    {
        var (database, threads) = (machine.SimulatedDatabase, new LaneThreads(machine.Stage.Loop, process));
        var options = new PostgresStoreOptions
        {
            ConnectionString = database.Source,
            Server = machine.Name,
            CheckpointBytes = machine.Sizes.CheckpointBytes / 16,
            TailCacheBytes = machine.Sizes.TailCacheBytes / 8,
            CommittedBytes = machine.Sizes.TailCacheBytes,
        };
        database.Recovered = threads.Wake;
        threads.Start("start", () =>
        {
            while (database.Fault is not null)
            {
                BlockingLane.Running!.Wait(StartPause);
            }

            var store = new PostgresStore(new DatabaseClient(database, threads), threads, options, database.Tables.Claim(), Chance.NewGuid(), time, fail, log);
            process.Schedule(TimeSpan.Zero, () => opened(store));
        });
    }

    public (List<GroupRow> Groups, List<StoredEntry> Entries) ReadGroups() => Reach().ReadGroups();

    public List<(byte[] Data, ulong First)> ReadBatches(GroupId group, ulong from, ulong to, int limit)
    {
        var bytes = 0L;
        return
        [
            .. Reach().BatchesOf(group).Where(row => row.Key >= from && row.Key <= to).Take(limit)
                .TakeWhile(row => (bytes += row.Value.Data.Length) - row.Value.Data.Length < IStoreDatabase.ReadBytes)
                .Select(static row => (row.Value.Data.ToArray(), row.Value.First)),
        ];
    }

    public List<(ulong First, ulong Last, long StoredAt)> ListBatches(GroupId group, ulong from, ulong to, int limit)
    {
        var rows = Reach().BatchesOf(group);
        var end = rows.Keys.FirstOrDefault(last => last >= to, to);
        return [.. rows.Where(row => row.Key >= from && row.Key <= end).Take(limit).Select(static row => (row.Value.First, row.Key, row.Value.StoredAt))];
    }

    public void ReplaceBatch(GroupId group, ulong last, ReadOnlyMemory<byte> data) =>
        Update(Reach().BatchesOf(group), last, row => row with { Data = data.ToArray() });

    public void RemoveBatches(GroupId group, List<long> removed, List<(long Last, long First)> widened)
    {
        var rows = Reach().BatchesOf(group);
        widened.ForEach(gap => Update(rows, (ulong)gap.Last, row => row with { First = (ulong)gap.First }));
        removed.ForEach(last => rows.Remove((ulong)last));
    }

    public int Sweep(GroupId[] groups, int limit) => groups.Sum(group => Reach().Sweep(group, limit));

    public bool IsWhole()
    {
        Reach();
        return true;
    }

    public long Attach(Func<IEnumerable<(GroupId Group, ulong Sequence)>> newest)
    {
        var last = Reach().LastTransaction;
        IsAttached = true;
        return last;
    }

    public void Detach() => IsAttached = false;

    public void RenewSessions()
    {
        // There is no pool of sessions.
    }

    public void Settle() => Reach();

    public void Report(IEnumerable<(GroupId Group, ulong Sequence)> newest, long number) =>
        throw new UnreachableException("This database loses nothing that it has confirmed.");

    /// <summary>An outage or a kill comes before the commit, or between the commit and its answer.</summary>
    public void Commit(StoreBatch batch)
    {
        var isEarly = database.Fault is null && database.Random.Chance(0.5);
        database.Notice(batch);
        if (database.Fault is DatabaseFault.Full or DatabaseFault.Forbidden && batch.Messages.Count + batch.Entries.Count > 0)
        {
            throw new PostgresException(
                "no new rows", "ERROR", "ERROR", database.Fault == DatabaseFault.Full ? PostgresErrorCodes.DiskFull : PostgresErrorCodes.InsufficientPrivilege);
        }

        if (isEarly)
        {
            Tables.Commit(batch);
        }

        BlockingLane.Running!.Wait(database.Random.Exponential(_commitTime));
        Reach();
        if (!isEarly)
        {
            Tables.Commit(batch);
        }
    }

    public void Beat(long number) => Reach().LastTransaction = number;

    public void Release() => Reach();

    public void Dispose() => Detach();

    private static void Update(SortedList<ulong, BatchRow> rows, ulong last, Func<BatchRow, BatchRow> change)
    {
        if (rows.TryGetValue(last, out var row))
        {
            rows[last] = change(row);
        }
    }

    private DatabaseTables Reach()
    {
        if (database.Fault == DatabaseFault.Silent
            && (BlockingLane.Running is null || !threads.Wait(() => database.Fault != DatabaseFault.Silent, CommandTimeout)))
        {
            throw new NpgsqlException("Exception while reading from stream", new TimeoutException());
        }

        return database.Fault == DatabaseFault.Down ? throw new SocketException((int)SocketError.ConnectionRefused) : Tables;
    }
}
