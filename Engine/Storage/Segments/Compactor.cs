using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>
/// Carries out the <see cref="CompactionOrder"/>s of all channels, one at a time and a piece per call, so that the caller controls the load on the disk.
/// Files that a checkpoint names are not touched: the new segment has its own name, and is durable before the channel switches to it.
/// </summary>
/// <param name="services">The disk and the sizes.</param>
/// <param name="open">The log of a group.</param>
internal sealed class Compactor(SegmentServices services, Func<GroupId, ChannelLog> open)
{
    private readonly Lock _gate = new();
    private readonly Queue<GroupId> _groups = [];
    private ChannelLog? _log;
    private Compaction? _current;

    /// <summary>Queues a channel that has a compaction order. Any thread.</summary>
    public void Add(GroupId group)
    {
        lock (_gate)
        {
            if (!_groups.Contains(group))
            {
                _groups.Enqueue(group);
            }
        }
    }

    /// <summary>Reads and writes about the given number of bytes; one call at a time.</summary>
    public CompactionStep Step(long byteBudget)
    {
        if (!services.HasSpareRoom)
        {
            return new CompactionStep(0, IsDone: false);
        }

        var bytes = 0L;
        while (bytes < byteBudget)
        {
            if (_current is null && !TryBegin())
            {
                lock (_gate)
                {
                    return new CompactionStep(bytes, _groups.Count == 0);
                }
            }

            bytes += Advance(byteBudget - bytes);
        }

        return new CompactionStep(bytes, IsDone: false);
    }

    private long Advance(long byteBudget)
    {
        var (log, current) = (_log!, _current!);
        try
        {
            var bytes = 0L;
            var isWritten = log.IsUnderWay(current.Order) && current.Advance(byteBudget, out bytes);
            if (!log.IsUnderWay(current.Order) || (isWritten && !log.TryFinishCompaction(current.Order, current.Written)))
            {
                End();
                log.AbandonCompaction(current.Key);
            }
            else if (isWritten)
            {
                End();
            }

            return Math.Max(1, bytes);
        }
        catch (StorageCorruptException e)
        {
            // The order is retried once the segment is repaired.
            log.NoteFault(current.Source, e);
            End();
            log.AbandonCompaction(current.Key);
            return 1;
        }
    }

    private void End()
    {
        _current!.Dispose();
        (_current, _log) = (null, null);
    }

    /// <summary>Starts the next compaction. Channels take turns; a channel whose order has to wait stays in the queue.</summary>
    private bool TryBegin()
    {
        int waiting;
        lock (_gate)
        {
            waiting = _groups.Count;
        }

        for (; waiting > 0; waiting--)
        {
            GroupId group;
            lock (_gate)
            {
                group = _groups.Dequeue();
            }

            var log = open(group);
            var hasBegun = log.TryBeginCompaction(out var order, out var sources);
            if (log.HasOrders)
            {
                Add(group);
            }

            if (hasBegun)
            {
                (_log, _current) = (log, new Compaction(services, group, order!, sources));
                return true;
            }
        }

        return false;
    }
}
