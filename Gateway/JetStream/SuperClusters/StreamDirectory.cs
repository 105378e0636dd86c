using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>Puts this cluster's streams and the stored lists of the others together, and keeps the routes of publishes in line with them. Any thread.</summary>
internal sealed class StreamDirectory
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, DirectoryEntry> _own = new(StringComparer.Ordinal);
    private readonly HashSet<string> _served = new(StringComparer.Ordinal);
    private readonly PublishRoutes _routes;
    private readonly ListExchange _exchange;
    private DirectoryEntry[] _others = [];
    private volatile DirectoryView _view;
    private bool _hasOwnNews = true;
    private bool _knowsOwn;

    public StreamDirectory(string own, StoredLists stored, ListExchange exchange, PublishRoutes routes)
    {
        (_view, _exchange, _routes) = (new DirectoryView(own, []), exchange, routes);
        stored.Changed = () => OnStored(stored.Entries);
    }

    /// <summary>Raised under a lock, once for each conflict that this server finds. Handlers must neither block nor throw.</summary>
    public Action<DirectoryConflict>? ConflictFound { get; set; }

    public DirectoryView View => _view;

    /// <inheritdoc cref="ListExchange.AnnounceAsync"/>
    public Task AnnounceAsync() => _exchange.AnnounceAsync();

    /// <summary>Stores the list that a cluster has now, if it can be reached.</summary>
    public Task RefreshAsync(string cluster) => _exchange.CompareAsync(cluster, isExact: true);

    /// <summary>Follows a change of one of this cluster's streams, null if it is gone, and makes the change of its subscriptions.</summary>
    public void Swap(
        string key, StreamSettings? stream, SubjectRouter router, IReadOnlyList<InternalSubscription> former, IReadOnlyList<InternalSubscription> added)
    {
        lock (_gate)
        {
            var (entry, isServed) = (stream is null ? null : DirectoryEntry.Of(stream, _view.Own), stream?.Allows(StreamUse.Find) == true);
            _own.Remove(key);
            _ = entry is not null && _own.TryAdd(key, entry);
            _ = isServed ? _served.Add(key) : _served.Remove(key);
            _hasOwnNews = true;
            _routes.Swap(key, isServed ? null : entry ?? _routes.Find(key), router, former, added);
        }
    }

    /// <summary>Ends a series of calls of <see cref="Swap"/>.</summary>
    public void Conclude()
    {
        lock (_gate)
        {
            if (_hasOwnNews)
            {
                (_hasOwnNews, _knowsOwn) = (false, true);
                _exchange.Offer([.. _own.Values]);
                Renew();
            }
        }
    }

    private void OnStored(DirectoryEntry[] others)
    {
        lock (_gate)
        {
            _others = others;

            // Until this cluster's streams are known, a route could take the publishes of one that has a namesake elsewhere.
            if (_knowsOwn)
            {
                Renew();
            }
        }
    }

    private void Renew()
    {
        var known = _view.Conflicts.Select(static conflict => conflict.ToString()).ToHashSet(StringComparer.Ordinal);
        _view = new DirectoryView(_view.Own, _own.Values.Concat(_others));
        _routes.Follow(_view, _served.Contains);
        foreach (var conflict in _view.Conflicts.Where(conflict => known.Add(conflict.ToString())))
        {
            ConflictFound?.Invoke(conflict);
        }
    }
}
