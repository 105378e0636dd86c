using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Interest of another server in messages of this one. Changed by the read loop of its connection, read by anyone.</summary>
internal sealed class PeerSubscriptions(Peer peer)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], PeerSubscription> _byKey = new(Utf8KeyComparer.Instance);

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

    /// <summary>Whether the other server has subscribed to exactly this subject, rather than to a pattern that covers it.</summary>
    public bool Contains(ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject)
    {
        lock (_gate)
        {
            return _byKey.ContainsKey(InterestKey.Of(account, subject, default));
        }
    }

    /// <summary>Adds interest, or changes its weight.</summary>
    public void Set(SubjectRouter router, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight)
    {
        lock (_gate)
        {
            var key = InterestKey.Of(router.Account, subject, queueGroup);
            if (_byKey.TryGetValue(key, out var known))
            {
                if (known.Weight == weight)
                {
                    return;
                }

                var before = known.Count;
                known.Weight = weight;
                router.Tree.Refresh(known);
                router.PassOn(known, known.Count - before);
                return;
            }

            var added = new PeerSubscription(peer, router, subject.ToArray(), queueGroup.IsEmpty ? null : queueGroup.ToArray()) { Weight = weight };
            _byKey.Add(key, added);
            router.Tree.Insert(added);
            router.PassOn(added, added.Count);
            router.Watches.OnSubscribed(added.Subject);
        }
    }

    public void Remove(ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup)
    {
        lock (_gate)
        {
            if (_byKey.Remove(InterestKey.Of(account, subject, queueGroup), out var removed))
            {
                removed.Router.Tree.Remove(removed);
                removed.Router.PassOn(removed, -removed.Count);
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
                removed.Router.PassOn(removed, -removed.Count);
            }

            _byKey.Clear();
        }
    }

    public PeerSubscription[] Snapshot()
    {
        lock (_gate)
        {
            return [.. _byKey.Values];
        }
    }
}

/// <summary>Another server's interest in a subject of an account, standing for any number of its subscriptions.</summary>
internal sealed class PeerSubscription(Peer peer, SubjectRouter router, byte[] subject, byte[]? queueGroup) : Subscription(subject, queueGroup)
{
    private int _weight;

    public Peer Peer { get; } = peer;

    /// <summary>The router of the subscription's account.</summary>
    public SubjectRouter Router { get; } = router;

    /// <summary>Members of the queue group that the other server has; 0 for plain interest.</summary>
    public int Weight
    {
        get => Volatile.Read(ref _weight);
        set => Volatile.Write(ref _weight, value);
    }

    /// <summary>The number of subscriptions that this one counts as. A server announces plain interest once, however many clients have it.</summary>
    public int Count => QueueGroup is null ? 1 : Weight;
}
