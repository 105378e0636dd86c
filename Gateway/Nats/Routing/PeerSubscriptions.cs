using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Interest of another server in messages of this one. Changed by the read loop of its connection, read by anyone.</summary>
internal sealed class PeerSubscriptions(Peer peer)
{
    /// <summary>Tokens that fit into a client's line of the usual length.</summary>
    private const int MaxTokens = 2048;

    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], PeerSubscription> _byKey = new(Utf8KeyComparer.Instance);

    /// <summary>The leaf clusters that are a part of keys, each with the number of those.</summary>
    private readonly Dictionary<byte[], int> _origins = new(Utf8KeyComparer.Instance);

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _byKey.Count;
            }
        }
    }

    /// <summary>Whether a subject of a leaf or another cluster may go into the tree, where each of its tokens costs a node.</summary>
    public static bool IsShallow(ReadOnlySpan<byte> subject) => SubjectRules.CountTokens(subject) <= MaxTokens;

    /// <summary>Whether the other server, or a leaf of it, has subscribed to exactly this subject, rather than to a pattern that covers it.</summary>
    public bool Contains(ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup = default)
    {
        lock (_gate)
        {
            foreach (var origin in _origins.Keys)
            {
                if (_byKey.ContainsKey(InterestKey.Of(account, subject, queueGroup, origin)))
                {
                    return true;
                }
            }

            return _byKey.ContainsKey(InterestKey.Of(account, subject, queueGroup));
        }
    }

    /// <summary>Adds interest, or changes its weight. On a route, <paramref name="origin"/> names the leaf cluster that has it.</summary>
    public void Set(SubjectRouter router, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight, ReadOnlySpan<byte> origin = default)
    {
        // The next server would read this group as the name of the message's user.
        if (queueGroup.StartsWith(SubjectRules.UserGroupPrefix))
        {
            return;
        }

        lock (_gate)
        {
            var key = InterestKey.Of(router.Account, subject, queueGroup, peer.TakesInterestByOrigin ? origin : default);
            if (_byKey.TryGetValue(key, out var known))
            {
                Weigh(known, weight);
                foreach (var shadow in known.Shadows)
                {
                    Weigh(shadow, weight);
                }

                return;
            }

            var added = new PeerSubscription(peer, router, subject.ToArray(), queueGroup.IsEmpty ? null : queueGroup.ToArray())
            {
                Weight = weight,
                Origin = origin.IsEmpty ? peer.Origin : origin.ToArray(),
            };
            _byKey.Add(key, added);
            CountOrigin(added, delta: 1);
            Begin(added);
            Import(added);
        }
    }

    public void Remove(ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, ReadOnlySpan<byte> origin = default)
    {
        lock (_gate)
        {
            if (_byKey.Remove(InterestKey.Of(account, subject, queueGroup, origin), out var removed))
            {
                CountOrigin(removed, delta: -1);
                End(removed);
                Array.ForEach(removed.Shadows, End);
            }
        }
    }

    /// <summary>Updates the shadows in other accounts to match the current imports.</summary>
    public void RefreshImports()
    {
        lock (_gate)
        {
            foreach (var subscription in _byKey.Values)
            {
                Import(subscription);
            }
        }
    }

    public void Clear()
    {
        lock (_gate)
        {
            foreach (var account in _byKey.Values.GroupBy(static subscription => subscription.Router))
            {
                account.Key.Tree.Remove(account);
            }

            foreach (var removed in _byKey.Values)
            {
                removed.Router.CountInterest(removed, delta: -1);
                removed.Router.PassOn(removed, -removed.Count);
                Array.ForEach(removed.Shadows, End);
            }

            _byKey.Clear();
            _origins.Clear();
        }
    }

    public PeerSubscription[] Snapshot()
    {
        lock (_gate)
        {
            return [.. _byKey.Values];
        }
    }

    private static void Begin(PeerSubscription subscription)
    {
        subscription.Router.Stamp(subscription);
        subscription.Router.Tree.Insert(subscription);
        subscription.Router.CountInterest(subscription, delta: 1);
        subscription.Router.PassOn(subscription, subscription.Count);
        subscription.Router.Watches.OnSubscribed(subscription.Subject);
    }

    private static void End(PeerSubscription subscription)
    {
        subscription.Router.Tree.Remove(subscription);
        subscription.Router.CountInterest(subscription, delta: -1);
        subscription.Router.PassOn(subscription, -subscription.Count);
    }

    private static void Weigh(PeerSubscription subscription, int weight)
    {
        if (subscription.Weight != weight)
        {
            var before = subscription.Count;
            subscription.Weight = weight;
            subscription.Router.Tree.Refresh(subscription);
            subscription.Router.PassOn(subscription, subscription.Count - before);
        }
    }

    private void CountOrigin(PeerSubscription subscription, int delta)
    {
        if (peer.TakesInterestByOrigin && subscription.Origin is { } origin && (_origins[origin] = _origins.GetValueOrDefault(origin) + delta) == 0)
        {
            _origins.Remove(origin);
        }
    }

    /// <summary>Gives a leaf's interest its shadows in the accounts that its account imports from. A server on a route makes its own.</summary>
    private void Import(PeerSubscription subscription)
    {
        var (imports, before) = (subscription.Router.StreamImports, subscription.Shadows);
        if (peer.Kind != ConnectionKind.Leaf || (imports.Length == 0 && before.Length == 0) || LoopMarks.IsMark(subscription.Subject))
        {
            return;
        }

        subscription.Shadows =
            [.. imports.Select(import => Array.Find(before, shadow => shadow.Import == import) ?? import.Shadow(subscription)).OfType<PeerSubscription>()];
        Array.ForEach([.. subscription.Shadows.Except(before)], Begin);
        Array.ForEach([.. before.Except(subscription.Shadows)], End);
    }
}

/// <summary>Another server's interest in a subject of an account, standing for any number of its subscriptions.</summary>
internal sealed class PeerSubscription(Peer peer, SubjectRouter router, byte[] subject, byte[]? queueGroup) : Subscription(subject, queueGroup)
{
    private int _weight;

    public Peer Peer { get; } = peer;

    /// <summary>The router of the subscription's account.</summary>
    public SubjectRouter Router { get; } = router;

    /// <summary>The leaf cluster that has the interest, whether it is connected to this server or to the peer; null for interest of this cluster.</summary>
    public byte[]? Origin { get; init; }

    /// <summary>The import that brings a shadow its messages; null for interest in the account itself.</summary>
    public StreamImport? Import { get; init; }

    /// <summary>The shadows in other accounts. Guarded by the lock of the peer's subscriptions.</summary>
    public PeerSubscription[] Shadows { get; set; } = [];

    /// <summary>Members of the queue group that the other server has; 0 for plain interest.</summary>
    public int Weight
    {
        get => Volatile.Read(ref _weight);
        set => Volatile.Write(ref _weight, value);
    }

    /// <summary>The number of subscriptions that this one counts as. A server announces plain interest once, however many clients have it.</summary>
    public int Count => QueueGroup is null ? 1 : Weight;
}
