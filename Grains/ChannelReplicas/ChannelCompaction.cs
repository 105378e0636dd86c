using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Reclaims the disk space of a stream's deleted messages: the leader decides by a log entry, and every silo compacts its own segments.</summary>
internal sealed class ChannelCompaction(ChannelReplica channel, IChannelLog log, ReplicaServices services)
{
    /// <summary>How soon to look again whether there is more to do.</summary>
    private static readonly TimeSpan CompactionPause = TimeSpan.FromSeconds(1);

    /// <summary>Time until which a proposed compaction blocks the next one; 0 if none is under way.</summary>
    private long _compactionNext;

    /// <summary>As the leader: how soon to continue compacting or removing; null if there is nothing to do.</summary>
    public TimeSpan? UntilDue =>
        _compactionNext != 0 || log.HasOrders || !channel.Machine.Erasing.IsEmpty || channel.Removals.MustRemove ? CompactionPause : null;

    /// <summary>A proposed compaction that is not applied within this time counts as lost.</summary>
    private long CompactionTimeout => CallTimes.Of(services.Time).Timeout.Ticks;

    /// <summary>A new leader does not wait for a compaction that was proposed in an earlier term.</summary>
    public void OnLeading() => _compactionNext = 0;

    /// <summary>As the leader, from time to time: proposes the next compaction, if one is due and none is under way.</summary>
    public void ProposeIfDue()
    {
        if (services.Now < _compactionNext || services.Level.InForce < FormatLevels.Streams || channel.TailReader.IsReading)
        {
            return;
        }

        var isErasure = !channel.Machine.Erasing.IsEmpty;
        var now = channel.NowNanoseconds;
        var range = isErasure
            ? log.PlanErasure(channel.Machine.Erasing.NextInside(0))
            : log.PlanCompaction(channel.Machine.Bytes, (first, last) => channel.Tail!.Stream?.Needs(first, last, now) == true);

        // The entry ends all erasures up to its range, and so would end one unseen that is below the range and is applied first.
        if (range is { } found && !(isErasure && channel.Tail!.Erasures.Any(sequence => sequence < found.First)))
        {
            _compactionNext = services.Now + CompactionTimeout;
            var compact = new Compact { First = found.First, Last = found.Last, IsErasure = isErasure };
            channel.Replica.ProposeUnlessAway(new ChannelCommand { Compact = compact }.ToByteArray());
        }
    }

    /// <summary>
    /// Starts the compaction of the entry at this index. Runs before the state machine applies the entry and forgets which messages to erase.
    /// </summary>
    public void Start(ulong index, Compact entry)
    {
        _compactionNext = 0;
        var (floor, dead) = entry.IsErasure ? (0, channel.Machine.Erasing) : (channel.Machine.FirstSequence, channel.Machine.Removed);
        log.Compact(index, entry.First, entry.Last, floor, dead, entry.IsErasure);
    }

    /// <summary>As the leader: tells the log how many of its bytes were deleted, for planning compactions. Erasures are not counted: they never wait.</summary>
    public void OnRemoved(Remove removed)
    {
        if (removed.IsErasure)
        {
            channel.Tail!.Erasures.TryDequeue(out _);
            return;
        }

        var count = RemovedRuns.Count(removed);
        foreach (var (first, last) in RemovedRuns.Read(removed))
        {
            log.CountDeleted(first, last, removed.Bytes * (double)(last - first + 1) / count);
        }
    }
}
