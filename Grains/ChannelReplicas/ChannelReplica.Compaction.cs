using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Reclaims the disk space of a stream's deleted messages: the leader decides by a log entry, and every silo compacts its own segments.</summary>
public sealed partial class ChannelReplica
{
    /// <summary>How soon to look again whether there is more to do.</summary>
    private static readonly TimeSpan CompactionPause = TimeSpan.FromSeconds(1);

    /// <summary>A proposed compaction that is not applied within this time counts as lost.</summary>
    private static readonly long CompactionTimeout = TimeSpan.FromSeconds(10).Ticks;

    /// <summary>Time until which a proposed compaction blocks the next one; 0 if none is under way.</summary>
    private long _compactionNext;

    /// <summary>As the leader: how soon to continue compacting or removing; null if there is nothing to do.</summary>
    private TimeSpan? UntilCompaction => _compactionNext != 0 || _log.HasOrders || !_machine.Erasing.IsEmpty || MustRemove ? CompactionPause : null;

    /// <summary>As the leader, from time to time: proposes the next compaction, if one is due and none is under way.</summary>
    private void ProposeCompaction()
    {
        if (_services.Now < _compactionNext || _services.Level.InForce < FormatLevels.Streams || IsReading)
        {
            return;
        }

        var isErasure = !_machine.Erasing.IsEmpty;
        var now = NowNanoseconds;
        var range = isErasure
            ? _log.PlanErasure(_machine.Erasing.NextInside(0))
            : _log.PlanCompaction(_machine.Bytes, (first, last) => _tail!.Stream?.Needs(first, last, now) == true);
        if (range is { } found)
        {
            _compactionNext = _services.Now + CompactionTimeout;
            _replica.Propose(new ChannelCommand { Compact = new Compact { First = found.First, Last = found.Last, IsErasure = isErasure } }.ToByteArray());
        }
    }

    /// <summary>
    /// Starts the compaction of the entry at this index. Runs before the state machine applies the entry and forgets which messages to erase.
    /// </summary>
    private void Compact(ulong index, Compact entry)
    {
        _compactionNext = 0;
        var (floor, dead) = entry.IsErasure ? (0, _machine.Erasing) : (_machine.FirstSequence, _machine.Removed);
        _log.Compact(index, entry.First, entry.Last, floor, dead, entry.IsErasure);
    }

    /// <summary>As the leader: tells the log how many of its bytes were deleted, for planning compactions. Erasures are not counted: they never wait.</summary>
    private void CountRemoved(Remove removed)
    {
        if (removed.IsErasure)
        {
            return;
        }

        var count = RemovedRuns.Count(removed);
        foreach (var (first, last) in RemovedRuns.Read(removed))
        {
            _log.CountDeleted(first, last, removed.Bytes * (double)(last - first + 1) / count);
        }
    }
}
