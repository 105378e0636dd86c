using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace Bayou.Records;

/// <summary>
/// A cache per channel or consumer, for callers that are not told when those end: an entry is removed when it has not been used for a while. Any thread.
/// </summary>
public sealed class RecentlyUsed<TKey, TValue>(TimeProvider time)
    where TKey : notnull
{
    /// <summary>An entry that is unused for this long is removed, at the latest after twice as long.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<TKey, Entry> _entries = new();
    private int _isSweeping;

    /// <summary>Maximum number of entries. The cache is cleared before it would exceed this.</summary>
    public int Limit { get; init; } = int.MaxValue;

    /// <summary>Decides whether an unused entry may be removed; if not, the entry stays for another period.</summary>
    public Func<TValue, bool> MayGo { get; init; } = static _ => true;

    public bool TryGetValue(TKey key, [MaybeNullWhen(false)] out TValue value)
    {
        if (!_entries.TryGetValue(key, out var entry))
        {
            value = default;
            return false;
        }

        entry.IsUsed = true;
        value = entry.Value;
        return true;
    }

    /// <summary>Finds an entry by another form of its key, such as the characters of a string.</summary>
    public bool TryGetAlternate<TAlternate>(TAlternate key, [MaybeNullWhen(false)] out TValue value)
        where TAlternate : notnull, allows ref struct
    {
        if (!_entries.GetAlternateLookup<TAlternate>().TryGetValue(key, out var entry))
        {
            value = default;
            return false;
        }

        entry.IsUsed = true;
        value = entry.Value;
        return true;
    }

    public TValue GetOrAdd<TArgument>(TKey key, Func<TKey, TArgument, TValue> create, TArgument argument)
    {
        if (TryGetValue(key, out var known))
        {
            return known;
        }

        if (Limit < int.MaxValue && _entries.Count >= Limit)
        {
            _entries.Clear();
        }

        var entry = _entries.GetOrAdd(key, new Entry(create(key, argument)));
        Sweep();
        return entry.Value;
    }

    public void Set(TKey key, TValue value)
    {
        if (!TryGetValue(key, out var known) || !EqualityComparer<TValue>.Default.Equals(known, value))
        {
            _entries[key] = new Entry(value);
            Sweep();
        }
    }

    public void Remove(TKey key) => _entries.TryRemove(key, out _);

    /// <summary>Removes an entry unless it has another value by now.</summary>
    public void Remove(TKey key, TValue value)
    {
        if (_entries.TryGetValue(key, out var entry) && EqualityComparer<TValue>.Default.Equals(entry.Value, value))
        {
            _entries.TryRemove(new(key, entry));
        }
    }

    private void Sweep()
    {
        if (Interlocked.Exchange(ref _isSweeping, 1) == 0)
        {
            _ = SweepAsync();
        }
    }

    private async Task SweepAsync()
    {
        while (!_entries.IsEmpty)
        {
            // Do not continue on the scheduler of the grain that happened to add an entry.
            await Task.Delay(Life, time).ConfigureAwait(false);
            foreach (var pair in _entries)
            {
                if (pair.Value.IsUsed)
                {
                    pair.Value.IsUsed = false;
                }
                else if (MayGo(pair.Value.Value))
                {
                    _entries.TryRemove(pair);
                }
            }
        }

        Volatile.Write(ref _isSweeping, 0);
        if (!_entries.IsEmpty)
        {
            // Another thread added an entry just now, and started no sweep because this one was still running.
            Sweep();
        }
    }

    private sealed class Entry(TValue value)
    {
        public readonly TValue Value = value;
        public volatile bool IsUsed = true;
    }
}
