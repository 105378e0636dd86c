using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Keeps the most recently committed batches, to write them again should the database lose them. Most of their messages are cached in memory for
/// subscribers anyway.
/// </summary>
/// <param name="newest">The index of the newest entry of each group.</param>
/// <param name="maxBytes">Limit on the bytes kept.</param>
internal sealed class CommittedBatches(Dictionary<GroupId, ulong> newest, long maxBytes)
{
    private readonly Dictionary<GroupId, (ulong Term, ulong Vote)> _votes = [];
    private readonly Queue<StoreBatch> _batches = new();
    private StoreBatch? _spare;
    private long _bytes;

    /// <summary>Number of the newest batch that is no longer kept.</summary>
    private long _forgotten;

    /// <summary>An empty batch.</summary>
    public StoreBatch Begin()
    {
        var batch = _spare ?? new StoreBatch(newest, _votes);
        _spare = null;
        return batch;
    }

    /// <summary>Keeps a committed batch, dropping the oldest ones beyond the limit.</summary>
    public void Add(StoreBatch batch)
    {
        _batches.Enqueue(batch);
        _bytes += batch.Footprint;
        while (_bytes > maxBytes)
        {
            _spare = _batches.Dequeue();
            _forgotten = _spare.Number;
            _bytes -= _spare.Footprint;
            _spare.Clear();
        }
    }

    /// <summary>Whether all batches after the given transaction are still kept.</summary>
    public bool Covers(long number) => number >= _forgotten;

    /// <summary>The batches committed after the given transaction, in commit order.</summary>
    public IEnumerable<StoreBatch> After(long number) => _batches.Where(batch => batch.Number > number);
}
