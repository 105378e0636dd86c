using System.Globalization;
using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>Servers with one cluster id, joined by routes, each with channels of its own: two as a fixture, any number where a test starts them.</summary>
public sealed class PartitionedServers : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly List<NatsConnection> _connections = [];
    private readonly List<ServerProcess> _servers = [];
    private readonly List<string> _urls = [];

    public ServerProcess this[int number] => _servers[number];

    public async ValueTask InitializeAsync()
    {
        await StartAsync(["red", "red.>", "shared.a.>"]);
        await StartAsync(["blue", "blue.>", "shared.b.*", "shared.b.one"], 0);

        // Each must know the other one's subscriptions.
        (var here, var there) = (await ConnectAsync(_servers[0]), await ConnectAsync(_servers[1]));
        await EchoAsync(here, there);
        await EchoAsync(there, here);
    }

    /// <summary>Starts one more with these channels, and with routes to others by their numbers.</summary>
    public async Task<ServerProcess> StartAsync(string[] channels, params int[] routes)
    {
        var server = Begin(channels, routes);
        await server.ReadyAsync();
        return server;
    }

    /// <summary>Starts one that may not become ready.</summary>
    public ServerProcess Begin(string[] channels, params int[] routes)
    {
        var name = $"s{_servers.Count}";
        var configuration = _directory.File(name + ".conf");
        var text = new StringBuilder("bayou { wildcard_subscriptions: true }\nstreaming {\n  partitioning: true\n  store_limits {\n    channels {\n");
        foreach (var channel in channels)
        {
            text.Append(CultureInfo.InvariantCulture, $"      \"{channel}\" {{}}\n");
        }

        File.WriteAllText(configuration, text.Append("    }\n  }\n}\n").ToString());
        string[] told = routes.Length == 0 ? [] : ["-routes", string.Join(',', routes.Select(number => _urls[number]))];
        _urls.Add($"nats://127.0.0.1:{FreePort.Find()}");
        _servers.Add(ServerProcess.Begin(new ServerLaunch
        {
            Directory = _directory.File(name),
            Flags = ["-c", configuration, "-cluster", _urls[^1], "-cluster_name", "east", .. told],
        }));
        return _servers[^1];
    }

    public async Task<NatsConnection> ConnectAsync(ServerProcess server)
    {
        var connection = await NatsConnection.ConnectAsync(server.Port);
        _connections.Add(connection);
        return connection;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections)
        {
            await connection.DisposeAsync();
        }

        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }

        _directory.Dispose();
    }

    private static async Task EchoAsync(NatsConnection from, NatsConnection to)
    {
        var echo = UniqueName.Next("echo");
        to.Subscribe(echo, message => to.Publish(message.ReplyTo, "x"u8));
        await to.RoundTripAsync();
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await from.RequestAsync(echo, "x"u8)).IsNoResponders)
        {
            await Task.Delay(Timeouts.Silence / 40, timeout.Token);
        }
    }
}
