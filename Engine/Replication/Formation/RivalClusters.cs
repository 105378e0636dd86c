using Wire = Bayou.Replication.Peers.Wire;

namespace Bayou.Replication.Formation;

/// <summary>
/// Tracks other clusters on the same routes as this silo's. A cluster without channels gives way to one of higher rank: its silos start over with empty
/// directories and join that cluster. Clusters with channels stay as they are. Pure.
/// </summary>
internal sealed class RivalClusters
{
    /// <summary>Ticks for which a peer's formation message stays valid. Peers repeat theirs every second.</summary>
    private const int WordTicks = 30;

    /// <summary>Ticks to wait before giving way, so that a silo that was away can learn of channels that its cluster has created meanwhile.</summary>
    private const int DoubtTicks = 20;

    private readonly SortedDictionary<string, (ClusterRank Rank, long Tick)> _rivals = new(StringComparer.Ordinal);
    private readonly HashSet<Guid> _reported = [];
    private long _tick;
    private int _outrankedTicks;

    /// <summary>Records that a peer belongs to another cluster.</summary>
    public void OnWord(string peer, Wire.Formation word) => _rivals[peer] = (ClusterRank.Of(word), _tick);

    /// <summary>Forgets a peer that belongs to this cluster, or to none.</summary>
    public void Forget(string peer) => _rivals.Remove(peer);

    /// <summary>Whether any other cluster is known.</summary>
    public bool Exist => _rivals.Count > 0;

    /// <summary>A tick has passed. Returns a peer of the cluster that this silo has to give way to; null if it stays.</summary>
    public string? Tick(ClusterRank own)
    {
        _tick++;
        foreach (var stale in _rivals.Where(pair => _tick - pair.Value.Tick > WordTicks).ToList())
        {
            _rivals.Remove(stale.Key);
        }

        var better = own.HasChannels ? null : _rivals.FirstOrDefault(pair => pair.Value.Rank.CompareTo(own) > 0).Key;
        _outrankedTicks = better is null ? 0 : _outrankedTicks + 1;
        return _outrankedTicks > DoubtTicks ? better : null;
    }

    /// <summary>A peer of another cluster with channels, once for each such cluster; null if there is no news.</summary>
    public string? TakeNews() => _rivals.FirstOrDefault(pair => pair.Value.Rank.HasChannels && _reported.Add(pair.Value.Rank.Cluster)).Key;
}

/// <summary>Orders clusters: one with channels comes before an empty one, then the larger one, then by their ids.</summary>
internal readonly record struct ClusterRank(bool HasChannels, int Silos, Guid Cluster) : IComparable<ClusterRank>
{
    public static ClusterRank Of(Wire.Formation word) => new(word.HasChannels, word.Silos.Count, new Guid(word.Cluster.Span));

    public int CompareTo(ClusterRank other) => (HasChannels, Silos, Cluster).CompareTo((other.HasChannels, other.Silos, other.Cluster));
}
