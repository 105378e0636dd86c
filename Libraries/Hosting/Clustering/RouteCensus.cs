using System.Collections.Immutable;
using Bayou.Gateway.Peers.Routes;
using Bayou.Replication;

namespace Bayou.Hosting.Clustering;

/// <summary>Counts the servers on the routes, for a cluster that the routes form. One thread writes; any thread reads.</summary>
/// <param name="survey">Returns the state of the configured routes.</param>
internal sealed class RouteCensus(Func<ConfiguredRoutes> survey)
{
    /// <summary>The obstacle of a server that has streams, and no store yet.</summary>
    public const string Takeover = "waits for the files of nats-server to be taken over";

    /// <summary>Servers that are meant to be members, by server id, each with the obstacle that keeps it out, if any.</summary>
    private volatile ImmutableDictionary<string, (string Name, string? Obstacle)> _servers = ImmutableDictionary<string, (string, string?)>.Empty;

    /// <summary>
    /// Counts the members found and expected. Servers on the routes that share no streams with this one, such as gateways and nats-servers, are not waited for.
    /// If the routes name no other server, this one is a cluster by itself; else a cluster has at least two.
    /// </summary>
    public Neighbours Count()
    {
        var (routes, servers) = (survey(), _servers);
        var strangers = routes.Reached.Count(server => !servers.ContainsKey(server));
        var expected = Math.Max(1, (routes.Count == 0 ? 1 : Math.Max(2, routes.Count + (routes.NamesItself ? 0 : 1))) - strangers);
        var obstacles = servers.Values.Where(static server => server.Obstacle is not null).Select(static server => $"{server.Name} {server.Obstacle}");
        return new Neighbours(
            [.. servers.Values.Where(static server => server.Obstacle is null).Select(static server => server.Name).Distinct().Order(StringComparer.Ordinal)],
            expected,
            [.. routes.Failures, .. obstacles])
        {
            IsTakeoverDue = servers.Values.Any(static server => server.Obstacle == Takeover),
        };
    }

    public void Add(string serverId, string name, string? obstacle = null) => _servers = _servers.SetItem(serverId, (name, obstacle));

    public void Remove(string serverId) => _servers = _servers.Remove(serverId);
}
