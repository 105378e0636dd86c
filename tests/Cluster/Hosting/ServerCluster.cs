using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Hosting;

/// <summary>Servers that form a cluster, each with a folder of its own that holds its configuration file and its data.</summary>
public sealed class ServerCluster : IAsyncDisposable
{
    private readonly string _directory;
    private readonly List<NodeSettings> _settings;
    private readonly List<ClusterNode> _nodes;

    private ServerCluster(string directory, IReadOnlyList<NodeSettings> nodes)
    {
        _directory = directory;
        _settings = [.. nodes];
        _nodes = [.. nodes.Select(node => Prepare(directory, node, nodes))];
    }

    public IReadOnlyList<ClusterNode> Nodes => _nodes;

    public ClusterNode this[string name] => Nodes.Single(node => node.Name == name);

    public IEnumerable<ClusterNode> Running => Nodes.Where(static node => node.IsRunning);

    /// <summary>Writes the configuration files of a cluster, and starts nothing.</summary>
    public static ServerCluster Prepare(string directory, IReadOnlyList<NodeSettings> nodes) => new(directory, nodes);

    /// <summary>Writes the configuration file of a node among others.</summary>
    public static ClusterNode Prepare(string directory, NodeSettings node, IReadOnlyList<NodeSettings> nodes)
    {
        var folder = Directory.CreateDirectory(Path.Combine(directory, node.Folder.Length > 0 ? node.Folder : node.Name)).FullName;
        var file = Path.Combine(folder, "bayou.conf");
        File.WriteAllText(file, node.ConfigurationFor(nodes));
        var launch = new ServerLaunch
        {
            Directory = folder,
            Port = node.ClientPort,
            MonitoringPort = node.MonitoringPort,
            ConfigurationFile = file,
            Flags = node.Flags,
            Wrapper = node.Wrapper,
        };
        return new ClusterNode(node.Name, node.Endpoint, launch, node.Data);
    }

    /// <summary>The same for three nodes on ports of the loopback address, a, b and c, with settings changed as wanted.</summary>
    public static ServerCluster PrepareThree(string directory, Func<NodeSettings, NodeSettings>? change = null)
    {
        NodeSettings[] nodes = [.. ((string[])["a", "b", "c"]).Select(static name => new NodeSettings { Name = name })];
        return Prepare(directory, change is null ? nodes : [.. nodes.Select(change)]);
    }

    /// <summary>Prepares three nodes and starts them.</summary>
    public static Task<ServerCluster> StartAsync(string directory, Func<NodeSettings, NodeSettings>? change = null) =>
        StartAsync(PrepareThree(directory, change));

    /// <summary>Prepares these nodes and starts them.</summary>
    public static Task<ServerCluster> StartAsync(string directory, IReadOnlyList<NodeSettings> nodes) => StartAsync(Prepare(directory, nodes));

    /// <summary>Writes the file of one node as it is to be once all nodes have a change.</summary>
    public void Configure(ClusterNode node, Func<NodeSettings, NodeSettings> change)
    {
        NodeSettings[] changed = [.. _settings.Select(change)];
        File.WriteAllText(node.ConfigurationFile, changed[_nodes.IndexOf(node)].ConfigurationFor(changed));
    }

    /// <summary>Starts one more node, which joins those that there are.</summary>
    public async Task<ClusterNode> JoinAsync(string name)
    {
        _settings.Add(new NodeSettings { Name = name, Peers = [] });
        var node = Prepare(_directory, _settings[^1], _settings);
        _nodes.Add(node);
        await node.StartAsync();
        return node;
    }

    /// <summary>Completes when every node runs and is ready.</summary>
    public async Task RestoreAsync()
    {
        foreach (var node in Nodes.Where(static node => !node.IsRunning))
        {
            await node.BeginAgainAsync();
        }

        // The servers share the processors.
        await Task.WhenAll(Nodes.Select(node => node.ReadyAsync(Nodes.Count * Timeouts.Long)));
    }

    /// <summary>Connects to one of the given nodes, and to the next of them when that one is gone.</summary>
    public static Task<NatsConnection> ConnectAsync(params IEnumerable<ClusterNode> nodes) =>
        NatsConnection.ConnectAsync([.. nodes.Select(static node => node.Endpoint)], reconnects: true);

    public IEnumerable<ClusterNode> Except(ClusterNode node) => Nodes.Where(other => other != node);

    /// <summary>Node that was the last one to log that it leads a channel.</summary>
    public ClusterNode LeaderOf(string channel) => Leaders().TryGetValue(channel, out var leader)
        ? leader
        : throw new InvalidOperationException($"Nobody has said that it leads channel {channel}.");

    /// <summary>For each channel the node that was the last one to log that it leads it.</summary>
    public IReadOnlyDictionary<string, ClusterNode> Leaders()
    {
        var leaders = new Dictionary<string, (ClusterNode Node, string Since)>(StringComparer.Ordinal);
        foreach (var node in Nodes)
        {
            foreach ((var channel, var since) in LedSince(node))
            {
                if (!leaders.TryGetValue(channel, out (ClusterNode, string Since) known) || StringComparer.Ordinal.Compare(since, known.Since) > 0)
                {
                    leaders[channel] = (node, since);
                }
            }
        }

        return leaders.ToDictionary(static led => led.Key, static led => led.Value.Node, StringComparer.Ordinal);
    }

    /// <summary>Logs of all nodes, for the report of a failure.</summary>
    public string Logs => string.Join("\n", Nodes.Select(static node => $"--- {node.Name}\n{node.Log}"));

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes)
        {
            await node.DisposeAsync();
        }
    }

    private static async Task<ServerCluster> StartAsync(ServerCluster cluster)
    {
        try
        {
            await cluster.RestoreAsync();
            return cluster;
        }
        catch (Exception)
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The channels with the time in the log's own form, which sorts as text; the nodes share one clock.</summary>
    private static IEnumerable<(string Channel, string Since)> LedSince(ClusterNode node)
    {
        const string leads = "Leads channel ";
        foreach (var line in node.Log.Replace("Leads stream ", leads + "*", StringComparison.Ordinal).Split('\n'))
        {
            var at = line.IndexOf(leads, StringComparison.Ordinal);
            if (at >= 0)
            {
                yield return (line[(at + leads.Length)..],
                    line[(line.IndexOf(']', StringComparison.Ordinal) + 1)..line.IndexOf("[DBG]", StringComparison.Ordinal)]);
            }
        }
    }
}
