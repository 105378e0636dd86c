using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>Reads the messages of channels. While the database is unreachable, reads fail at once instead of waiting for it.</summary>
internal sealed class MessageTable(IStoreDatabase database, Func<bool> isAway, TimeProvider time)
{
    private const int MaxRows = 256;

    /// <summary>A read that takes longer than this counts as hanging.</summary>
    private static readonly TimeSpan LongestRead = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    /// <summary>When the reads that are under way began, the oldest first.</summary>
    private readonly List<long> _begun = [];

    /// <summary>Reads batches, starting with the one that holds <paramref name="from"/>. No batch goes beyond <paramref name="to"/>.</summary>
    /// <param name="group">The channel.</param>
    /// <param name="from">The wanted sequence.</param>
    /// <param name="to">The channel's last sequence.</param>
    /// <param name="batches">Receives the batches.</param>
    /// <param name="averageBytes">Average size of a batch at the last call, which determines how many rows to request.</param>
    /// <returns>The first sequence that the first row covers, which may include deleted messages before its batch; 0 if no row was found.</returns>
    /// <exception cref="DatabaseAwayException">The database does not answer.</exception>
    public ulong Read(GroupId group, ulong from, ulong to, List<RecordBatch> batches, ref int averageBytes)
    {
        var limit = averageBytes == 0 ? 4 : Math.Clamp(IStoreDatabase.ReadBytes / averageBytes, 1, MaxRows);
        var (bytes, first) = (0L, 0UL);
        foreach (var (data, standsFrom) in Query(() => database.ReadBatches(group, from, to, limit)))
        {
            first = batches.Count == 0 ? standsFrom : first;
            var error = RecordBatch.TryRead(data, out var batch);
            if (error == RecordBatchError.None)
            {
                error = batch.Verify();
            }

            if (error != RecordBatchError.None)
            {
                throw new StorageCorruptException("MessageBatch", (long)from, $"a batch of group {group} is damaged: {error}");
            }

            batches.Add(batch);
            bytes += data.Length;
        }

        averageBytes = batches.Count == 0 ? 0 : (int)(bytes / batches.Count);
        return first;
    }

    /// <summary>The batch that holds a message; null if there is none.</summary>
    /// <exception cref="DatabaseAwayException">The database does not answer.</exception>
    public (ulong First, ulong Last, long StoredAt)? Locate(GroupId group, ulong sequence) =>
        Query(() => database.ListBatches(group, sequence, sequence, limit: 1)) is [var row] && row.First <= sequence ? row : null;

    /// <summary>False while a dump is being restored.</summary>
    /// <exception cref="DatabaseAwayException">The database does not answer.</exception>
    public bool IsWhole() => Query(database.IsWhole);

    private T Query<T>(Func<T> read)
    {
        if (isAway() || !TryBegin(out var begun))
        {
            throw new DatabaseAwayException(innerException: null);
        }

        try
        {
            return read();
        }
        catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception))
        {
            throw new DatabaseAwayException(exception);
        }
        finally
        {
            lock (_gate)
            {
                _begun.Remove(begun);
            }
        }
    }

    /// <summary>
    /// Notes a read; false while as many hang as the pool begins with threads. Further ones would block each thread that the pool adds, and no client would be
    /// served until they time out.
    /// </summary>
    private bool TryBegin(out long begun)
    {
        lock (_gate)
        {
            begun = time.GetTimestamp();
            if (_begun.Count >= Environment.ProcessorCount && time.GetElapsedTime(_begun[Environment.ProcessorCount - 1], begun) > LongestRead)
            {
                return false;
            }

            _begun.Add(begun);
            return true;
        }
    }
}
