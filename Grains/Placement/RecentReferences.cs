namespace Bayou.Grains.Placement;

/// <summary>
/// The last few grain references of one silo. Orleans makes each by reflection, which costs as much as a call within the process, and a busy stream is asked
/// for again and again. Any thread.
/// </summary>
internal sealed class RecentReferences(IGrainFactory grains)
{
    private const int SlotCount = 16;

    private readonly Entry?[] _slots = new Entry?[SlotCount];
    private uint _next;

    public IGrainFactory Grains => grains;

    public T Find<T>(string key)
        where T : IGrainWithStringKey
    {
        foreach (var entry in _slots)
        {
            if (entry is not null && entry.Interface == typeof(T) && entry.Key == key)
            {
                return (T)entry.Reference;
            }
        }

        var reference = grains.GetGrain<T>(key);
        _slots[Interlocked.Increment(ref _next) % SlotCount] = new Entry(typeof(T), key, reference);
        return reference;
    }

    private sealed record Entry(Type Interface, string Key, object Reference);
}
