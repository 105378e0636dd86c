using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Counts the subscriptions that this server knows by their source, and announces to each peer those that it is to hear of: all of them when it joins,
/// then the changes. For plain subscriptions only the first and the last on a subject are announced; for a queue group every change is, since other
/// servers weight their choice by the number of members.
/// </summary>
/// <remarks>
/// One lock keeps the changes and their announcements in the same order. Nothing waits under it: lines are appended, and written from the thread
/// pool.
/// </remarks>
internal sealed class LocalInterest
{
    /// <summary>Parts of this server that serve its own clients, and also foreign servers' clients if this server was chosen for them.</summary>
    private static readonly InterestSource OwnServices = new(InterestScope.ThisServer);

    /// <summary>Subjects that clients of foreign servers are expected to publish to, whether or not this server was chosen to serve them.</summary>
    private static readonly InterestSource Expected = new(InterestScope.Expected);

    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], InterestTable> _accounts = new(Utf8KeyComparer.Instance);
    private readonly List<Peer> _peers = [];

    public void Add(byte[] account, Subscription subscription) => Change(account, subscription, delta: 1);

    public void Remove(byte[] account, Subscription subscription) => Change(account, subscription, delta: -1);

    /// <summary>Counts more or fewer subscriptions like this one.</summary>
    public void Change(byte[] account, Subscription subscription, int delta)
    {
        if (delta != 0 && SourceOf(subscription) is { } source)
        {
            Change(account, new Interest(subscription.Subject, subscription.QueueGroup), source, delta);
        }
    }

    /// <inheritdoc cref="SubjectRouter.Expect"/>
    public void Expect(byte[] account, ReadOnlySpan<byte> subject) => Change(account, new Interest(subject.ToArray(), QueueGroup: null), Expected, delta: 1);

    /// <summary>Undoes one call of <see cref="Expect"/>.</summary>
    public void Forget(byte[] account, ReadOnlySpan<byte> subject) => Change(account, new Interest(subject.ToArray(), QueueGroup: null), Expected, delta: -1);

    /// <summary>Announces all current interest to a peer, and from now on every change.</summary>
    public void Join(Peer peer)
    {
        lock (_gate)
        {
            _peers.Add(peer);
            foreach (var (account, table) in _accounts)
            {
                foreach (var interest in table.All)
                {
                    Tell(peer, account, interest, before: 0, table.WeightFor(peer, interest));
                }
            }
        }
    }

    public void Leave(Peer peer)
    {
        lock (_gate)
        {
            _peers.Remove(peer);
        }
    }

    /// <summary>Starts or stops serving the clients of a peer that has joined.</summary>
    public void Serve(Peer peer, bool isServed)
    {
        lock (_gate)
        {
            if (peer.IsServed == isServed)
            {
                return;
            }

            peer.IsServed = isServed;
            foreach (var (account, table) in _accounts)
            {
                foreach (var interest in table.All)
                {
                    var (count, now) = (table.CountOf(interest, OwnServices), table.WeightFor(peer, interest));
                    Tell(peer, account, interest, isServed ? now - count : now + count, now);
                }
            }
        }
    }

    /// <summary>Null for a subscription that no peer will ever hear of: it is not counted, and costs neither memory nor the lock.</summary>
    private static InterestSource? SourceOf(Subscription subscription) => subscription switch
    {
        InternalSubscription { Scope: InterestScope.OwnClients or InterestScope.Expected } => null,
        InternalSubscription own => new(own.Scope),
        PeerSubscription { Peer: var peer } => Forwarding.IsFedByPeers(peer.Kind) ? new(InterestScope.Cluster, peer) : null,
        _ => new(InterestScope.Cluster),
    };

    private void Change(byte[] account, Interest interest, InterestSource source, int delta)
    {
        lock (_gate)
        {
            if (!_accounts.TryGetValue(account, out var table))
            {
                _accounts[account] = table = new InterestTable();
            }

            table.Change(interest, source, delta);
            if (table.IsEmpty)
            {
                _accounts.Remove(account);
            }

            foreach (var peer in _peers)
            {
                if (source.IsToldTo(peer))
                {
                    var now = table.WeightFor(peer, interest);
                    Tell(peer, account, interest, now - delta, now);
                }
            }
        }
    }

    private static void Tell(Peer peer, byte[] account, Interest interest, int before, int after)
    {
        var isChange = interest.QueueGroup is null ? (before == 0) != (after == 0) : before != after;
        if (!isChange || peer.Rules?.Publish.Allow(interest.Subject) is false)
        {
            return;
        }

        var line = RouteWriter.InterestLine(account, interest.Subject, interest.QueueGroup, after);
        peer.Trace?.OnSent(line);
        switch (peer.Outbound.Append(line))
        {
            case AppendResult.FlushOwed:
                peer.Outbound.FlushSoon();
                break;
            case AppendResult.Overflow:
                peer.Close(ClosedReason.SlowConsumerPendingBytes);
                break;
        }
    }
}
