namespace Bayou.Grains.Channels;

/// <summary>Callbacks for an event. Any thread may add and remove; calling them takes no lock.</summary>
internal class Listeners<T>
    where T : Delegate
{
    private readonly Lock _gate = new();

    /// <summary>Free places in the array, which doubles when it is full: with thousands of listeners, adding one does not copy them all.</summary>
    private readonly Stack<int> _free = new();
    private T?[] _places = [];

    /// <summary>The callbacks, with null in free places.</summary>
    public ReadOnlySpan<T?> All => Volatile.Read(ref _places);

    /// <summary>Calls <paramref name="listener"/>, which must not block, each time until the result is disposed.</summary>
    public IDisposable Add(T listener)
    {
        lock (_gate)
        {
            if (_free.Count == 0)
            {
                Grow();
            }

            var place = _free.Pop();
            Volatile.Write(ref _places[place], listener);
            return new Entry(this, place);
        }
    }

    private void Grow()
    {
        var count = _places.Length;
        var places = new T?[Math.Max(4, 2 * count)];
        _places.CopyTo(places, 0);
        for (var place = places.Length - 1; place >= count; place--)
        {
            _free.Push(place);
        }

        Volatile.Write(ref _places, places);
    }

    private void Remove(int place)
    {
        lock (_gate)
        {
            Volatile.Write(ref _places[place], null);
            _free.Push(place);
        }
    }

    private sealed class Entry(Listeners<T> listeners, int place) : IDisposable
    {
        private Listeners<T>? _listeners = listeners;

        /// <summary>Frees the place on the first call only: after that it may belong to another listener.</summary>
        public void Dispose() => Interlocked.Exchange(ref _listeners, null)?.Remove(place);
    }
}

/// <summary>Callbacks for an event without arguments.</summary>
internal sealed class Listeners : Listeners<Action>
{
    public void Tell()
    {
        foreach (var listener in All)
        {
            listener?.Invoke();
        }
    }
}
