using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>
/// Carries out the <see cref="CompactionOrder"/>s of all channels, one after the other and a piece per call, so that the caller decides how much the disk
/// has to do. Nothing that a checkpoint names is touched: what is written has a name of its own, and is durable before the channel takes it.
/// </summary>
/// <param name="services">The disk and the sizes.</param>
/// <param name="open">The log of a group.</param>
internal sealed class Compactor(SegmentServices services, Func<GroupId, ChannelLog> open)
{
    /// <summary>Below so many segments' worth of free space nothing is written that does not have to be.</summary>
    private const int SpareSegments = 4;

    private readonly Lock _gate = new();
    private readonly Queue<GroupId> _groups = [];
    private ChannelLog? _log;
    private Compaction? _current;

    /// <summary>A channel has an order. Any thread.</summary>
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

    /// <summary>Reads and writes about so many bytes; one call at a time.</summary>
    public CompactionStep Step(long byteBudget)
    {
        if (services.Disk.FreeBytes < SpareSegments * services.Options.SegmentBytes)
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
            // It is taken up again once the segment was mended.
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

    /// <summary>Each channel gets one turn after the other; those that have to wait stay.</summary>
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
