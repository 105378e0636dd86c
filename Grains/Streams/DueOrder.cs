using System.Runtime.InteropServices;

namespace Bayou.Grains.Streams;

/// <summary>
/// Messages by the time at which they are due, then by sequence. An entry takes 17 bytes, and stays when its message goes until it is due or swept.
/// </summary>
internal sealed class DueOrder
{
    /// <summary>The time of the first entry when there is none.</summary>
    public const long Never = long.MaxValue;

    private const int FewEntries = 1024;

    private PriorityQueue<bool, Entry> _queue = new();
    private int _sweepsAt = FewEntries;

    public int Count => _queue.Count;

    /// <summary>When the first message is due, in Unix nanoseconds.</summary>
    public long Next => _queue.TryPeek(out _, out var first) ? first.Due : Never;

    public void Add(ulong sequence, long due)
    {
        if (due != Never)
        {
            _queue.Enqueue(false, new Entry(due, sequence));
        }
    }

    /// <summary>Finds the first message, if it is due.</summary>
    public bool TryPeek(long now, out ulong sequence, out long due)
    {
        var isDue = _queue.TryPeek(out _, out var first) && first.Due <= now;
        (due, sequence) = first;
        return isDue;
    }

    public void RemoveFirst() => _queue.Dequeue();

    /// <summary>Whether the message of some entry is still there. Drops the entries before it, so that none is looked at twice.</summary>
    public bool HasHeld(ITailMessages messages)
    {
        while (_queue.TryPeek(out _, out var first) && !messages.Holds(first.Sequence))
        {
            RemoveFirst();
        }

        return Count > 0;
    }

    /// <summary>
    /// Drops the entries of messages that are gone, once their number could be large: when the entries have doubled, or far outnumber the stream's messages.
    /// </summary>
    public void Sweep(long messageCount, ITailMessages messages)
    {
        if (Count >= _sweepsAt || Count > FewEntries + (2 * messageCount) || _queue.Capacity > FewEntries + (4L * Count))
        {
            Keep(messages);
        }
    }

    private void Keep(ITailMessages messages)
    {
        _queue = new(_queue.UnorderedItems.Where(item => messages.Holds(item.Priority.Sequence)));
        _queue.TrimExcess();
        _sweepsAt = Math.Max(FewEntries, 2 * Count);
    }

    /// <summary>Packed, so that the queue's unused element beside it takes one byte and not eight.</summary>
    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Entry(long Due, ulong Sequence) : IComparable<Entry>
    {
        public int CompareTo(Entry other) => Due != other.Due ? Due.CompareTo(other.Due) : Sequence.CompareTo(other.Sequence);
    }
}
