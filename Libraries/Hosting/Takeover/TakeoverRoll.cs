using Bayou.Gateway.JetStream.Snapshots;

namespace Bayou.Hosting.Takeover;

/// <summary>Finds the servers that a takeover needs, from the words of those that are there. Servers are named by their ids, in order.</summary>
/// <remarks>
/// No route leads to another region of a super-cluster, so each region takes over its own streams. It must be sure to know them all: either half of all
/// servers are there, which have every committed entry of the metadata among them, or every absent one is known to be of another region.
/// </remarks>
internal sealed class TakeoverRoll
{
    /// <summary>Null without a gateway, or if a server cannot tell the homes.</summary>
    private readonly Dictionary<string, ServerHome>? _homes;

    public TakeoverRoll(List<TakeoverWord> words)
    {
        Present = words.DistinctBy(static word => word.Name).ToDictionary(static word => word.Id, StringComparer.Ordinal);
        _homes = words.TrueForAll(static word => word.Homes is not null) ? ServerHomes.Merge(words.SelectMany(static word => word.Homes!)) : null;
        var all = words.SelectMany(static word => word.Peers).Union(Present.Keys).Order(StringComparer.Ordinal).ToList();
        var givenUp = words.SelectMany(static word => word.Without).ToList();
        Near = all.FindAll(id => Present.ContainsKey(id) || HomeOf(id) != ServerHome.Elsewhere);
        Left = [.. Near.Except(givenUp).Except(givenUp.Select(ImportedSettings.IdOf))];

        var presentCount = Left.Count(Present.ContainsKey);
        var knowsAllStreams = _homes is not null && presentCount * 2 >= all.Count && (!GivesUpServers || presentCount * 2 > Near.Count);
        var holders = Left.FindAll(id => HomeOf(id) > ServerHome.Elsewhere);
        Needed = knowsAllStreams ? Left.FindAll(id => Present.ContainsKey(id) || holders.Contains(id)) : Left;
        Missing = [.. Needed.Except(Present.Keys)];

        // A server without streams may come while the reader is at work, and must not change the choice.
        Reader = (holders.Count > 0 ? holders : Needed).MaxBy(id => Present.GetValueOrDefault(id)?.FreeBytes ?? 0) ?? "";
    }

    public Dictionary<string, TakeoverWord> Present { get; }

    /// <summary>The servers that may be of this cluster.</summary>
    public List<string> Near { get; }

    /// <summary>Those of them that the operator has not given up.</summary>
    public List<string> Left { get; }

    /// <summary>Those of them whose files are read.</summary>
    public List<string> Needed { get; }

    /// <summary>Those of them that are not there.</summary>
    public List<string> Missing { get; }

    /// <summary>Those of them that count as servers of this cluster.</summary>
    public List<string> MissingHere => Missing.FindAll(id => _homes is null || HomeOf(id) == ServerHome.Here);

    /// <summary>The server that is to take over.</summary>
    public string Reader { get; }

    public bool HasMajority => Left.Count * 2 > Near.Count;

    /// <inheritdoc cref="TakeoverOutlook.GivesUpServers"/>
    public bool GivesUpServers => Left.Count < Near.Count;

    /// <inheritdoc cref="TakeoverOutlook.HasOtherRegions"/>
    public bool HasOtherRegions => _homes?.ContainsValue(ServerHome.Elsewhere) == true;

    /// <inheritdoc cref="TakeoverOutlook.MayWaitForOtherRegions"/>
    public bool MayWaitForOtherRegions => (!HasMajority || Missing.Count > 0) && !Missing.Exists(id => HomeOf(id) == ServerHome.Here);

    private ServerHome HomeOf(string id) => _homes?.GetValueOrDefault(id) ?? ServerHome.Unknown;
}

/// <summary>One server's account of itself and of its files.</summary>
/// <param name="Name">The server's name.</param>
/// <param name="Peers">The ids of the servers that nats-server has known there.</param>
/// <param name="Without">Names or ids of the servers to go on without.</param>
/// <param name="FreeBytes">The room on its disk.</param>
/// <param name="Reader">The id of the server that it expects to take over; null in this server's own word.</param>
/// <param name="Homes">See <see cref="TakeoverPeers.Homes"/>.</param>
internal sealed record TakeoverWord(
    string Name, IReadOnlyList<string> Peers, IReadOnlyList<string> Without, long FreeBytes, string? Reader, IReadOnlyDictionary<string, ServerHome>? Homes)
{
    public string Id => ImportedSettings.IdOf(Name);
}
