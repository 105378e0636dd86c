namespace Bayou.Storage.Segments;

/// <summary>
/// Has the channels write the indexes of their sealed segments, in turn and one segment per call, so that the caller controls the load. A burst of publishes
/// keeps the processor for itself: while the store is busy, a channel is indexed only if it is far behind.
/// </summary>
/// <param name="services">The disk and the sizes.</param>
/// <param name="journalBytes">Bytes written to the journal since the start.</param>
internal sealed class Indexer(SegmentServices services, Func<long> journalBytes)
{
    /// <summary>Segments without an index that a channel of a busy store may have. A new leader reads the messages of so many in about a second.</summary>
    private const int BusyBacklog = 16;

    /// <summary>The store is calm after so many steps in a row with less than a quarter of a segment written between them.</summary>
    private const int CalmSteps = 5;

    private readonly Lock _gate = new();
    private readonly Queue<ChannelLog> _turns = [];
    private readonly HashSet<ChannelLog> _queued = [];
    private long _written;
    private int _calmSteps;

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

    /// <summary>Indexes one segment, if one is due. Without room on the disk, a channel waits until it seals its next segment.</summary>
    public CompactionStep Step()
    {
        var before = _written;
        _written = journalBytes();
        _calmSteps = _written - before < services.Options.SegmentBytes / 4 ? Math.Min(_calmSteps + 1, CalmSteps) : 0;
        for (var waiting = Count; waiting > 0; waiting--)
        {
            var log = Take();
            if (log.CountUnindexed() is > 0 and var backlog && services.HasSpareRoom)
            {
                Add(log);
                if (_calmSteps == CalmSteps || backlog > BusyBacklog)
                {
                    return new CompactionStep(log.IndexNext(), IsDone: false);
                }
            }
        }

        return new CompactionStep(0, IsDone: Count == 0);
    }

    private int Count
    {
        get
        {
            lock (_gate)
            {
                return _turns.Count;
            }
        }
    }

    private ChannelLog Take()
    {
        lock (_gate)
        {
            var log = _turns.Dequeue();
            _queued.Remove(log);
            return log;
        }
    }
}
