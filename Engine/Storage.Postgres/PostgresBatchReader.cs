using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>A cursor over a channel. Recent batches come from memory, older ones from the database, some rows at a time.</summary>
internal sealed class PostgresBatchReader(PostgresChannelLog log, bool withTrimmed = false) : IBatchReader
{
    private readonly List<RecordBatch> _run = [];
    private int _at;
    private int _averageBytes;

    public ulong NextSequence { get; private set; } = 1;

    public void Seek(ulong sequence)
    {
        NextSequence = sequence;
        Forget();
    }

    public bool TryRead(out RecordBatch batch)
    {
        while (true)
        {
            while (_at < _run.Count)
            {
                batch = _run[_at++];
                if (batch.LastSequence >= NextSequence)
                {
                    NextSequence = batch.LastSequence + 1;
                    if (!batch.IsGap)
                    {
                        return true;
                    }
                }
            }

            Forget();
            if (!log.Read(NextSequence, withTrimmed, _run, ref _averageBytes))
            {
                batch = default;
                return false;
            }
        }
    }

    public void Dispose() => Forget();

    private void Forget()
    {
        _run.Clear();
        _at = 0;
    }
}
