using System.Collections.Concurrent;

namespace Bayou.Hosting.Clustering;

/// <summary>Which of the servers that this one has routes to hold its encryption key. Any thread.</summary>
internal sealed class PeerKeys
{
    private readonly ConcurrentDictionary<string, (string Node, bool HasKey)> _peers = new(StringComparer.Ordinal);

    /// <summary>The nodes that have the same key as this server.</summary>
    public IEnumerable<string> Holders => _peers.Values.Where(static peer => peer.HasKey).Select(static peer => peer.Node);

    /// <summary>Whether a running server has another key, or none.</summary>
    public bool AnyDiffers => _peers.Values.Any(static peer => !peer.HasKey);

    public void Set(string serverId, string node, bool hasKey) => _peers[serverId] = (node, hasKey);

    public void Remove(string serverId) => _peers.TryRemove(serverId, out _);
}
