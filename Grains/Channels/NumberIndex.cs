namespace Bayou.Grains.Channels;

/// <summary>Numbers by a key that several of them may share.</summary>
internal sealed class NumberIndex<TKey>
    where TKey : notnull
{
    /// <summary>Keys that have a single number, as most do. The others are in <see cref="_several"/>.</summary>
    private readonly Dictionary<TKey, ulong> _one = [];
    private readonly Dictionary<TKey, SortedSet<ulong>> _several = [];

    /// <summary>The numbers of a key, the lowest first.</summary>
    public IEnumerable<ulong> this[TKey key] => _several.TryGetValue(key, out var several) ? several : _one.TryGetValue(key, out var one) ? [one] : [];

    /// <summary>The lowest number of a key; null if there is none.</summary>
    public ulong? First(TKey key) => _several.TryGetValue(key, out var several) ? several.Min : _one.TryGetValue(key, out var one) ? one : null;

    public void Add(TKey key, ulong number)
    {
        if (_several.TryGetValue(key, out var several))
        {
            several.Add(number);
        }
        else if (!_one.TryAdd(key, number) && _one[key] != number)
        {
            _one.Remove(key, out var other);
            _several.Add(key, [other, number]);
        }
    }

    public void Remove(TKey key, ulong number)
    {
        if (_one.TryGetValue(key, out var one) && one == number)
        {
            _one.Remove(key);
        }
        else if (_several.TryGetValue(key, out var several) && several.Remove(number) && several.Count == 0)
        {
            _several.Remove(key);
        }
    }
}
