using System.Collections.Concurrent;
using System.Net;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>
/// One cluster for all tests that leave it as they found it. They run one after the other, so that none meets with what another does to a node.
/// </summary>
[CollectionDefinition(Collection)]
public sealed class ThreeNodes : IAsyncDisposable, ICollectionFixture<ThreeNodes>
{
    /// <summary>The tests that share it.</summary>
    public const string Collection = "three nodes";

    private const int OpenedAtATime = 256;

    /// <summary>Two tenants, and clients that belong to none of them.</summary>
    private const string Accounts =
        """
        jetstream: enabled
        authorization { users: [ { user: guest, password: p } ] }
        no_auth_user: guest
        accounts {
          EAST { jetstream: enabled, users: [ { user: east, password: p } ] }
          WEST { jetstream: enabled, users: [ { user: west, password: p } ] }
        }

        """;

    private const string Limits = "store_limits { max_channels: 0, channels { 'idle.>': { max_inactivity: '1s' }, 'brief.>': { max_inactivity: '400ms' } } }";

    private readonly TemporaryDirectory _directory = new();
    private readonly ConcurrentBag<int> _routePorts = [];
    private ServerCluster? _cluster;

    /// <summary>Port of each node for the silos of the other servers.</summary>
    public IReadOnlyDictionary<string, int> SiloPorts { get; } = ((string[])["a", "b", "c"]).ToDictionary(static name => name, static _ => FreePort.Find());

    /// <summary>The cluster, with every node up.</summary>
    public async Task<ServerCluster> GetAsync()
    {
        _cluster ??= ServerCluster.PrepareThree(_directory.Path, Configure);
        await _cluster.RestoreAsync();
        return _cluster;
    }

    /// <summary>A channel that no other test uses. Those that begin with <c>idle</c>, <c>brief</c> and <c>once</c> have limits and policies.</summary>
    internal static string NewChannel(string kind) => $"{kind}.{UniqueName.Next("channel")}";

    /// <summary>New channels that all have a message.</summary>
    internal static async Task<string[]> OpenChannelsAsync(ServerCluster cluster, int count)
    {
        string[] channels = [.. Enumerable.Range(0, count).Select(static _ => UniqueName.Next("failover"))];
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        var client = await StanClient.ConnectAsync(connection);
        await Parallel.ForEachAsync(
            channels, new ParallelOptions { MaxDegreeOfParallelism = OpenedAtATime }, async (channel, _) => await client.PublishAsync(channel, "first"));
        await client.CloseAsync();
        return channels;
    }

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }

        _directory.Dispose();
    }

    /// <summary>A gateway to the cluster, not started yet.</summary>
    internal ClusterNode PrepareGateway(TemporaryDirectory directory)
    {
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("gateway.conf") };
        File.WriteAllText(launch.ConfigurationFile, ConfigureGateway(launch));
        return new ClusterNode("gateway", new IPEndPoint(IPAddress.Loopback, launch.Port), launch);
    }

    /// <summary>The configuration file of a gateway to the cluster.</summary>
    internal string ConfigureGateway(ServerLaunch gateway) => $$"""
        {{Accounts}}
        listen: 127.0.0.1:{{gateway.Port}}
        http: 127.0.0.1:{{gateway.MonitoringPort}}
        cluster { listen: "127.0.0.1:-1", routes: [ {{string.Join(", ", _routePorts.Select(static route => $"\"nats-route://127.0.0.1:{route}\""))}} ] }
        streaming { id: {{StanClient.Cluster}} }
        bayou { role: gateway }
        """;

    private NodeSettings Configure(NodeSettings node)
    {
        _routePorts.Add(node.RoutePort);
        return node with { MoreStreaming = Limits, More = Accounts + MoreOf(node) };
    }

    private string MoreOf(NodeSettings node) =>
        $"bayou {{ silo_port: {SiloPorts[node.Name]}, wildcard_subscriptions: true, channels {{ 'once.*': {{ deduplication_window: '10m' }} }} }}";
}
