using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Streams;
using Google.Protobuf;

namespace Bayou.Grains.Channels;

/// <summary>
/// Giving back what a stream's deleted messages take on the disk: the leader decides it, by an entry of the log, and every silo does it for itself.
/// </summary>
public sealed partial class ChannelReplica
{
    /// <summary>How soon to look again whether there is more to do.</summary>
    private static readonly TimeSpan CompactionPause = TimeSpan.FromSeconds(1);

    /// <summary>An entry that was proposed and is not applied by then is lost.</summary>
    private static readonly long CompactionPatience = TimeSpan.FromSeconds(10).Ticks;

    /// <summary>Until when nothing is proposed, because something was; 0 if nothing is.</summary>
    private long _compactionNext;

    /// <summary>As the leader, how soon to go on with it; null if nothing is to be done.</summary>
    private TimeSpan? UntilCompaction => _compactionNext != 0 || _log.HasOrders || !_machine.Erasing.IsEmpty || MustRemove ? CompactionPause : null;

    /// <summary>As the leader, from time to time: proposes the next one, if it is time for it and none is under way.</summary>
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
            _compactionNext = _services.Now + CompactionPatience;
            _replica.Propose(new ChannelCommand { Compact = new Compact { First = found.First, Last = found.Last, IsErasure = isErasure } }.ToByteArray());
        }
    }

    /// <summary>By the entry at this index, while the state still knows what is to be erased.</summary>
    private void Compact(ulong index, Compact entry)
    {
        _compactionNext = 0;
        var (floor, dead) = entry.IsErasure ? (0, _machine.Erasing) : (_machine.FirstSequence, _machine.Removed);
        _log.Compact(index, entry.First, entry.Last, floor, dead, entry.IsErasure);
    }

    /// <summary>As the leader: has the log know what of it was deleted. What is to be erased does not wait for others.</summary>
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
