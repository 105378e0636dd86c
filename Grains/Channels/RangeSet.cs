using System.Runtime.InteropServices;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Channels;

/// <summary>
/// A set of sequences as sorted ranges that neither touch nor overlap. A subscription's pending messages form few ranges, however many they are.
/// </summary>
public sealed class RangeSet
{
    private readonly List<SequenceRange> _ranges;

    public RangeSet() => _ranges = [];

    /// <summary>A copy.</summary>
    public RangeSet(RangeSet other) => _ranges = [.. other._ranges];

    public bool IsEmpty => _ranges.Count == 0;

    public IReadOnlyList<SequenceRange> Ranges => _ranges;

    /// <summary>Number of sequences in the set.</summary>
    public ulong Count
    {
        get
        {
            var count = 0UL;
            foreach (var range in _ranges)
            {
                count += range.Last - range.First + 1;
            }

            return count;
        }
    }

    /// <summary>How many sequences of a range are in the set, and not in another one.</summary>
    public ulong CountIn(SequenceRange range, SequenceSet? except = null)
    {
        var count = 0UL;
        for (var index = FirstEndingAtOrAfter(range.First); index < _ranges.Count && _ranges[index].First <= range.Last; index++)
        {
            var (first, last) = (Math.Max(_ranges[index].First, range.First), Math.Min(_ranges[index].Last, range.Last));
            count += last - first + 1 - (except?.CountIn(first, last) ?? 0);
        }

        return count;
    }

    public void Add(SequenceRange range)
    {
        if (range.First > range.Last)
        {
            return;
        }

        var start = FirstEndingAtOrAfter(range.First == 0 ? 0 : range.First - 1);
        var end = start;
        var (first, last) = (range.First, range.Last);
        while (end < _ranges.Count && _ranges[end].First <= (last == ulong.MaxValue ? last : last + 1))
        {
            first = Math.Min(first, _ranges[end].First);
            last = Math.Max(last, _ranges[end].Last);
            end++;
        }

        if (start == end)
        {
            _ranges.Insert(start, range);
            return;
        }

        _ranges[start] = new(first, last);
        _ranges.RemoveRange(start + 1, end - start - 1);
    }

    public void Remove(SequenceRange range)
    {
        if (range.First > range.Last)
        {
            return;
        }

        var start = FirstEndingAtOrAfter(range.First);
        var end = start;
        while (end < _ranges.Count && _ranges[end].First <= range.Last)
        {
            end++;
        }

        if (start == end)
        {
            return;
        }

        var head = _ranges[start];
        var tail = _ranges[end - 1];
        ReadOnlySpan<SequenceRange> rests = [new(head.First, range.First - 1), new(range.Last + 1, tail.Last)];
        Replace(start, end, rests[(head.First < range.First ? 0 : 1)..(tail.Last > range.Last ? 2 : 1)]);
    }

    /// <summary>Removes many ranges in one pass.</summary>
    public void RemoveAll(RangeSet others)
    {
        if (others.IsEmpty)
        {
            return;
        }

        var (start, rests, next) = (FirstEndingAtOrAfter(others._ranges[0].First), new List<SequenceRange>(), 0);
        var end = start;
        for (; end < _ranges.Count && next < others._ranges.Count; end++)
        {
            SequenceRange? left = _ranges[end];
            while (left is { } rest && next < others._ranges.Count && others._ranges[next] is var other && other.First <= rest.Last)
            {
                if (other.First > rest.First)
                {
                    rests.Add(rest with { Last = other.First - 1 });
                }

                (left, next) = other.Last < rest.Last ? (rest with { First = Math.Max(rest.First, other.Last + 1) }, next + 1) : ((SequenceRange?)null, next);
            }

            if (left is { } last)
            {
                rests.Add(last);
            }
        }

        Replace(start, end, CollectionsMarshal.AsSpan(rests));
    }

    /// <summary>Finds the lowest sequence in the set from one on.</summary>
    public bool TryFindNext(ulong from, out ulong sequence)
    {
        var index = FirstEndingAtOrAfter(from);
        sequence = index < _ranges.Count ? Math.Max(from, _ranges[index].First) : 0;
        return index < _ranges.Count;
    }

    /// <summary>The first range, or the rest of one, from a sequence on; null for none.</summary>
    public SequenceRange? FindRangeFrom(ulong from) =>
        FirstEndingAtOrAfter(from) is var index && index < _ranges.Count ? _ranges[index] with { First = Math.Max(from, _ranges[index].First) } : null;

    public bool Contains(ulong sequence)
    {
        var index = FirstEndingAtOrAfter(sequence);
        return index < _ranges.Count && _ranges[index].First <= sequence;
    }

    /// <summary>The highest sequence that is not in the set, up to this one.</summary>
    public ulong LastOutside(ulong sequence)
    {
        var index = FirstEndingAtOrAfter(sequence);
        return index < _ranges.Count && _ranges[index].First <= sequence ? _ranges[index].First - 1 : sequence;
    }

    public void Clear() => _ranges.Clear();

    /// <summary>Replaces some ranges, and moves the later ones only if their number changes.</summary>
    private void Replace(int start, int end, ReadOnlySpan<SequenceRange> ranges)
    {
        var common = Math.Min(end - start, ranges.Length);
        ranges[..common].CopyTo(CollectionsMarshal.AsSpan(_ranges)[start..]);
        _ranges.RemoveRange(start + common, end - start - common);
        _ranges.InsertRange(start + common, ranges[common..]);
    }

    private int FirstEndingAtOrAfter(ulong sequence)
    {
        var (low, high) = (0, _ranges.Count);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (_ranges[middle].Last < sequence)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }
}
