namespace Bayou.Storage.Segments;

/// <summary>Has the channels write the indexes of their sealed segments, in turn and one segment per call, so that the caller controls the load.</summary>
internal sealed class Indexer(SegmentServices services)
{
    private readonly Lock _gate = new();
    private readonly Queue<ChannelLog> _turns = [];
    private readonly HashSet<ChannelLog> _queued = [];

    /// <summary>Queues a channel that may lack an index. Any thread.</summary>
    public void Add(ChannelLog log)
    {
        lock (_gate)
        {
            if (_queued.Add(log))
            {
                _turns.Enqueue(log);
            }
        }
    }

    /// <summary>Indexes one segment, and returns its bytes; 0 if no index is wanted. Without room on the disk, a channel waits for its next segment.</summary>
    public long Step()
    {
        while (Take() is { } log)
        {
            if (services.HasSpareRoom && log.IndexNext() is > 0 and var bytes)
            {
                Add(log);
                return bytes;
            }
        }

        return 0;
    }

    private ChannelLog? Take()
    {
        lock (_gate)
        {
            return _turns.TryDequeue(out var log) && _queued.Remove(log) ? log : null;
        }
    }
}
