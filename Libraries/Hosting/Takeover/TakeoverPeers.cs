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
/// <remarks>
/// No route leads to another region of a super-cluster, so each region takes over its own streams. It must be sure to know them all: either half of all
/// servers are there, which have every committed entry of the metadata among them, or every absent one is known to be of another region.
/// </remarks>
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
    private const string HomesKey = "homes";
    private const string RefusalKey = "refusal";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Word> _heard = new(StringComparer.Ordinal);

    /// <summary>The reasons of the servers that have refused, by their names. They outlast the routes, until such a server is back.</summary>
    private readonly SortedDictionary<string, string> _refusals = new(StringComparer.Ordinal);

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

    /// <summary>Why this server refuses the takeover and ends; empty if it does not.</summary>
    public string Refusal { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = "";

    /// <summary>The homes of the servers that have streams, by their ids; null without a gateway, or if this server cannot tell.</summary>
    public IReadOnlyDictionary<string, ServerHome>? Homes { get; init; }

    public JsonObject Describe() => new()
    {
        [PeerDescription.TakeoverKey] = new JsonObject
        {
            [PeersKey] = new JsonArray([.. peers.Select(static peer => JsonValue.Create(peer))]),
            [WithoutKey] = new JsonArray([.. without.Select(static server => JsonValue.Create(server))]),
            [ReaderKey] = Announced,
            [RoomKey] = freeBytes,
            [HomesKey] = Homes is null ? null : new JsonObject(Homes.Select(static home => KeyValuePair.Create(home.Key, (JsonNode?)(int)home.Value))),
            [RefusalKey] = Refusal,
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
                _heard[peer.ServerId] = new Word(peer.ServerName, TextsOf(word, PeersKey), TextsOf(word, WithoutKey), room, reader, HomesOf(word));
                _refusals.Remove(peer.ServerName);
                if (PeerDescription.TextOf(word, RefusalKey) is { Length: > 0 } refusal)
                {
                    _refusals[peer.ServerName] = refusal;
                }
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
            List<Word> words = [.. _heard.Values, new Word(name, peers, without, freeBytes, Reader: null, Homes)];
            var names = words.DistinctBy(static word => word.Name).ToDictionary(static word => ImportedSettings.IdOf(word.Name), static word => word.Name);
            var homes = words.TrueForAll(static word => word.Homes is not null) ? ServerHomes.Merge(words.SelectMany(static word => word.Homes!)) : null;
            var all = words.SelectMany(static word => word.Peers).Union(names.Keys).Order(StringComparer.Ordinal).ToList();
            var near = all.FindAll(id => names.ContainsKey(id) || HomeOf(id) != ServerHome.Elsewhere);
            var givenUp = words.SelectMany(static word => word.Without).ToList();
            var left = near.Except(givenUp).Except(givenUp.Select(ImportedSettings.IdOf)).ToList();
            var (presentCount, givesUp) = (left.Count(names.ContainsKey), left.Count < near.Count);
            var knowsAllStreams = homes is not null && presentCount * 2 >= all.Count && (!givesUp || presentCount * 2 > near.Count);
            var holders = left.FindAll(id => HomeOf(id) > ServerHome.Elsewhere);
            var needed = knowsAllStreams ? left.FindAll(id => names.ContainsKey(id) || holders.Contains(id)) : left;

            // A server without streams may come while the reader is at work, and must not change the choice.
            var reader = (holders.Count > 0 ? holders : needed).MaxBy(RoomOf) ?? "";
            var missing = needed.Except(names.Keys).ToList();
            var ownMissing = homes is null ? missing : missing.FindAll(id => HomeOf(id) == ServerHome.Here);
            var present = string.Join(", ", names.Values.Order(StringComparer.Ordinal));
            var refuser = _refusals.Keys.FirstOrDefault(server => needed.Contains(ImportedSettings.IdOf(server)));
            var lacksMajority = left.Count * 2 <= near.Count;
            var obstacle = refuser is not null ? $"for {refuser} to start again, since it has refused the takeover: {_refusals[refuser]}"
                : lacksMajority ? $"for a majority of the {near.Count} servers: takeover {{ without }} leaves only {left.Count}"
                : ownMissing.Count > 0 ? $"for {string.Join(" and ", ownMissing.Select(GuessName))} to start as Bayou; here are {present}. To go on without a "
                    + "server that is lost, set bayou { takeover { without: [ NAME ] } }"
                : missing.Count > 0 ? $"for {string.Join(" and ", missing.Select(GuessName))}, whose region is not known, to start as Bayou; here are {present}"
                : names[reader] != name ? $"for {names[reader]}, which takes over the files of all servers"
                : words.Exists(word => word.Reader is { } other && other != reader && needed.Contains(ImportedSettings.IdOf(word.Name)))
                    ? "for the servers to find each other"
                : null;
            var lenders = needed.Where(id => obstacle is null && id != reader).ToDictionary(id => names[id], RoomOf, StringComparer.Ordinal);
            return new TakeoverOutlook(reader, obstacle, lenders)
            {
                MayWaitForOtherRegions = refuser is null && (lacksMajority || missing.Count > 0) && !missing.Exists(id => HomeOf(id) == ServerHome.Here),
                HasOtherRegions = homes?.ContainsValue(ServerHome.Elsewhere) == true,
                GivesUpServers = givesUp,
            };

            ServerHome HomeOf(string id) => homes?.GetValueOrDefault(id) ?? ServerHome.Unknown;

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

    private static Dictionary<string, ServerHome>? HomesOf(JsonElement word) => PeerDescription.Find(word, HomesKey, JsonValueKind.Object) is { } homes
        ? ServerHomes.Merge(homes.EnumerateObject().Select(home => KeyValuePair.Create(home.Name, (ServerHome)PeerDescription.NumberOf(homes, home.Name))))
        : null;

    private sealed record Word(
        string Name, IReadOnlyList<string> Peers, IReadOnlyList<string> Without, long FreeBytes, string? Reader,
        IReadOnlyDictionary<string, ServerHome>? Homes);
}

/// <summary>How far the servers are with their takeover.</summary>
/// <param name="Reader">The id of the server that is to take over.</param>
/// <param name="Obstacle">What this server waits for, after the word "Waiting"; null if it is to begin.</param>
/// <param name="Lenders">Then, the names of the other servers whose files it is to read, each with the room on its disk.</param>
internal sealed record TakeoverOutlook(string Reader, string? Obstacle, IReadOnlyDictionary<string, long> Lenders)
{
    /// <summary>Whether too few of nats-server's servers are there, and none of the missing ones is known to be of this cluster.</summary>
    public bool MayWaitForOtherRegions { get; init; }

    /// <summary>Whether some streams are of other regions.</summary>
    public bool HasOtherRegions { get; init; }

    /// <summary>Whether the operator has given up a server that may have streams of this cluster.</summary>
    public bool GivesUpServers { get; init; }
}

/// <summary>A cluster of Bayou on the same routes.</summary>
/// <param name="Awaited">Its id; empty if it has no streams, so that any other cluster is as good.</param>
/// <param name="IsTakenOver">Whether it was made from the files of nats-server.</param>
internal sealed record MetCluster(Guid Awaited, bool IsTakenOver);
