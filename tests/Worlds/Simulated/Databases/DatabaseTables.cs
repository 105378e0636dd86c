using System.Diagnostics;
using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Postgres;
using Npgsql;

namespace Bayou.Worlds.Simulated.Databases;

/// <summary>The tables of a store, with what the statements of <see cref="StoreDatabase"/> and <see cref="RowChange"/> do to them.</summary>
internal sealed class DatabaseTables(Guid silo)
{
    private readonly SortedDictionary<GroupId, GroupRow> _groups = [];
    private readonly Dictionary<GroupId, SortedList<ulong, JournalEntry>> _entries = [];
    private readonly Dictionary<GroupId, SortedList<ulong, BatchRow>> _batches = [];
    private ClaimedStore _owner = new(new SiloIdentity(silo, Guid.Empty, 0), Level: 1, FormerClaim: null);

    /// <summary>The number of the owner's last transaction.</summary>
    public long LastTransaction { get; set; }

    public IEnumerable<BatchRow> Batches => _batches.Values.SelectMany(static rows => rows.Values);

    public ClaimedStore Claim()
    {
        LastTransaction = 0;
        return _owner = _owner with { Identity = _owner.Identity with { Epoch = _owner.Identity.Epoch + 1 } };
    }

    public void Commit(StoreBatch batch)
    {
        foreach (var (group, index, term, messages) in batch.Messages)
        {
            Insert(BatchesOf(group), messages.LastSequence, new BatchRow(messages.BaseSequence, messages.Timestamp, index, term, messages.Bytes.ToArray()));
        }

        foreach (var (group, entry) in batch.Entries)
        {
            Insert(EntriesOf(group), entry.Index, entry with { Data = entry.Data.ToArray() });
        }

        batch.Changes.ForEach(Apply);
        LastTransaction = batch.Number;
    }

    /// <summary>The rows of a group by their last sequences.</summary>
    public SortedList<ulong, BatchRow> BatchesOf(GroupId group) => _batches.TryGetValue(group, out var rows) ? rows : _batches[group] = [];

    public (List<GroupRow> Groups, List<StoredEntry> Entries) ReadGroups() => (
        [.. _groups.Values],
        [
            .. from row in _groups.Values
               where !row.IsDeleted
               from entry in BatchesOf(row.Group).Where(batch => batch.Key > row.Messages.Last)
                   .Select(static batch => new JournalEntry(batch.Value.LogIndex, batch.Value.Term, Kind: 0, batch.Value.Data))
                   .Concat(EntriesOf(row.Group).Values).OrderBy(static entry => entry.Index)
               where entry.Index > row.AppliedIndex
               select new StoredEntry(row.Group, entry with { Data = entry.Data.ToArray() }),
        ]);

    public int Sweep(GroupId group, int limit)
    {
        if (!_groups.TryGetValue(group, out var row))
        {
            return 0;
        }

        var (entries, batches) = (EntriesOf(group), BatchesOf(group));
        var count = entries.Keys.TakeWhile(index => row.IsDeleted || index <= row.AppliedIndex).Take(limit).ToList().Count(entries.Remove)
            + batches.Keys.TakeWhile(last => row.IsDeleted || last < row.Messages.Kept).Take(limit).ToList().Count(batches.Remove);
        return row.IsDeleted && entries.Count + batches.Count == 0 && _groups.Remove(group) ? count + 1 : count;
    }

    private static void Insert<T>(SortedList<ulong, T> rows, ulong key, T row)
    {
        if (!rows.TryAdd(key, row))
        {
            throw new PostgresException("duplicate key value violates unique constraint", "ERROR", "ERROR", PostgresErrorCodes.UniqueViolation);
        }
    }

    private SortedList<ulong, JournalEntry> EntriesOf(GroupId group) => _entries.TryGetValue(group, out var rows) ? rows : _entries[group] = [];

    private void Apply(RowChange change)
    {
        switch (change)
        {
            case RowChange.PutGroup(var row):
                Put(row with { State = row.State.ToArray() });
                break;
            case RowChange.PutVote(var group, var state):
                Update(group, row => row with { HardState = state });
                break;
            case RowChange.DeleteGroup(var group):
                Update(group, static row => row with { IsDeleted = true });
                break;
            case RowChange.JoinCluster(var cluster):
                _owner = _owner with { Identity = _owner.Identity with { Cluster = cluster } };
                break;
            case RowChange.RequireLevel(var level):
                _owner = _owner with { Level = Math.Max(level, _owner.Level) };
                break;
            case RowChange.RemoveRemains:
                _entries.Clear();
                _batches.Clear();
                break;
            case RowChange.ConfirmLosses:
                // This database loses nothing that it has confirmed, so no group has a count.
                break;
            default:
                throw new UnreachableException($"The simulated database does not know {change}.");
        }
    }

    private void Put(GroupRow row)
    {
        if (!_groups.TryAdd(row.Group, row))
        {
            Update(row.Group, old => old.IsDeleted ? old : row with
            {
                HardState = (old.HardState.Term > row.HardState.Term ? old : row).HardState with
                {
                    Commit = Math.Max(old.HardState.Commit, row.HardState.Commit),
                },
            });
        }
    }

    private void Update(GroupId group, Func<GroupRow, GroupRow> change)
    {
        if (_groups.TryGetValue(group, out var row))
        {
            _groups[group] = change(row);
        }
    }
}

/// <summary>A row of the table of messages, without its key.</summary>
internal sealed record BatchRow(ulong First, long StoredAt, ulong LogIndex, ulong Term, byte[] Data);
