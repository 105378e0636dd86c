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
    private const string HomesKey = "homes";
    private const string RefusalKey = "refusal";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, TakeoverWord> _heard = new(StringComparer.Ordinal);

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
                _heard[peer.ServerId] = new(peer.ServerName, TextsOf(word, PeersKey), TextsOf(word, WithoutKey), room, reader, HomesOf(word));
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
            var roll = new TakeoverRoll([.. _heard.Values, new(name, peers, without, freeBytes, Reader: null, Homes)]);
            var refusal = FindRefusal(roll);
            var obstacle = refusal ?? FindAbsence(roll) ?? FindOtherReader(roll);
            var lenders = roll.Needed.Where(id => obstacle is null && id != roll.Reader).Select(id => roll.Present[id]);
            return new TakeoverOutlook(roll.Reader, obstacle, lenders.ToDictionary(static word => word.Name, static word => word.FreeBytes))
            {
                MayWaitForOtherRegions = refusal is null && roll.MayWaitForOtherRegions,
                LacksServers = refusal is null && roll is { HasMajority: true, MissingHere: [_, ..] },
                HasOtherRegions = roll.HasOtherRegions,
                GivesUpServers = roll.GivesUpServers,
            };
        }
    }

    private string? FindRefusal(TakeoverRoll roll) =>
        _refusals.Keys.FirstOrDefault(server => roll.Needed.Contains(ImportedSettings.IdOf(server))) is { } refuser
            ? $"for {refuser} to start again, since it has refused the takeover: {_refusals[refuser]}"
            : null;

    private string? FindAbsence(TakeoverRoll roll)
    {
        if (!roll.HasMajority)
        {
            return $"for a majority of the {roll.Near.Count} servers: takeover {{ without }} leaves only {roll.Left.Count}";
        }

        var present = string.Join(", ", roll.Present.Values.Select(static word => word.Name).Order(StringComparer.Ordinal));
        if (roll.MissingHere is [_, ..] own)
        {
            return $"for {GuessNames(own)} to start as Bayou; here are {present}";
        }

        return roll.Missing.Count > 0 ? $"for {GuessNames(roll.Missing)}, whose region is not known, to start as Bayou; here are {present}" : null;
    }

    /// <summary>Once all servers are there: why this one is not to begin.</summary>
    private string? FindOtherReader(TakeoverRoll roll) =>
        roll.Present[roll.Reader].Name is var reader && reader != name ? $"for {reader}, which takes over the files of all servers"
        : _heard.Values.Any(word => word.Reader != roll.Reader && roll.Needed.Contains(word.Id)) ? "for the servers to find each other"
        : null;

    /// <summary>The files have only the hash of a server's name. Most names in a cluster differ in their last number or letter alone.</summary>
    private string GuessNames(List<string> ids) => string.Join(" and ", ids.Select(id => _likelyNames.GetValueOrDefault(id) ?? $"the server with the id {id}"));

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
}

/// <summary>How far the servers are with their takeover.</summary>
/// <param name="Reader">The id of the server that is to take over.</param>
/// <param name="Obstacle">What this server waits for, after the word "Waiting"; null if it is to begin.</param>
/// <param name="Lenders">Then, the names of the other servers whose files it is to read, each with the room on its disk.</param>
internal sealed record TakeoverOutlook(string Reader, string? Obstacle, IReadOnlyDictionary<string, long> Lenders)
{
    /// <summary>Servers are absent for a while in every takeover: they start one by one, and the reader restarts on its new store.</summary>
    private static readonly TimeSpan UsualAbsence = TimeSpan.FromMinutes(2);

    /// <summary>Whether this server waits for others of its cluster to start.</summary>
    public bool LacksServers { get; init; }

    /// <summary>Whether too few of nats-server's servers are there, and none of the missing ones is known to be of this cluster.</summary>
    public bool MayWaitForOtherRegions { get; init; }

    /// <summary>Whether some streams are of other regions.</summary>
    public bool HasOtherRegions { get; init; }

    /// <summary>Whether the operator has given up a server that may have streams of this cluster.</summary>
    public bool GivesUpServers { get; init; }

    /// <summary>The end of the log line of a server that has waited so long for the same thing.</summary>
    public string AdviseAfter(TimeSpan waited) =>
        LacksServers && waited >= UsualAbsence ? ". To go on without a server that is lost, set bayou { takeover { without: [ NAME ] } }" : "";
}

/// <summary>A cluster of Bayou on the same routes.</summary>
/// <param name="Awaited">Its id; empty if it has no streams, so that any other cluster is as good.</param>
/// <param name="IsTakenOver">Whether it was made from the files of nats-server.</param>
internal sealed record MetCluster(Guid Awaited, bool IsTakenOver);
