using System.Runtime.InteropServices;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The members of one queue group, summed once for all leaves of this server. Each hears of all but those of its own cluster. Summing for each leaf would
/// take a million steps for one change, where a thousand leaves have members.
/// </summary>
internal sealed class LeafWeights
{
    private readonly Dictionary<byte[], long> _byOrigin = new(Utf8KeyComparer.Instance);
    private long _ofCluster;
    private long _ofLeaves;

    /// <summary>Counts members; <paramref name="origin"/> is their leaf cluster, or null for this cluster.</summary>
    public void Add(byte[]? origin, long count)
    {
        if (origin is null)
        {
            _ofCluster += count;
            return;
        }

        _ofLeaves += count;
        CollectionsMarshal.GetValueRefOrAddDefault(_byOrigin, origin, out _) += count;
    }

    /// <summary>The same as <see cref="InterestTable.WeightFor"/>, for a leaf connection whose other end is no hub.</summary>
    public int For(Peer leaf) =>
        (int)Math.Min(_ofCluster + (leaf.IsIsolated ? 0 : _ofLeaves - _byOrigin.GetValueOrDefault(leaf.Origin!)), InterestTable.MaxWeight);
}
