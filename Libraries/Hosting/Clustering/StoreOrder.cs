using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Peers.Routes;
using Bayou.Grains.Interfaces;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Decides which of the servers that share only a cluster id answers the clients of foreign servers. Each has its own store, and clients must find theirs
/// again. So servers are ordered by the identities of their stores, which outlast a restart, and a server that has met one earlier in the order leaves the
/// clients to it even while it is away.
/// </summary>
/// <param name="streaming">The options of the streaming side.</param>
/// <param name="store">The identity of the store; empty for a store that is about to join others, and so has no place in the order.</param>
/// <param name="start">When this server started.</param>
/// <param name="isMember">Whether the server of that name shares its channels with this one; such servers take turns among themselves.</param>
internal sealed class StoreOrder(StreamingOptions streaming, Guid store, DateTimeOffset start, Func<string, bool>? isMember = null) : IRouteInfoExtension
{
    private const string StoreKey = "store";

    /// <summary>Prefix of the place of a memory store. Such stores sort last, by age, and are not waited for, since they never come back.</summary>
    private const char InMemory = '~';

    /// <summary>The place that sorts after all stores on disk.</summary>
    private const string Last = "z";

    private readonly string _place = streaming.Store == StoreKind.Memory ? $"{InMemory}{start.ToUnixTimeMilliseconds():D15}{store:N}"
        : store == Guid.Empty ? Last
        : $"{store:N}";

    /// <summary>Stores that come before this one in the order (memory stores by server id), each with its node name, if it has one.</summary>
    private readonly ConcurrentDictionary<string, string?> _before = new(StringComparer.Ordinal);

    public bool IsFirst
    {
        get
        {
            foreach (var member in _before.Where(other => other.Value is { } name && isMember?.Invoke(name) == true))
            {
                _before.TryRemove(member);
            }

            return _before.IsEmpty;
        }
    }

    public JsonObject Describe() => new() { [StoreKey] = _place };

    public void OnPeer(RoutePeer peer, JsonElement description)
    {
        if (PeerDescription.TextOf(description, PeerDescription.ClusterKey) == streaming.ClusterId
            && PlaceOf(description) is { } other && string.CompareOrdinal(other, _place) < 0)
        {
            _before[other.StartsWith(InMemory) || other == Last ? peer.ServerId : other] = PeerDescription.TextOf(description, PeerDescription.MemberKey);
        }
    }

    public void OnPeerLost(RoutePeer peer) => _before.TryRemove(peer.ServerId, out _);

    /// <summary>A peer's place in the order; null if it has no store. Servers that form a cluster come first, and take turns among themselves.</summary>
    private static string? PlaceOf(JsonElement description) =>
        PeerDescription.TextOf(description, PeerDescription.NodeKey) is null ? PeerDescription.TextOf(description, StoreKey) : "";
}
