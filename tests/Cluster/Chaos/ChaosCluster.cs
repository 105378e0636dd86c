using System.Diagnostics;
using System.Net;
using Bayou.ClusterTests.Disks;
using Bayou.ClusterTests.Hosting;
using Bayou.ClusterTests.Network;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos;

/// <summary>Three nodes. Where a fault needs that, each is a machine of its own as far as the network goes, or the disk, too.</summary>
internal sealed class ChaosCluster : IAsyncDisposable
{
    private const int ClientPort = 4222;
    private const int RoutePort = 6222;
    private const int MonitoringPort = 8222;
    private static readonly TimeSpan AdministrationPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan StartBudget = 3 * Timeouts.Long;
    private const long DiskBytes = 1200L << 20;

    private readonly TemporaryDirectory _directory = new();
    private readonly List<NetworkNamespace> _namespaces = [];
    private readonly List<LossyDisk> _disks = [];

    private NetworkSwitch? _network;
    private NodeSettings[] _settings = [];

    private ChaosCluster()
    {
    }

    public NetworkSwitch Network => _network ?? throw new InvalidOperationException("The nodes share the network of this machine.");

    /// <summary>One disk for each node, or none at all.</summary>
    public IReadOnlyList<LossyDisk> Disks => _disks;

    public IReadOnlyList<ClusterNode> Nodes { get; private set; } = [];

    /// <summary>Longest time until all nodes were ready after a restart.</summary>
    public TimeSpan SlowestStart { get; private set; }

    /// <summary>Reason why this machine cannot run such a cluster; null if it can.</summary>
    public static string? ReasonWhyNot(FaultScope scope) =>
        scope == FaultScope.Processes ? null
        : Environment.UserName != "root" ? "Making networks takes the rights of the administrator"
        : !TapDevice.IsAvailable ? "There is no /dev/net/tun"
        : !Programs.Have("ip") || !Programs.Have("nsenter") ? "ip or nsenter is not installed"
        : scope == FaultScope.Disks ? LossyDisk.ReasonWhyNot : null;

    /// <summary>Starts three nodes, whose files <paramref name="prepare"/> writes as <see cref="IChaosTarget.Prepare"/> does.</summary>
    public static async Task<ChaosCluster> StartAsync(
        Func<string, NodeSettings, IReadOnlyList<NodeSettings>, ClusterNode> prepare, FaultScope scope, Random random)
    {
        var cluster = new ChaosCluster();
        try
        {
            string[] names = ["a", "b", "c"];
            cluster._settings = scope == FaultScope.Processes
                ? [.. names.Select(static name => new NodeSettings { Name = name })]
                : await cluster.BuildAsync(names, hasDisks: scope == FaultScope.Disks, random);
            cluster.Nodes = [.. cluster._settings.Select(node => prepare(cluster._directory.Path, node, cluster._settings))];
            await cluster.RestoreAsync();
            return cluster;
        }
        catch (Exception)
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The port of a node at the switch.</summary>
    public static int PortOf(int node) => node + 1;

    /// <summary>Addresses for clients, beginning with the node <paramref name="first"/>.</summary>
    public IPEndPoint[] Servers(int first = 0) => [.. Enumerable.Range(first, Nodes.Count).Select(i => Nodes[i % Nodes.Count].Endpoint)];

    /// <summary>Waits until every node that should run is running and ready.</summary>
    public async Task RestoreAsync()
    {
        foreach (var node in Nodes.Where(static node => !node.IsRunning))
        {
            await node.BeginAgainAsync();
        }

        var begun = Stopwatch.GetTimestamp();
        await Task.WhenAll(Nodes.Select(static node => node.ReadyAsync(StartBudget)));
        var took = Stopwatch.GetElapsedTime(begun);
        if (took > SlowestStart)
        {
            SlowestStart = took;
        }
    }

    /// <summary>
    /// Removes a node from the cluster, which ends when the others have what it had. Asks again while it is refused, as where an earlier change is under way.
    /// </summary>
    public async Task RemoveAsync(ClusterNode node, int through)
    {
        string[] command = ["cluster", "remove", node.Name, "--no-wait"];
        var begun = Stopwatch.GetTimestamp();
        (var exitCode, var output) = await AdministerAsync(through, command);
        while (exitCode != 0)
        {
            if (Stopwatch.GetElapsedTime(begun) > StartBudget)
            {
                throw new InvalidOperationException($"{node.Name} could not be removed: {output}");
            }

            await Task.Delay(AdministrationPause);
            (exitCode, output) = await AdministerAsync(through, command);
        }
    }

    /// <summary>Runs a command of the program against a node.</summary>
    public Task<(int ExitCode, string Output)> AdministerAsync(int node, params IReadOnlyList<string> command) => Programs.TryAsync(
        [.. _settings[node].Wrapper, ServerProgram.Path, .. command, "--server", $"http://127.0.0.1:{_settings[node].MonitoringPort}"]);

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes)
        {
            await node.DisposeAsync();
        }

        foreach (var disk in _disks)
        {
            await disk.DisposeAsync();
        }

        if (_network is not null)
        {
            await _network.DisposeAsync();
        }

        foreach (var space in _namespaces)
        {
            await space.DisposeAsync();
        }

        _directory.Dispose();
    }

    private async Task<NodeSettings[]> BuildAsync(string[] names, bool hasDisks, Random random)
    {
        _network = await NetworkSwitch.StartAsync(new Random(random.Next()));
        var program = hasDisks ? await LossyDisk.CompileAsync(_directory.Path) : "";
        var settings = new List<NodeSettings>();
        foreach (var name in names)
        {
            (var space, var reason) = await NetworkNamespace.TryCreateAsync("chaos-" + name);
            _namespaces.Add(space ?? throw new InvalidOperationException(reason));
            var port = await Network.ConnectAsync(space);
            var folder = Directory.CreateDirectory(Path.Combine(_directory.Path, name)).FullName;
            if (hasDisks)
            {
                _disks.Add(await LossyDisk.CreateAsync(program, folder, DiskBytes));
            }

            settings.Add(new NodeSettings
            {
                Name = name,
                Data = "disk/store",
                Address = Network.AddressOf(port),
                ClientPort = ClientPort,
                RoutePort = RoutePort,
                MonitoringPort = MonitoringPort,
                Wrapper = space.Wrapper,
            });
        }

        return [.. settings];
    }
}
