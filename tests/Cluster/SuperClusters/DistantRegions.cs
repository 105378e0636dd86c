using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.ClusterTests.Network;
using Bayou.TestKit;
using NATS.Client.Core;
using Xunit;

namespace Bayou.ClusterTests.SuperClusters;

/// <summary>The clusters east, west and north, each in a network of its own, with a round trip of 80 ms between them. Clients are near to all.</summary>
internal sealed class DistantRegions : IAsyncDisposable
{
    public static readonly string[] Names = ["east", "west", "north"];

    private const int ClientPort = 4222;
    private const int RoutePort = 6222;
    private const int GatewayPort = 7222;

    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(40);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<NetworkNamespace> _namespaces = [];
    private readonly Dictionary<string, ClusterNode[]> _nodes = new(StringComparer.Ordinal);
    private readonly NetworkSwitch _network;

    private DistantRegions(NetworkSwitch network) => _network = network;

    public IReadOnlyList<ClusterNode> this[string region] => _nodes[region];

    public string Logs => string.Join("\n\n", _nodes.Values.SelectMany(static nodes => nodes).Select(static node => $"{node.Name}:\n{node.Log}"));

    /// <summary>Starts so many servers in each region, or skips the test on a machine that cannot make networks.</summary>
    public static async Task<DistantRegions> StartAsync(params int[] sizes)
    {
        if (ChaosCluster.ReasonWhyNot(FaultScope.Networks) is { } reason)
        {
            Assert.Skip($"{reason}; distant regions are not tested here.");
        }

        var regions = new DistantRegions(await NetworkSwitch.StartAsync(new Random(TestSeed.Value)));
        try
        {
            await regions.BuildAsync(sizes);
            await regions.RestoreAsync();
            return regions;
        }
        catch (Exception)
        {
            await regions.DisposeAsync();
            throw;
        }
    }

    /// <summary>A client that stays in its region, and comes back when that does.</summary>
    public NatsConnection Connect(string region) => Traffic.Connect(string.Join(',', _nodes[region].Select(static node => $"nats://{node.Endpoint}")));

    /// <summary>Loses all that two regions send each other, without a word to either.</summary>
    public void Cut(string one, string other)
    {
        _network.Cut(PortOf(one), PortOf(other));
        _network.Cut(PortOf(other), PortOf(one));
    }

    public void Isolate(string region) => Array.ForEach(Array.FindAll(Names, other => other != region), other => Cut(region, other));

    /// <summary>Kills all servers of a region. The others hear nothing of it, as when its power goes.</summary>
    public Task KillAsync(string region)
    {
        Isolate(region);
        return Task.WhenAll(_nodes[region].Select(static node => node.KillAsync()));
    }

    /// <summary>Heals all lines and starts the servers that do not run. Completes when each server reaches the other regions.</summary>
    public async Task RestoreAsync()
    {
        _network.Heal();
        _network.Disturb(Delay, jitter: TimeSpan.Zero, lossPercent: 0);
        await Task.WhenAll(_nodes.Values.SelectMany(static nodes => nodes).Where(static node => !node.IsRunning).Select(static node => node.StartAsync()));
        foreach (var node in _nodes.Values.SelectMany(static nodes => nodes))
        {
            await using var client = Traffic.Connect($"nats://{node.Endpoint}");
            await Traffic.UntilAsync($"the lines of {node.Name}", async () =>
                (await client.AskAsync("BAYOU.regions")).GetProperty("regions").EnumerateArray().All(static one => one.GetProperty("in_reach").GetBoolean()));
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes.Values.SelectMany(static nodes => nodes))
        {
            await node.DisposeAsync();
        }

        await _network.DisposeAsync();
        foreach (var space in _namespaces)
        {
            await space.DisposeAsync();
        }

        _directory.Dispose();
    }

    private static int PortOf(string region) => Array.IndexOf(Names, region) + 1;

    private async Task BuildAsync(int[] sizes)
    {
        foreach (var (region, size) in Names.Zip(sizes))
        {
            (var space, var reason) = await NetworkNamespace.TryCreateAsync(region);
            _namespaces.Add(space ?? throw new InvalidOperationException(reason));
            var address = _network.AddressOf(await _network.ConnectAsync(space));
            var others = Names.Zip(sizes).Select(other => $"{{ name: {other.First}, urls: [{Urls(other.First, other.Second, GatewayPort)}] }}");
            _nodes[region] = new ClusterNode[size];
            for (var i = 0; i < size; i++)
            {
                var folder = Directory.CreateDirectory(Path.Combine(_directory.Path, $"{region}{i}")).FullName;
                var launch = new ServerLaunch { Directory = folder, ConfigurationFile = Path.Combine(folder, "server.conf"), Wrapper = space.Wrapper };
                await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
                    server_name: {{region}}{{i}}
                    listen: "{{address}}:{{ClientPort + i}}"
                    jetstream { store_dir: store }
                    {{(size == 1 ? "" : $"cluster {{ name: {region}, listen: \"{address}:{RoutePort + i}\", routes: [{Urls(region, size, RoutePort)}] }}")}}
                    gateway { name: {{region}}, listen: "{{address}}:{{GatewayPort + i}}", gateways: [{{string.Join(", ", others)}}] }
                    """);
                _nodes[region][i] = new ClusterNode($"{region}{i}", new(address, ClientPort + i), launch);
            }
        }

        string Urls(string region, int size, int port) =>
            string.Join(", ", Enumerable.Range(port, size).Select(one => $"\"nats://{_network.AddressOf(PortOf(region))}:{one}\""));
    }
}
