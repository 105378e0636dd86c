using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Numbers the connections of all kinds, and adds up the traffic of those to other servers. Any thread.</summary>
internal sealed class ConnectionLedger
{
    private readonly Lock _gate = new();
    private readonly HashSet<Peer> _open = [];
    private readonly Dictionary<ConnectionKind, ConnectionTotals> _closed = [];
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

    /// <summary>Forgets a peer whose connection has ended. Its traffic stays in the totals.</summary>
    public void Forget(Peer peer)
    {
        lock (_gate)
        {
            if (_open.Remove(peer))
            {
                _closed[peer.Kind] = _closed.GetValueOrDefault(peer.Kind).Add(ConnectionTotals.Of(peer));
            }
        }
    }

    /// <summary>The traffic of the peers of one kind, open and closed; or of all.</summary>
    public ConnectionTotals GetPeerTotals(ConnectionKind? kind = null)
    {
        lock (_gate)
        {
            return _open.Where(peer => (kind ?? peer.Kind) == peer.Kind).Select(ConnectionTotals.Of)
                .Concat(_closed.Where(closed => (kind ?? closed.Key) == closed.Key).Select(static closed => closed.Value))
                .Aggregate(default(ConnectionTotals), static (sum, totals) => sum.Add(totals));
        }
    }
}
