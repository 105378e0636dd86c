namespace Bayou.Gateway.Routing;

/// <summary>Numbers the connections of all kinds, and adds up the traffic of those to other servers. Any thread.</summary>
internal sealed class ConnectionLedger
{
    private readonly Lock _gate = new();
    private readonly HashSet<Peer> _open = [];
    private ConnectionTotals _closedTotals;
    private ConnectionTotals _closedLeafTotals;
    private ulong _lastId;

    public ConnectionId NextId() => new(Interlocked.Increment(ref _lastId));

    /// <summary>Includes a peer in the totals.</summary>
    public void Track(Peer peer)
    {
        lock (_gate)
        {
            _open.Add(peer);
        }
    }

    /// <summary>Lets go of a peer whose connection has ended. Its traffic stays in the totals.</summary>
    public void Forget(Peer peer)
    {
        lock (_gate)
        {
            if (_open.Remove(peer))
            {
                _closedTotals = _closedTotals.Add(ConnectionTotals.Of(peer));
                _closedLeafTotals = _closedLeafTotals.Add(peer is LeafPeer ? ConnectionTotals.Of(peer) : default);
            }
        }
    }

    /// <summary>The part of <see cref="GetPeerTotals"/> that leaf connections have.</summary>
    public ConnectionTotals GetLeafTotals()
    {
        lock (_gate)
        {
            return _open.OfType<LeafPeer>().Aggregate(_closedLeafTotals, static (sum, leaf) => sum.Add(ConnectionTotals.Of(leaf)));
        }
    }

    /// <summary>The traffic of all peers, open and closed.</summary>
    public ConnectionTotals GetPeerTotals()
    {
        lock (_gate)
        {
            return _open.Aggregate(_closedTotals, static (sum, peer) => sum.Add(ConnectionTotals.Of(peer)));
        }
    }
}
