using System.Runtime.InteropServices;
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
/// <param name="hasLeaves">Whether the server may have leaf connections. Without them, the interest that only they would hear of is not counted.</param>
/// <param name="ways">The ways of replies in a super-cluster; null outside one.</param>
internal sealed class LocalInterest(bool hasLeaves = false, ReplyWays? ways = null)
{
    /// <summary>Parts of this server that serve its own clients, and also foreign servers' clients if this server was chosen for them.</summary>
    private static readonly InterestSource OwnServices = new(InterestScope.ThisServer);

    /// <summary>Subjects that clients of foreign servers are expected to publish to, whether or not this server was chosen to serve them.</summary>
    private static readonly InterestSource Expected = new(InterestScope.Expected);

    /// <summary>Parts of this server that serve its own clients and its leaves.</summary>
    private static readonly InterestSource LeafServices = new(InterestScope.OwnClients);

    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], InterestTable> _accounts = new(Utf8KeyComparer.Instance);

    /// <summary>The peers that hear of all accounts: routes, and the connections that other clusters have dialed.</summary>
    private readonly List<Peer> _routes = [];

    private readonly Dictionary<byte[], List<Peer>> _leaves = new(Utf8KeyComparer.Instance);
    private volatile bool _meetsShortAcks;

    public bool HasLeaves => hasLeaves;

    /// <summary>Whether the server asks leaves for the long subjects of acks, which name its domain, and would write them.</summary>
    public bool OffersLongAcks { get; init; }

    /// <summary>
    /// Whether all servers of the cluster do. Until then all keep the short subjects, since any of them may deliver a message and another get its ack.
    /// </summary>
    public bool HasLongAcks => OffersLongAcks && !_meetsShortAcks;

    public ReplyWays? Ways => ways;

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

    /// <summary>Counts one more or one less of the subjects that <see cref="SubjectRouter.OfferToLeaves"/> announces.</summary>
    public void OfferToLeaves(byte[] account, byte[] subject, int delta) => Change(account, new Interest(subject, QueueGroup: null), LeafServices, delta);

    /// <summary>The oldest route that <see cref="Peer.TakesRelayedAcks"/>; null if there is none.</summary>
    public Peer? FindAckTaker()
    {
        lock (_gate)
        {
            return _routes.Find(static route => route.TakesRelayedAcks);
        }
    }

    /// <summary>Announces all current interest to a peer, and from now on every change.</summary>
    public void Join(Peer peer)
    {
        lock (_gate)
        {
            (peer is LeafPeer leaf ? CollectionsMarshal.GetValueRefOrAddDefault(_leaves, leaf.Router.Account, out _) ??= [] : _routes).Add(peer);
            _meetsShortAcks |= peer.NeedsShortAcks;
            foreach (var (account, table) in TablesOf(peer))
            {
                Open(peer, account);
                foreach (var interest in table.All)
                {
                    Tell(peer, account, table, interest, label: null, delta: null);
                    foreach (var label in hasLeaves || peer is ClusterPeer ? table.LabelsFor(peer, interest) : [])
                    {
                        Tell(peer, account, table, interest, label, delta: null);
                    }
                }
            }
        }
    }

    /// <summary>Announces all interest again to another cluster, unless its connection has left.</summary>
    public void Repeat(ClusterPeer peer)
    {
        lock (_gate)
        {
            if (_routes.Remove(peer))
            {
                Join(peer);
            }
        }
    }

    public void Leave(Peer peer)
    {
        lock (_gate)
        {
            if (peer is not LeafPeer { Router.Account: var account })
            {
                _routes.Remove(peer);
                _meetsShortAcks = _routes.Exists(static route => route.NeedsShortAcks);
            }
            else if (_leaves.TryGetValue(account, out var leaves) && leaves.Remove(peer) && leaves.Count == 0)
            {
                _leaves.Remove(account);
            }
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
            foreach (var (account, table) in TablesOf(peer))
            {
                foreach (var interest in table.All)
                {
                    var count = table.CountOf(interest, OwnServices) + (peer is LeafPeer ? table.CountOf(interest, LeafServices) : 0);
                    if (count > 0)
                    {
                        Tell(peer, account, table, interest, OwnServices.LabelFor(peer), isServed ? count : -count);
                    }
                }
            }
        }
    }

    /// <summary>Sets <see cref="Peer.Carried"/> of a hub that has joined, and tells the hub and the routes what they gain or lose by that.</summary>
    public void Carry(LeafPeer hub, Peer[] routes)
    {
        lock (_gate)
        {
            var changed = routes.Except(hub.Carried).Concat(hub.Carried.Except(routes)).ToList();
            if (changed.Count == 0)
            {
                return;
            }

            (Peer Peer, byte[]? Label)[] listeners = [(hub, null), .. changed.Intersect(_routes).Select(route => (route, hub.Origin))];
            var before = (
                from account in TablesOf(hub)
                from interest in account.Value.All
                from listener in listeners
                select (Table: account.Value, interest, listener, Weight: account.Value.WeightFor(listener.Peer, interest, listener.Label))).ToList();
            hub.Carried = routes;
            foreach (var (table, interest, (peer, label), former) in before)
            {
                var weight = table.WeightFor(peer, interest, label);
                if (interest.QueueGroup is null ? weight > 0 != former > 0 : weight != former)
                {
                    Send(peer, hub.Router.Account, interest, label, weight);
                }
            }
        }
    }

    /// <summary>Null for a subscription that no peer will ever hear of: it is not counted, and costs neither memory nor the lock.</summary>
    private InterestSource? SourceOf(Subscription subscription) => subscription switch
    {
        InternalSubscription { Scope: InterestScope.Expected or InterestScope.Unannounced or InterestScope.Local } => null,
        InternalSubscription { Scope: InterestScope.OwnClients } => hasLeaves ? LeafServices : null,
        InternalSubscription own => new(own.Scope),
        PeerSubscription remote => hasLeaves || (ways is not null && remote.Peer is not ClusterPeer)
            ? new(InterestScope.Cluster, remote.Peer) { Origin = remote.Origin, IsOfMark = LoopMarks.IsMark(remote.Subject) }
            : null,
        _ => new(InterestScope.Cluster),
    };

    private KeyValuePair<byte[], InterestTable>[] TablesOf(Peer peer) =>
        peer is not LeafPeer { Router.Account: var account } ? [.. _accounts] : _accounts.TryGetValue(account, out var table) ? [new(account, table)] : [];

    private void Change(byte[] account, Interest interest, InterestSource source, int delta)
    {
        lock (_gate)
        {
            if (!_accounts.TryGetValue(account, out var table))
            {
                _accounts[account] = table = new InterestTable();
                foreach (var peer in _routes)
                {
                    Open(peer, account);
                }
            }

            table.Change(interest, source, delta);
            if (table.IsEmpty)
            {
                _accounts.Remove(account);
            }

            TellAll(_routes);
            if (_leaves.Count > 0 && _leaves.TryGetValue(account, out var leaves))
            {
                TellAll(leaves);
            }

            void TellAll(List<Peer> peers)
            {
                LeafWeights? weights = null;
                foreach (var peer in peers)
                {
                    if (!source.IsToldTo(peer))
                    {
                        continue;
                    }

                    if (interest.QueueGroup is not null && peer is LeafPeer { IsHub: false })
                    {
                        Send(peer, account, interest, label: null, (weights ??= table.WeighForLeaves(interest)).For(peer));
                    }
                    else
                    {
                        Tell(peer, account, table, interest, source.LabelFor(peer), delta);
                    }
                }
            }
        }
    }

    /// <summary>Announces interest that has changed by <paramref name="delta"/>; null for a peer that has heard of none yet.</summary>
    private static void Tell(Peer peer, byte[] account, InterestTable table, Interest interest, byte[]? label, int? delta)
    {
        // Plain interest changes with its first subscription and its last. So does that of a queue group for other clusters, which do not share its load.
        var isPlain = interest.QueueGroup is null || peer.Kind == ConnectionKind.SuperCluster;
        var weight = isPlain ? table.WeightFor(peer, interest, label, enough: Math.Max(delta ?? 0, 0) + 1) : table.WeightFor(peer, interest, label);
        var isChange = delta is null ? weight > 0 : !isPlain || weight == Math.Max(delta.Value, 0);
        if (isChange)
        {
            Send(peer, account, interest, label, weight);
        }
    }

    private static void Open(Peer peer, byte[] account) => Send(peer, (peer as ClusterPeer)?.OpeningOf(account));

    private static void Send(Peer peer, byte[] account, Interest interest, byte[]? label, int weight) =>
        Send(peer, LineFor(peer, account, interest, label, weight));

    private static void Send(Peer peer, byte[]? line)
    {
        if (line is null)
        {
            return;
        }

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

    /// <summary>The line in the format of the peer's kind; null if the peer may not send such messages.</summary>
    private static byte[]? LineFor(Peer peer, byte[] account, Interest interest, byte[]? label, int weight)
    {
        var (subject, queueGroup) = interest;
        if (peer is LeafPeer leaf)
        {
            return !LoopMarks.IsMark(subject) && !leaf.Subjects.MayAnnounce(subject) ? null
                : LeafWriter.InterestLine(subject, label ?? queueGroup, label is null ? weight : Math.Min(weight, 1));
        }

        if (peer is ClusterPeer cluster)
        {
            return cluster.Fence.KeptOut.Cover(subject) || queueGroup.AsSpan().StartsWith(ClusterPeer.AddressPrefix) ? null
                : RouteWriter.InterestLine(account, subject, label ?? queueGroup, Math.Min(weight, 1));
        }

        return peer.Rules?.Publish.Allow(subject) is false || queueGroup.AsSpan().SequenceEqual(AckRelay.Group) ? null
            : label is null ? RouteWriter.InterestLine(account, subject, queueGroup, weight)
            : RouteWriter.InterestLine(label, account, subject, queueGroup, weight);
    }
}
