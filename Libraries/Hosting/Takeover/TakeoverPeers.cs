using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.Peers.Routes;
using Bayou.Hosting.Clustering;

namespace Bayou.Hosting.Takeover;

/// <summary>
/// Lets the servers of a cluster agree on the one that takes over all their files. Each tells the others over the routes which servers nats-server had, which
/// of them the operator has given up, and which one it expects to take over: among the rest, the one with the most room on its disk. That one begins when all
/// the rest are there and expect it. They must be a majority, so two parts of a cluster never both begin. Any thread.
/// </summary>
/// <param name="name">This server's name.</param>
/// <param name="peers">The ids of the servers that nats-server has known here.</param>
/// <param name="without">Names or ids of the servers to go on without.</param>
/// <param name="freeBytes">The room on this server's disk.</param>
internal sealed class TakeoverPeers(string name, IReadOnlyList<string> peers, IReadOnlyList<string> without, long freeBytes) : IRouteInfoExtension
{
    private const string PeersKey = "peers";
    private const string WithoutKey = "without";
    private const string ReaderKey = "reader";
    private const string RoomKey = "room";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Word> _heard = new(StringComparer.Ordinal);

    private readonly Dictionary<string, string> _likelyNames = Enumerable.Range(0, 100)
        .Select(number => string.Create(CultureInfo.InvariantCulture, $"{name.TrimEnd([.. "0123456789"])}{number}"))
        .Union("abcdefghiABCDEFGHI".Select(letter => $"{name[..^1]}{letter}"))
        .DistinctBy(ImportedSettings.IdOf).ToDictionary(ImportedSettings.IdOf, StringComparer.Ordinal);

    private volatile MetCluster? _met;

    public string Name => name;

    /// <summary>The number of servers that nats-server has known here, in all clusters of a super-cluster.</summary>
    public int Count => peers.Count;

    /// <summary>The cluster of Bayou that this server is to join instead of waiting; null until one is met. One that was taken over comes first.</summary>
    public MetCluster? Met => _met;

    /// <summary>The id of the server that this one has last told the others it expects.</summary>
    public string Announced { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = "";

    public JsonObject Describe() => new()
    {
        [PeerDescription.TakeoverKey] = new JsonObject
        {
            [PeersKey] = new JsonArray([.. peers.Select(static peer => JsonValue.Create(peer))]),
            [WithoutKey] = new JsonArray([.. without.Select(static server => JsonValue.Create(server))]),
            [ReaderKey] = Announced,
            [RoomKey] = freeBytes,
        },
    };

    public void OnPeer(RoutePeer peer, JsonElement description)
    {
        lock (_gate)
        {
            _met = _met is { IsTakenOver: true } ? _met : ClusterOf(description) ?? _met;
            if (PeerDescription.Find(description, PeerDescription.TakeoverKey, JsonValueKind.Object) is { } word)
            {
                var (room, reader) = (PeerDescription.NumberOf(word, RoomKey), PeerDescription.TextOf(word, ReaderKey) ?? "");
                _heard[peer.ServerId] = new Word(peer.ServerName, TextsOf(word, PeersKey), TextsOf(word, WithoutKey), room, reader);
            }
        }
    }

    public void OnPeerLost(RoutePeer peer)
    {
        lock (_gate)
        {
            _heard.Remove(peer.ServerId);
        }
    }

    public TakeoverOutlook Look()
    {
        lock (_gate)
        {
            List<Word> words = [.. _heard.Values, new Word(name, peers, without, freeBytes, Reader: null)];
            var names = words.DistinctBy(static word => word.Name).ToDictionary(static word => ImportedSettings.IdOf(word.Name), static word => word.Name);
            var all = words.SelectMany(static word => word.Peers).Union(names.Keys).Order(StringComparer.Ordinal).ToList();
            var givenUp = words.SelectMany(static word => word.Without).ToList();
            var needed = all.Except(givenUp).Except(givenUp.Select(ImportedSettings.IdOf)).ToList();
            var reader = needed.MaxBy(RoomOf) ?? "";
            var missing = needed.Except(names.Keys).ToList();
            var present = string.Join(", ", names.Values.Order(StringComparer.Ordinal));
            var obstacle = needed.Count * 2 <= all.Count ? $"for a majority of the {all.Count} servers: takeover {{ without }} leaves only {needed.Count}"
                : missing.Count > 0 ? $"for {string.Join(" and ", missing.Select(GuessName))} to start as Bayou; here are {present}. To go on without a "
                    + "server that is lost, set bayou { takeover { without: [ NAME ] } }"
                : names[reader] != name ? $"for {names[reader]}, which takes over the files of all servers"
                : words.Exists(word => word.Reader is { } other && other != reader && needed.Contains(ImportedSettings.IdOf(word.Name)))
                    ? "for the servers to find each other"
                : null;
            var lenders = needed.Where(id => obstacle is null && id != reader).ToDictionary(id => names[id], RoomOf, StringComparer.Ordinal);
            return new TakeoverOutlook(reader, obstacle, lenders) { LacksServers = missing.Count > 0 || needed.Count * 2 <= all.Count };

            long RoomOf(string id) => words.Find(word => ImportedSettings.IdOf(word.Name) == id)?.FreeBytes ?? 0;
        }
    }

    /// <summary>The files have only the hash of a server's name. Most names in a cluster differ in their last number or letter alone.</summary>
    private string GuessName(string id) => _likelyNames.GetValueOrDefault(id) ?? $"the server with the id {id}";

    /// <summary>
    /// A server that has yet to join has no cluster to offer. Nor has one of an empty cluster, which it may have founded while the others still ran
    /// nats-server: that cluster gives way to the one that is taken over.
    /// </summary>
    private static MetCluster? ClusterOf(JsonElement description)
    {
        var isTakenOver = PeerDescription.NumberOf(description, PeerDescription.TakenOverKey) > 0;
        var isEmpty = PeerDescription.NumberOf(description, PeerDescription.EmptyKey) > 0;
        var formed = Guid.TryParse(PeerDescription.TextOf(description, PeerDescription.FormedKey), out var id) ? id : Guid.Empty;
        return formed != Guid.Empty && (isTakenOver || !isEmpty) ? new MetCluster(isEmpty ? Guid.Empty : formed, isTakenOver) : null;
    }

    private static string[] TextsOf(JsonElement word, string key) => PeerDescription.Find(word, key, JsonValueKind.Array) is { } list
        ? [.. list.EnumerateArray().Where(static item => item.ValueKind == JsonValueKind.String).Select(static item => item.GetString()!)]
        : [];

    private sealed record Word(string Name, IReadOnlyList<string> Peers, IReadOnlyList<string> Without, long FreeBytes, string? Reader);
}

/// <summary>How far the servers are with their takeover.</summary>
/// <param name="Reader">The id of the server that is to take over.</param>
/// <param name="Obstacle">What this server waits for, after the word "Waiting"; null if it is to begin.</param>
/// <param name="Lenders">Then, the names of the other servers whose files it is to read, each with the room on its disk.</param>
internal sealed record TakeoverOutlook(string Reader, string? Obstacle, IReadOnlyDictionary<string, long> Lenders)
{
    /// <summary>Whether the obstacle is that too few of nats-server's servers are there.</summary>
    public bool LacksServers { get; init; }
}

/// <summary>A cluster of Bayou on the same routes.</summary>
/// <param name="Awaited">Its id; empty if it has no streams, so that any other cluster is as good.</param>
/// <param name="IsTakenOver">Whether it was made from the files of nats-server.</param>
internal sealed record MetCluster(Guid Awaited, bool IsTakenOver);
