using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Announces this server's subscriptions to each other server over its connection: all of them when the peer joins, then the changes. For plain
/// subscriptions only the first and the last on a subject are announced; for a queue group every change is, since other servers weight their choice
/// by the number of members.
/// </summary>
/// <remarks>
/// One lock keeps the changes and their announcements in the same order. Nothing waits under it: lines are appended, and written from the thread
/// pool.
/// </remarks>
internal sealed class LocalInterest
{
    private readonly Lock _gate = new();

    /// <summary>Interest of clients, and of parts of this server that serve the whole cluster.</summary>
    private readonly InterestTable _cluster = new();

    /// <summary>Interest of parts of this server that serve its own clients, and also foreign servers' clients if this server was chosen for them.</summary>
    private readonly InterestTable _own = new();

    /// <summary>
    /// Subjects that clients of foreign servers are expected to publish to. Sent to every foreign server, whether or not this server was chosen to serve it.
    /// </summary>
    private readonly InterestTable _expected = new();

    /// <summary>Interest of parts of this server that serve its own clients, and those of its standbys.</summary>
    private readonly InterestTable _standbys = new();

    private readonly List<Peer> _peers = [];

    public void Add(byte[] account, Subscription subscription) => Change(account, subscription, delta: 1);

    public void Remove(byte[] account, Subscription subscription) => Change(account, subscription, delta: -1);

    /// <inheritdoc cref="SubjectRouter.Expect"/>
    public void Expect(byte[] account, ReadOnlySpan<byte> subject) => Change(_expected, InterestKey.Of(account, subject, default), delta: 1);

    /// <summary>Undoes one call of <see cref="Expect"/>.</summary>
    public void Forget(byte[] account, ReadOnlySpan<byte> subject) => Change(_expected, InterestKey.Of(account, subject, default), delta: -1);

    /// <summary>Announces all current interest to a peer, and from now on every change.</summary>
    public void Join(Peer peer)
    {
        lock (_gate)
        {
            _peers.Add(peer);
            InterestTable[] tables = [_cluster, _own, _expected, _standbys];
            var keys = tables.Where(table => IsTold(peer, table)).SelectMany(static table => table.Entries.Select(static entry => entry.Key));
            foreach (var key in keys.Distinct(Utf8KeyComparer.Instance))
            {
                Tell(peer, key, before: 0, WeightFor(peer, key));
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

    /// <summary>Starts or stops serving the clients of the server of a joined peer.</summary>
    public void Serve(Peer peer, bool isServed)
    {
        lock (_gate)
        {
            if (peer.IsServed == isServed)
            {
                return;
            }

            peer.IsServed = isServed;
            foreach ((var key, var weight) in _own.Entries)
            {
                var now = WeightFor(peer, key);
                Tell(peer, key, isServed ? now - weight : now + weight, now);
            }
        }
    }

    private void Change(byte[] account, Subscription subscription, int delta)
    {
        var table = (subscription is InternalSubscription own ? own.Scope : InterestScope.Cluster) switch
        {
            InterestScope.Cluster => _cluster,
            InterestScope.ThisServer => _own,
            InterestScope.WithStandbys => _standbys,
            _ => null,
        };
        if (table is not null)
        {
            Change(table, InterestKey.Of(account, subscription.Subject, subscription.QueueGroup), delta);
        }
    }

    private void Change(InterestTable table, byte[] key, int delta)
    {
        lock (_gate)
        {
            table.Change(key, delta);
            foreach (var peer in _peers)
            {
                if (IsTold(peer, table))
                {
                    var now = WeightFor(peer, key);
                    Tell(peer, key, now - delta, now);
                }
            }
        }
    }

    private bool IsTold(Peer peer, InterestTable table) =>
        table == _cluster || (table == _own ? peer.IsServed : table == _expected ? peer.IsForeign : !peer.IsForeign);

    private int WeightFor(Peer peer, byte[] key) =>
        _cluster.Weight(key) + (peer.IsServed ? _own.Weight(key) : 0) + (peer.IsForeign ? _expected : _standbys).Weight(key);

    private static void Tell(Peer peer, byte[] key, int before, int after)
    {
        InterestKey.Split(key, out var account, out var subject, out var queueGroup);
        var isChange = queueGroup.IsEmpty ? (before == 0) != (after == 0) : before != after;
        if (!isChange || peer.Rules?.Publish.Allow(subject) is false)
        {
            return;
        }

        var line = RouteWriter.InterestLine(account, subject, queueGroup, after);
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

/// <summary>How many subscriptions there are for each account, subject and queue group.</summary>
internal sealed class InterestTable
{
    private readonly Dictionary<byte[], int> _weights = new(Utf8KeyComparer.Instance);

    /// <summary>Every key (<see cref="InterestKey"/>) that has subscriptions, with their number.</summary>
    public IEnumerable<KeyValuePair<byte[], int>> Entries => _weights;

    public int Weight(byte[] key) => _weights.GetValueOrDefault(key);

    public void Change(byte[] key, int delta)
    {
        var weight = Weight(key) + delta;
        if (weight < 0)
        {
            throw new InvalidOperationException("More subscriptions ended than there were.");
        }

        if (weight == 0)
        {
            _weights.Remove(key);
        }
        else
        {
            _weights[key] = weight;
        }
    }
}
