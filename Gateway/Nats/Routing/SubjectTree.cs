using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>All subscriptions of one account, arranged by token, with a cache of recent matches.</summary>
/// <remarks>
/// One lock guards the tree and the shared cache; results are immutable. Publishers keep results of their own
/// (<see cref="MatchCache"/>) and come here only for a subject they have not used since <see cref="Generation"/> changed.
/// </remarks>
internal sealed class SubjectTree
{
    private const int MaxCachedResults = 1024;

    private readonly Lock _gate = new();
    private readonly SubjectTreeNode _root = new();
    private readonly Dictionary<byte[], MatchResult> _cache = new(Utf8KeyComparer.Instance);
    private readonly Dictionary<byte[], MatchResult>.AlternateLookup<ReadOnlySpan<byte>> _cacheBySpan;
    private readonly MatchCollector _collector = new();
    private readonly Stack<(SubjectTreeNode Node, int Start)> _forks = new();
    private HashSet<MatchCache>? _publishersCaches;
    private volatile SubjectMappings? _mappings;
    private long _generation;
    private long _insertCount;
    private long _removeCount;
    private long _matchCount;
    private long _cacheHitCount;
    private int _count;

    public SubjectTree() => _cacheBySpan = _cache.GetAlternateLookup<ReadOnlySpan<byte>>();

    /// <summary>Grows whenever a subscription comes or goes; a result is current while this has not changed.</summary>
    public long Generation => Volatile.Read(ref _generation);

    public void Insert(Subscription subscription)
    {
        lock (_gate)
        {
            if (subscription.IsInTree)
            {
                throw new InvalidOperationException("The subscription is in the tree already.");
            }

            var node = _root;
            foreach (var token in SubjectRules.Tokens(subscription.Subject))
            {
                node = node.GetOrAddChild(subscription.Subject.AsSpan()[token]);
            }

            node.Add(subscription);
            subscription.IsInTree = true;
            _insertCount++;
            _count++;
            OnChanged(subscription);
        }
    }

    /// <summary>Removes a subscription; false if it was already removed.</summary>
    public bool Remove(Subscription subscription)
    {
        lock (_gate)
        {
            return TryRemove(subscription);
        }
    }

    /// <summary>Removes many at once.</summary>
    public void Remove(IEnumerable<Subscription> subscriptions)
    {
        lock (_gate)
        {
            foreach (var subscription in subscriptions)
            {
                TryRemove(subscription);
            }
        }
    }

    /// <summary>Removes some subscriptions and inserts others in one step: a message matches the former or the latter, never both or neither.</summary>
    public void Replace(IEnumerable<Subscription> former, IEnumerable<Subscription> added)
    {
        lock (_gate)
        {
            Remove(former);
            foreach (var subscription in added)
            {
                Insert(subscription);
            }
        }
    }

    /// <summary>Drops cached matches that contain the subscription, because its weight changed.</summary>
    public void Refresh(Subscription subscription)
    {
        lock (_gate)
        {
            OnChanged(subscription);
        }
    }

    /// <summary>Drops all cached matches, because the predicates of subscriptions now answer otherwise.</summary>
    public void ForgetMatches()
    {
        lock (_gate)
        {
            _cache.Clear();
            Volatile.Write(ref _generation, _generation + 1);
        }
    }

    /// <summary>Sets the subject mappings for messages that clients publish; null for none.</summary>
    public void Map(SubjectMappings? mappings)
    {
        lock (_gate)
        {
            if (_mappings is not null || mappings is not null)
            {
                _mappings = mappings;
                Volatile.Write(ref _generation, _generation + 1);
            }
        }
    }

    public bool HasMappings => _mappings is not null;

    /// <summary>Whether a mapping redirects clients' messages on this subject.</summary>
    public bool IsMapped(ReadOnlySpan<byte> subject) => _mappings?.Find(subject) is not null;

    /// <summary>The subjects to which a client's messages on a subject go, each with its share in percent.</summary>
    public List<(byte[] Subject, int Weight)> FindDestinations(ReadOnlySpan<byte> subject) =>
        _mappings?.FindDestinations(subject) ?? [(subject.ToArray(), 100)];

    /// <summary>Whether a client's message on a subject may go to one that meets a condition. With random tokens it may go anywhere.</summary>
    public bool MayLeadTo(ReadOnlySpan<byte> subject, Predicate<byte[]> condition) =>
        _mappings?.HasRandomTokens(subject) == true || FindDestinations(subject).Exists(one => condition(one.Subject));

    /// <summary>
    /// Whether permissions are sure to refuse a client's message on a subject. Those of a mapped one are checked against the destination that is drawn later.
    /// </summary>
    public bool IsDenied(ConnectionPermissions? permissions, ReadOnlySpan<byte> subject) => permissions is not null
        && (_mappings is { } mappings && mappings.FindDestinations(subject) is { } destinations
            ? destinations.Count > 0 && !mappings.HasRandomTokens(subject) && !destinations.Exists(one => permissions.WouldAllowPublish(one.Subject))
            : !permissions.WouldAllowPublish(subject));

    /// <summary>Whether permissions grant all subjects to which a mapping may send a message that the server publishes for a client.</summary>
    public bool GrantsDestinations(ConnectionPermissions permissions, ReadOnlySpan<byte> subject) =>
        _mappings is not { } mappings || permissions.Granted.Publish.AreUnrestricted || mappings.FindDestinations(subject) is not { } destinations
        || (!mappings.HasRandomTokens(subject) && destinations.TrueForAll(one => permissions.Grants(one.Subject)));

    /// <summary>The match for a client's message: only the mapping, if the subject has one.</summary>
    public MatchResult MatchPublished(ReadOnlySpan<byte> subject) =>
        _mappings?.Find(subject) is { } mapping ? new MatchResult(subject.ToArray(), [], [], [mapping], []) : Match(subject);

    public MatchResult Match(ReadOnlySpan<byte> subject)
    {
        lock (_gate)
        {
            _matchCount++;
            if (_cacheBySpan.TryGetValue(subject, out var cached))
            {
                _cacheHitCount++;
                return cached;
            }

            var result = Collect(subject);
            if (_cache.Count >= MaxCachedResults)
            {
                _cache.Clear();
            }

            _cache.Add(result.Subject, result);
            return result;
        }
    }

    /// <summary>Notes a publisher's cache for <see cref="ClearPublishersCaches"/>.</summary>
    public void Note(MatchCache cache)
    {
        lock (_gate)
        {
            (_publishersCaches ??= []).Add(cache);
        }
    }

    /// <summary>Clears the publishers' match caches.</summary>
    public void ClearPublishersCaches()
    {
        lock (_gate)
        {
            foreach (var cache in _publishersCaches ?? [])
            {
                cache.Clear();
            }

            _publishersCaches = null;
        }
    }

    /// <summary>Subscriptions in the tree. Any thread.</summary>
    public int Count => Volatile.Read(ref _count);

    public SubjectTreeStatistics GetStatistics()
    {
        lock (_gate)
        {
            var maxFanOut = 0;
            long sum = 0;
            foreach (var result in _cache.Values)
            {
                maxFanOut = Math.Max(maxFanOut, result.FanOut);
                sum += result.FanOut;
            }

            return new SubjectTreeStatistics(_count, _cache.Count, _insertCount, _removeCount, _matchCount,
                _matchCount == 0 ? 0 : (double)_cacheHitCount / _matchCount,
                maxFanOut, _cache.Count == 0 ? 0 : (double)sum / _cache.Count);
        }
    }

    private bool TryRemove(Subscription subscription)
    {
        if (!subscription.IsInTree)
        {
            return false;
        }

        _root.Remove(subscription);
        subscription.IsInTree = false;
        _removeCount++;
        _count--;
        OnChanged(subscription);
        return true;
    }

    private MatchResult Collect(ReadOnlySpan<byte> subject)
    {
        var key = subject.ToArray();
        if (SubjectRules.HasEmptyToken(subject))
        {
            return new MatchResult(key, [], [], [], []);
        }

        _collector.Begin(key);
        _forks.Clear();
        _root.Collect(subject, _collector, _forks);
        return _collector.ToResult(_generation);
    }

    private void OnChanged(Subscription subscription)
    {
        // A literal subscription concerns one cached subject; a pattern may concern any.
        if (SubjectRules.IsLiteral(subscription.Subject))
        {
            _cache.Remove(subscription.Subject);
        }
        else
        {
            _cache.Clear();
        }

        Volatile.Write(ref _generation, _generation + 1);
    }
}
