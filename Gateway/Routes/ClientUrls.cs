namespace Bayou.Gateway.Routes;

/// <summary>
/// Where clients may connect: at this server, and at the others of the cluster. What several servers name stays until the last of
/// them is gone.
/// </summary>
/// <param name="findOwn">Where clients reach this server; asked when it listens, and by <see cref="RefreshOwn"/>.</param>
internal sealed class ClientUrls(Func<IReadOnlyList<string>> findOwn)
{
    private readonly Lock _gate = new();
    private readonly List<(string Url, int Count)> _others = [];
    private IReadOnlyList<string>? _own;

    /// <summary>The same for clients that speak WebSocket; null where this server has none, who would want to know.</summary>
    public ClientUrls? WebSockets { get; init; }

    /// <summary>Raised after a change, on the thread that made it.</summary>
    public event Action? Changed;

    /// <summary>At this server.</summary>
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

    /// <summary>At this server first, then at the others.</summary>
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

    /// <summary>Clients are to leave this server: it is not named any more.</summary>
    public void WithdrawOwn()
    {
        lock (_gate)
        {
            _own = [];
        }
    }

    /// <summary>This server is reached elsewhere than before.</summary>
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

    /// <summary>Another server names other URLs than before; null for none.</summary>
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
