using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Backups;
using Bayou.Gateway.Peers.Routes;
using Bayou.Hosting.Clustering;

namespace Bayou.Hosting.Takeover;

/// <summary>
/// Lets the servers of a cluster agree on the one that takes over all their files. Each tells the others over the routes which servers nats-server had, which
/// of them the operator has given up, and which one it expects to take over: the one with the smallest id among the rest. That one begins when all the rest are
/// there and expect it. They must be a majority, so two parts of a cluster never both begin. Any thread.
/// </summary>
/// <param name="name">This server's name.</param>
/// <param name="peers">The ids of the servers that nats-server has known here.</param>
/// <param name="without">Names or ids of the servers to go on without.</param>
internal sealed class TakeoverPeers(string name, IReadOnlyList<string> peers, IReadOnlyList<string> without) : IRouteInfoExtension
{
    private const string PeersKey = "peers";
    private const string WithoutKey = "without";
    private const string ReaderKey = "reader";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Word> _heard = new(StringComparer.Ordinal);

    private readonly Dictionary<string, string> _likelyNames = Enumerable.Range(0, 100)
        .Select(number => string.Create(CultureInfo.InvariantCulture, $"{name.TrimEnd([.. "0123456789"])}{number}"))
        .Union("abcdefghiABCDEFGHI".Select(letter => $"{name[..^1]}{letter}"))
        .DistinctBy(ImportedSettings.IdOf).ToDictionary(ImportedSettings.IdOf, StringComparer.Ordinal);

    private bool _isDone;
    private bool _hasMetCluster;

    public string Name => name;

    /// <summary>Whether a server has been met whose cluster has formed without a takeover. Its streams are the ones that count.</summary>
    public bool HasMetOtherCluster
    {
        get
        {
            lock (_gate)
            {
                return _hasMetCluster && !_isDone;
            }
        }
    }

    /// <summary>The id of the server that this one has last told the others it expects.</summary>
    public string Announced { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = "";

    public JsonObject Describe() => new()
    {
        [PeerDescription.TakeoverKey] = new JsonObject
        {
            [PeersKey] = new JsonArray([.. peers.Select(static peer => JsonValue.Create(peer))]),
            [WithoutKey] = new JsonArray([.. without.Select(static server => JsonValue.Create(server))]),
            [ReaderKey] = Announced,
        },
    };

    public void OnPeer(RoutePeer peer, JsonElement description)
    {
        lock (_gate)
        {
            _isDone |= PeerDescription.NumberOf(description, PeerDescription.TakenOverKey) > 0;
            _hasMetCluster |= Guid.TryParse(PeerDescription.TextOf(description, PeerDescription.FormedKey), out var formed) && formed != Guid.Empty;
            if (PeerDescription.Find(description, PeerDescription.TakeoverKey, JsonValueKind.Object) is { } word)
            {
                _heard[peer.ServerId] = new Word(
                    peer.ServerName, TextsOf(word, PeersKey), TextsOf(word, WithoutKey), PeerDescription.TextOf(word, ReaderKey) ?? "");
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
            List<Word> words = [.. _heard.Values, new Word(name, peers, without, Reader: null)];
            var names = words.DistinctBy(static word => word.Name).ToDictionary(static word => ImportedSettings.IdOf(word.Name), static word => word.Name);
            var all = words.SelectMany(static word => word.Peers).Union(names.Keys).Order(StringComparer.Ordinal).ToList();
            var givenUp = words.SelectMany(static word => word.Without).ToList();
            var needed = all.Except(givenUp).Except(givenUp.Select(ImportedSettings.IdOf)).ToList();
            var (reader, missing) = (needed.FirstOrDefault() ?? "", needed.Except(names.Keys).ToList());
            var present = string.Join(", ", names.Values.Order(StringComparer.Ordinal));
            var obstacle = needed.Count * 2 <= all.Count ? $"for a majority of the {all.Count} servers: takeover {{ without }} leaves only {needed.Count}"
                : missing.Count > 0 ? $"for {string.Join(" and ", missing.Select(GuessName))} to start as Bayou; here are {present}. To go on without a "
                    + "server that is lost, set bayou { takeover { without: [ NAME ] } }"
                : names[reader] != name ? $"for {names[reader]}, which takes over the files of all servers"
                : words.Exists(word => word.Reader is { } other && other != reader && needed.Contains(ImportedSettings.IdOf(word.Name)))
                    ? "for the servers to find each other"
                : null;
            return new TakeoverOutlook(_isDone, reader, obstacle, obstacle is null ? [.. needed.Select(id => names[id])] : []);
        }
    }

    /// <summary>The files have only the hash of a server's name. Most names in a cluster differ in their last number or letter alone.</summary>
    private string GuessName(string id) => _likelyNames.GetValueOrDefault(id) ?? $"the server with the id {id}";

    private static string[] TextsOf(JsonElement word, string key) => PeerDescription.Find(word, key, JsonValueKind.Array) is { } list
        ? [.. list.EnumerateArray().Where(static item => item.ValueKind == JsonValueKind.String).Select(static item => item.GetString()!)]
        : [];

    private sealed record Word(string Name, IReadOnlyList<string> Peers, IReadOnlyList<string> Without, string? Reader);
}

/// <summary>How far the servers are with their takeover.</summary>
/// <param name="IsDone">Whether a server has been met that runs on what was taken over.</param>
/// <param name="Reader">The id of the server that is to take over.</param>
/// <param name="Obstacle">What this server waits for, after the word "Waiting"; null if it is to begin.</param>
/// <param name="Servers">Then, the names of the servers whose files it is to read.</param>
internal sealed record TakeoverOutlook(bool IsDone, string Reader, string? Obstacle, IReadOnlyList<string> Servers);
