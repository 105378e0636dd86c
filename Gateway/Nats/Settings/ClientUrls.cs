namespace Bayou.Gateway.Settings;

/// <summary>
/// The URLs at which clients may connect, at this server and the others of the cluster. A URL that several servers advertise stays until the last of
/// them is gone.
/// </summary>
/// <param name="findOwn">Finds this server's client URLs; called once the server listens, and again after <see cref="RefreshOwn"/>.</param>
internal sealed class ClientUrls(Func<IReadOnlyList<string>> findOwn)
{
    private readonly Lock _gate = new();
    private readonly List<(string Url, int Count)> _others = [];
    private IReadOnlyList<string>? _own;

    /// <summary>The URLs for WebSocket clients; null if this server accepts none.</summary>
    public ClientUrls? WebSockets { get; init; }

    /// <summary>Raised after a change, on the thread that made it.</summary>
    public event Action? Changed;

    /// <summary>This server's URLs.</summary>
    public IReadOnlyList<string> Own
    {
        get
        {
            lock (_gate)
            {
                return _own ??= findOwn();
            }
        }
    }

    /// <summary>This server's URLs first, then those of the other servers.</summary>
    public IReadOnlyList<string> All
    {
        get
        {
            lock (_gate)
            {
                return [.. _own ??= findOwn(), .. _others.Select(static other => other.Url)];
            }
        }
    }

    /// <summary>Stops advertising this server, because its clients are to leave.</summary>
    public void WithdrawOwn()
    {
        lock (_gate)
        {
            _own = [];
        }
    }

    /// <summary>Looks up this server's URLs again, because its advertised address has changed.</summary>
    public void RefreshOwn()
    {
        lock (_gate)
        {
            if (_own is { Count: > 0 })
            {
                _own = null;
            }
        }

        Changed?.Invoke();
    }

    /// <summary>Replaces the URLs that another server advertises; null stands for none.</summary>
    public void Replace(IReadOnlyList<string>? before, IReadOnlyList<string>? now)
    {
        var hasChanged = false;
        lock (_gate)
        {
            foreach (var url in now ?? [])
            {
                hasChanged |= Change(url, delta: 1);
            }

            foreach (var url in before ?? [])
            {
                hasChanged |= Change(url, delta: -1);
            }
        }

        if (hasChanged)
        {
            Changed?.Invoke();
        }
    }

    private bool Change(string url, int delta)
    {
        var index = _others.FindIndex(other => other.Url == url);
        var count = (index < 0 ? 0 : _others[index].Count) + delta;
        if (count < 0)
        {
            return false;
        }

        if (index < 0)
        {
            _others.Add((url, count));
        }
        else if (count == 0)
        {
            _others.RemoveAt(index);
        }
        else
        {
            _others[index] = (url, count);
        }

        return index < 0 || count == 0;
    }
}
