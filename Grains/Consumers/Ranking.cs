using System.Diagnostics.CodeAnalysis;

namespace Bayou.Grains.Consumers;

/// <summary>
/// A priority queue of items by a number, such as a due time, lowest first. An item whose number changes is added again: <c>isCurrent</c> says whether an entry
/// is still valid. Outdated entries are dropped when they come first, or when the entries have doubled since they were last tidied.
/// </summary>
internal sealed class Ranking<T>(Func<T, long, bool> isCurrent)
{
    private const int LeastLimit = 64;

    /// <summary>The entries that came in the order of their numbers. Nearly all do, and then cost no sifting.</summary>
    private readonly Queue<Entry> _inOrder = new();

    /// <summary>A binary heap of the others: no item has a lower number than the one above it.</summary>
    private readonly List<Entry> _heap = [];
    private long _lastInOrder;
    private int _limit = LeastLimit;

    /// <summary>A lower bound for the numbers of all items; <c>long.MaxValue</c> if there is no entry.</summary>
    public long Bound => Count > 0 ? First.Number : long.MaxValue;

    private int Count => _inOrder.Count + _heap.Count;

    private bool IsHeapFirst => _heap.Count > 0 && (_inOrder.Count == 0 || _heap[0].Number < _inOrder.Peek().Number);

    private Entry First => IsHeapFirst ? _heap[0] : _inOrder.Peek();

    public void Add(T item, long number)
    {
        if (Count >= _limit)
        {
            Tidy();
        }

        var entry = new Entry(number, item);
        if (_inOrder.Count == 0 || number >= _lastInOrder)
        {
            _inOrder.Enqueue(entry);
            _lastInOrder = number;
            return;
        }

        var place = _heap.Count;
        _heap.Add(entry);
        while (place > 0 && _heap[(place - 1) / 2] is var above && above.Number > number)
        {
            _heap[place] = above;
            place = (place - 1) / 2;
        }

        _heap[place] = entry;
    }

    /// <summary>Drops all entries at once, for an owner that knows that none is current.</summary>
    public void Clear()
    {
        _inOrder.Clear();
        _heap.Clear();
    }

    /// <summary>The first item, and its number.</summary>
    public bool TryPeek(out long number, [MaybeNullWhen(false)] out T item)
    {
        while (Count > 0)
        {
            (number, item) = First;
            if (isCurrent(item, number))
            {
                return true;
            }

            RemoveFirst();
        }

        (number, item) = (long.MaxValue, default);
        return false;
    }

    /// <summary>Takes the first item out, if its number is not above a limit.</summary>
    public bool TryTake(long limit, [MaybeNullWhen(false)] out T item)
    {
        if (Bound <= limit && TryPeek(out var number, out item) && number <= limit)
        {
            RemoveFirst();
            return true;
        }

        item = default;
        return false;
    }

    private void RemoveFirst()
    {
        if (!IsHeapFirst)
        {
            _inOrder.Dequeue();
            return;
        }

        var last = _heap[^1];
        _heap.RemoveAt(_heap.Count - 1);
        if (_heap.Count > 0)
        {
            Sink(0, last);
        }
    }

    /// <summary>Puts an entry at a place in the heap, and sifts it down.</summary>
    private void Sink(int place, Entry entry)
    {
        for (var below = (2 * place) + 1; below < _heap.Count; below = (2 * place) + 1)
        {
            below += below + 1 < _heap.Count && _heap[below + 1].Number < _heap[below].Number ? 1 : 0;
            if (_heap[below].Number >= entry.Number)
            {
                break;
            }

            _heap[place] = _heap[below];
            place = below;
        }

        _heap[place] = entry;
    }

    private void Tidy()
    {
        for (var left = _inOrder.Count; left > 0; left--)
        {
            if (_inOrder.Dequeue() is var entry && isCurrent(entry.Item, entry.Number))
            {
                _inOrder.Enqueue(entry);
            }
        }

        _heap.RemoveAll(entry => !isCurrent(entry.Item, entry.Number));
        for (var place = (_heap.Count / 2) - 1; place >= 0; place--)
        {
            Sink(place, _heap[place]);
        }

        _limit = Math.Max(LeastLimit, 2 * Count);
    }

    private readonly record struct Entry(long Number, T Item);
}
