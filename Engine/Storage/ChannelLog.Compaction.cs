using System.Diagnostics.CodeAnalysis;
using Bayou.Storage.Segments;
using Bayou.Storage.Subjects;

namespace Bayou.Storage;

/// <summary>Reclaims the space of deleted messages. A log entry orders the compaction, and the <see cref="Compactor"/> runs it in the background.</summary>
public sealed partial class ChannelLog
{
    private readonly List<CompactionOrder> _orders;
    private CompactionOrder? _underWay;

    /// <summary>The files are in quarantine, and their names belong to the next replica.</summary>
    private bool _isMovedAway;

    /// <inheritdoc/>
    public void Compact(ulong logIndex, ulong first, ulong last, ulong floor, SequenceSet dead, bool isErasure)
    {
        lock (_gate)
        {
            if (_isDeleted || _segments.Count == 0)
            {
                return;
            }

            if (_segments[^1] is { IsSealed: false } active && last >= active.Key.First)
            {
                // Every replica seals the segment at the same place, since all do so at the same log entry.
                SealActive(active);
                last = active.Last;
            }

            var order = CompactionOrder.Of(logIndex, first, last, floor, dead, isErasure);
            order.DeadBytes = isErasure ? 0 : _segments.Where(segment => segment.Key.First >= first && segment.Last <= last).Sum(segment => segment.DeadBytes);
            _orders.Add(order);
        }

        _services.Ordered(Group);
    }

    /// <inheritdoc/>
    public void ForgetDeleted()
    {
        lock (_gate)
        {
            _segments.ForEach(static segment => segment.DeadBytes = 0);
        }
    }

    /// <inheritdoc/>
    public void CountDeleted(ulong first, ulong last, double bytes)
    {
        lock (_gate)
        {
            for (var i = SegmentOf(first); i < _segments.Count && _segments[i].Key.First <= last; i++)
            {
                var count = Math.Min(last, _segments[i].Last) - Math.Max(first, _segments[i].Key.First) + 1;
                _segments[i].DeadBytes += bytes * count / (last - first + 1);
            }
        }
    }

    /// <inheritdoc/>
    public (ulong First, ulong Last)? PlanCompaction(ulong messageBytes, Func<ulong, ulong, bool> maySpare)
    {
        lock (_gate)
        {
            if (IsBusy)
            {
                return null;
            }

            // Segments with only trimmed messages are removed whole. The factor scales accounted sizes to the larger sizes on disk.
            var trimmed = _segments.TakeWhile(segment => segment.Last < _first).Count();
            var counted = messageBytes + _segments.Skip(trimmed).Sum(static segment => segment.DeadBytes);
            var factor = counted == 0 ? 1 : _segments.Skip(trimmed).Sum(static segment => segment.PlainLength) / counted;
            var (dead, length, best) = (0.0, 0L, -1);
            for (var i = trimmed; i < _segments.Count && _segments[i].IsSealed; i++)
            {
                var segment = _segments[i];
                dead += Math.Clamp(Gain(segment), 0, segment.Length);
                length += segment.Length;
                if ((segment.DeadBytes > 0 || segment.Key.Generation == 0) && !Stays(segment)
                    && (best < 0 || Gain(segment) / segment.Length > Gain(_segments[best]) / _segments[best].Length))
                {
                    best = i;
                }
            }

            return best >= 0 && dead * 100 >= length * (double)_services.Options.CompactionPercent
                ? Extend(best, segment => segment.Length - Gain(segment), Stays)
                : null;

            // A compacted segment is not compressed, since replicas could compress differently. So it may be larger than before.
            double Gain(ChannelSegment segment) => (segment.DeadBytes * factor) - segment.SavedBytes;

            bool Stays(ChannelSegment segment) => (segment.SavedBytes > 0 && Gain(segment) <= 0) || maySpare(segment.Key.First, segment.Last);
        }
    }

    /// <inheritdoc/>
    public (ulong First, ulong Last)? PlanErasure(ulong sequence)
    {
        lock (_gate)
        {
            return IsBusy ? null
                : sequence > _last || _segments.Count == 0 || _segments[0].Key.First > sequence ? (sequence, sequence)
                : Extend(SegmentOf(sequence), static segment => segment.PlainLength, static _ => false);
        }
    }

    /// <inheritdoc/>
    public bool HasOrders
    {
        get
        {
            lock (_gate)
            {
                return _orders.Count > 0;
            }
        }
    }

    /// <summary>Whether planning must wait. Damage must be repaired first, or compaction would take a damaged segment's remains for its full content.</summary>
    private bool IsBusy => _isDeleted || _orders.Count > 0 || _import is not null || _segments.Exists(static segment => segment.Fault is not null);

    /// <summary>Takes the next compaction order that can run, with its source segments; false if none can run now.</summary>
    internal bool TryBeginCompaction([NotNullWhen(true)] out CompactionOrder? order, out SegmentInfo[] sources)
    {
        lock (_gate)
        {
            (order, sources) = (null, []);
            while (order is null && _orders.Count > 0)
            {
                if (RunOf(_orders[0].First, _orders[0].Last) is not { } run)
                {
                    // The order is obsolete: its result was imported from another replica, or its segments were trimmed.
                    _orders.RemoveAt(0);
                    continue;
                }

                var segments = _segments.GetRange(run.At, run.Count);
                if (_import is not null || _isPlanning || segments.Exists(static segment => segment.Fault is not null))
                {
                    return false;
                }

                (order, sources) = (_orders[0], [.. segments.Select(static segment => segment.ToInfo())]);
            }

            _underWay = order;
            return order is not null;
        }
    }

    /// <summary>Whether the order is still being carried out; false once a trim, an import or a deletion has cancelled it.</summary>
    internal bool IsUnderWay(CompactionOrder order)
    {
        lock (_gate)
        {
            return _underWay == order && _orders.Contains(order);
        }
    }

    /// <summary>Replaces the source segments with the new, durable segment. False if the order was cancelled (see <see cref="IsUnderWay"/>).</summary>
    internal bool TryFinishCompaction(CompactionOrder order, in SegmentInfo written)
    {
        long replaced;
        lock (_gate)
        {
            if (!IsUnderWay(order))
            {
                return false;
            }

            replaced = ReplaceRun(RunOf(order.First, order.Last)!.Value, written, order.DeadBytes);
            _orders.Remove(order);
            GiveUpTrimmed();
        }

        _services.Compacted(Group, order.IsErasure, replaced);
        return true;
    }

    /// <summary>
    /// Marks the partly written segment for removal, unless the channel uses it or an import is under way, which may use it and cleans up itself.
    /// </summary>
    internal void AbandonCompaction(SegmentKey written)
    {
        lock (_gate)
        {
            if (_import is null && !_isPlanning && !_isMovedAway && !_segments.Exists(segment => segment.Key == written))
            {
                _services.Condemned.Add(written);
            }
        }
    }

    /// <summary>Replaces a run of segments with one segment, and returns the total bytes of the replaced files.</summary>
    private long ReplaceRun((int At, int Count) run, in SegmentInfo written, double deadBytes)
    {
        var replaced = _segments.GetRange(run.At, run.Count);
        var segment = ChannelSegment.From(Group, written);
        segment.DeadBytes = Math.Max(0, replaced.Sum(static segment => segment.DeadBytes) - deadBytes);
        _segments.RemoveRange(run.At, run.Count);
        _segments.Insert(run.At, segment);
        foreach (var old in replaced)
        {
            _services.Files.Forget(old.Key);
            _services.Condemned.Add(old.Key);
        }

        WantIndexes();
        return replaced.Sum(static segment => segment.Length);
    }

    /// <summary>Finds the run of sealed segments that covers exactly these sequences; null if there is none.</summary>
    private (int At, int Count)? RunOf(ulong first, ulong last)
    {
        var (from, to) = (_segments.FindIndex(segment => segment.Key.First == first), _segments.FindIndex(segment => segment.Last == last));
        return from >= 0 && to >= from && _segments[to].IsSealed ? (from, to - from + 1) : null;
    }

    /// <summary>Extends a segment by its neighbours as long as all fit into one segment, and returns their sequence range.</summary>
    private (ulong First, ulong Last) Extend(int at, Func<ChannelSegment, double> measure, Func<ChannelSegment, bool> stays)
    {
        var (from, to, left) = (at, at, _services.Options.SegmentBytes - measure(_segments[at]));
        while (to + 1 < _segments.Count && Fits(to + 1))
        {
            to++;
        }

        while (from > 0 && Fits(from - 1))
        {
            from--;
        }

        return (_segments[from].Key.First, _segments[to].Last);

        bool Fits(int next)
        {
            var segment = _segments[next];
            if (!segment.IsSealed || stays(segment) || measure(segment) > left)
            {
                return false;
            }

            left -= measure(segment);
            return true;
        }
    }

    /// <summary>
    /// Gives up segments that hold only trimmed messages. Segments that are to be compacted together are given up together; otherwise replicas would end up
    /// with different files, since they do not compact at the same time.
    /// </summary>
    private void GiveUpTrimmed()
    {
        _orders.RemoveAll(order => order.Last < _kept);
        var ordered = _orders.Count == 0 ? ulong.MaxValue : _orders.Min(static order => order.First);
        var given = _segments.TakeWhile(segment => segment.Last < _kept && segment.Last < ordered).Count();
        if (given == _segments.Count)
        {
            _services.Tails.Remove(ClearTail());
        }

        GiveUp(given);
    }
}
