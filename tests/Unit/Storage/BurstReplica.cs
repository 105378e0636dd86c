using Bayou.Records;
using Bayou.Storage;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

/// <summary>Owns one group as a replica does, and plans frames for its writes. Each entry is a batch of one message, whose sequence is its index.</summary>
internal sealed class BurstReplica : IDisposable
{
    private readonly StorageOptions _options;
    private IDisk _disk;
    private ulong _term = 1;
    private int _applied;

    /// <summary>The log as it is after the write under way, which a power cut may or may not have let through.</summary>
    private List<JournalEntry>? _attempted;
    private bool _isDisposed;

    public BurstReplica(IDisk disk, int level = 3, int burstBytes = 1)
    {
        (_disk, _options) = (disk, Small with { BurstBytes = burstBytes });
        Store = Open(disk, _options);
        Store.RequireLevel(level);
    }

    public SiloStore Store { get; private set; }

    public ChannelLog Log => Store.OpenLog(Orders);

    /// <summary>All durable entries, from index 1 on.</summary>
    public List<JournalEntry> Entries { get; private set; } = [];

    /// <summary>The highest index that was ever applied.</summary>
    public int Committed { get; private set; }

    public void Append(int count, int payloadBytes = 1000, bool compresses = false)
    {
        var write = Next(Entries.Count + 1, count, payloadBytes, compresses);
        if (Log.IsWorthPlanning(write))
        {
            Log.PlanFrames([.. Entries[_applied..], .. write.Entries], write);
        }

        Commit(write);
    }

    /// <summary>Writes the entries of a new leader, from an index on.</summary>
    public void Replace(int index, int count, bool compresses = false)
    {
        _term++;
        Commit(Next(index, count, payloadBytes: 1000, compresses));
    }

    public void Apply(int? through = null)
    {
        for (; _applied < (through ?? Entries.Count); _applied++)
        {
            Committed = Math.Max(Committed, _applied + 1);
            Log.Append(BatchIn(Entries[_applied]), Entries[_applied].Index, Entries[_applied].Data);
        }
    }

    /// <param name="meanwhile">Runs after the group was captured.</param>
    public void Checkpoint(Action? meanwhile = null)
    {
        var checkpoint = Store.BeginCheckpoint();
        if (checkpoint.DirtyGroups.Count > 0)
        {
            Store.Append(Write(Orders, [.. Entries[_applied..]]));
            checkpoint.Add(State(Orders, (ulong)_applied));
        }

        meanwhile?.Invoke();
        checkpoint.Complete();
    }

    /// <summary>Opens the store again, and checks that it has exactly the entries that were durable.</summary>
    public void Restart(CountingDisk? disk = null, Action<CountingDisk>? opened = null)
    {
        Store.Dispose();
        Store = Open(_disk = disk ?? _disk, _options);
        var group = Store.Groups.SingleOrDefault();
        _applied = (int)(group?.AppliedIndex ?? 0);
        var found = group?.Entries ?? [];
        if (_attempted is not null && found.Count > 0 && (found[^1].Index, found[^1].Term) == (_attempted[^1].Index, _attempted[^1].Term))
        {
            Entries = _attempted;
        }

        _attempted = null;
        AssertSame(Entries[_applied..], found);
        opened?.Invoke(disk!);
    }

    /// <summary>Applies the rest, and checks that the segments hold every entry.</summary>
    public void AssertWhole()
    {
        Apply();
        Store.ReleaseCache();
        Assert.Equal(Entries.Select(static entry => BatchIn(entry).Bytes.ToArray()), ReadAll(Log).Select(static batch => batch.Bytes.ToArray()));
        Assert.Equal(new ScrubStep(0, 0, true), Store.Verify(Orders) with { Bytes = 0 });
    }

    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            Store.Dispose();
        }
    }

    private static RecordBatch BatchIn(JournalEntry entry)
    {
        RecordBatch batch;
        Assert.True(CompressedBatch.TryRead(entry.Data, out var compressed)
            ? compressed.TryExpand(isKept: false, out batch)
            : RecordBatch.TryRead(entry.Data, out batch) == RecordBatchError.None);
        return batch;
    }

    private JournalWrite Next(int first, int count, int payloadBytes, bool compresses)
    {
        var write = Write(Orders);
        for (var index = (ulong)first; write.Entries.Count < count; index++)
        {
            var bytes = Batch(index, payloadBytes: payloadBytes, randomBytes: compresses ? 50 : null).Bytes.ToArray();
            RecordBatchStamp.Apply(bytes, index, timestamp: (long)index, _term, accountedBytes: 0);
            var data = compresses && CompressedBatch.TryCompress(bytes, out var compressed) ? compressed.Bytes : bytes;
            write.Entries.Add(new JournalEntry(index, _term, Kind: 0, data));
        }

        return write;
    }

    private void Commit(JournalWrite write)
    {
        _attempted = [.. Entries[..((int)write.Entries[0].Index - 1)], .. write.Entries];
        Store.Commit(write);
        (Entries, _attempted) = (_attempted, null);
    }
}
