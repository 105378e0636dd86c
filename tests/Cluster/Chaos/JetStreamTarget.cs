using System.Diagnostics;
using System.Net;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Chaos;

/// <summary>A server with the configuration file of nats-server, spoken to as JetStream, with three replicas.</summary>
/// <param name="name">Its name in reports.</param>
/// <param name="program">nats-server or Bayou.</param>
/// <param name="settings">More settings in <c>jetstream</c>.</param>
internal sealed class JetStreamTarget(string name, string program, string settings = "") : IChaosTarget
{
    private static readonly TimeSpan LeadTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    private readonly Dictionary<IPEndPoint, string> _nodes = [];

    /// <summary>With its defaults nats-server syncs every two minutes. It is known to lose messages when the power fails, which a good harness finds.</summary>
    public static JetStreamTarget NatsServer => new("nats-server", Programs.NatsServer ?? "nats-server");

    public string Name => name;

    /// <summary>Replays so far that came from another replica than they were meant to, since that one never became the leader.</summary>
    public int MisledReplays { get; private set; }

    public ClusterNode Prepare(string directory, NodeSettings node, IReadOnlyList<NodeSettings> nodes)
    {
        var folder = Directory.CreateDirectory(Path.Combine(directory, node.Name)).FullName;
        var file = Path.Combine(folder, "nats.conf");
        var routes = nodes.Where(other => other != node).Select(static other => $"\"nats-route://{other.Address}:{other.RoutePort}\"");
        File.WriteAllText(file, $$"""
            listen: {{node.Endpoint}}
            server_name: {{node.Name}}
            jetstream {
              store_dir: "{{Path.Combine(folder, node.Data)}}"
              {{settings}}
            }
            cluster {
              name: chaos
              listen: {{node.Address}}:{{node.RoutePort}}
              routes: [ {{string.Join(", ", routes)}} ]
            }
            """);
        var launch = new ServerLaunch
        {
            Program = program, IsStreaming = false, Directory = folder, Port = node.ClientPort, ConfigurationFile = file, Wrapper = node.Wrapper,
        };
        _nodes[node.Endpoint] = node.Name;
        return new ClusterNode(node.Name, node.Endpoint, launch, node.Data);
    }

    public async Task OpenChannelsAsync(IReadOnlyList<IPEndPoint> servers, IReadOnlyList<string> channels)
    {
        await using var connection = await NatsConnection.ConnectAsync(servers);
        foreach (var channel in channels)
        {
            await StreamApi.CreateAsync(connection, channel, servers.Count);
        }
    }

    public async Task<IChaosPublisher> ConnectAsync(string name, IReadOnlyList<IPEndPoint> servers) =>
        new StreamPublisher(await NatsConnection.ConnectAsync(servers, reconnects: true));

    /// <summary>The leader answers reads, so a server is made the leader to show what its own replica has.</summary>
    public async Task ReplayAsync(IPEndPoint server, string channel, byte[]? until, Action<ulong, ReadOnlyMemory<byte>> onMessage)
    {
        MisledReplays += await TryLeadAsync(server, channel) ? 0 : 1;
        await StreamApi.ReplayAsync(server, channel, onMessage);
    }

    public IEnumerable<StoredChannel>? ReadDisk(ClusterNode node) => null;

    public Task ScrubAsync(ClusterNode node) => Task.CompletedTask;

    private async Task<bool> TryLeadAsync(IPEndPoint server, string stream)
    {
        await using var connection = await NatsConnection.ConnectAsync([server]);
        for (var begun = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(begun) < LeadTimeout; await Task.Delay(Pause))
        {
            using var info = await StreamApi.AskAsync(connection, "STREAM.INFO." + stream, request: null);
            if (!info.RootElement.TryGetProperty("cluster", out var cluster))
            {
                return true; // The stream is gone, as the replay will show.
            }

            if (cluster.TryGetProperty("leader", out var leader) && leader.GetString() == _nodes[server])
            {
                return true;
            }

            await StreamApi.StepDownAsync(connection, "STREAM.LEADER.STEPDOWN." + stream, _nodes[server]);
        }

        return false;
    }
}
