using Bayou.TestKit;

namespace Bayou.MqttTests;

/// <summary>A JetStream cluster from the files of nats-server, with an MQTT port at each server.</summary>
internal sealed class ThreeServers : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _routes = [FreePort.Find(), FreePort.Find(), FreePort.Find()];

    public List<int> Ports { get; } = [];

    public List<ServerProcess> Servers { get; } = [];

    /// <summary>More settings at the top level.</summary>
    public string More { get; init; } = "";

    public async Task StartAsync()
    {
        foreach (var (index, route) in _routes.Index())
        {
            await BeginAsync(route, $"jetstream {{ store_dir: \"{_directory.File($"store{index}")}\" }}");
        }

        await Task.WhenAll(Servers.Select(static server => server.ReadyAsync()));
    }

    public async Task AddGatewayAsync() => await (await BeginAsync(FreePort.Find(), "jetstream: true, bayou { role: gateway }")).ReadyAsync();

    /// <summary>Kills a server, and waits until the others can write to the three streams of MQTT again. A failure there ends a connection.</summary>
    public async Task KillAsync(int index)
    {
        await Servers[index].KillAsync();
        foreach (var other in (int[])[(index + 1) % 3, (index + 2) % 3])
        {
            await Eventually.HoldsAsync(async () =>
            {
                using var probe = await ConnectAsync(other, new Hello());
                await probe.SendAsync(probe.EncodePublish("probe", "", qos: 1, id: 1, flags: 1));
                return await probe.ReadAsync() is (Wire.PubAck, _);
            });
        }
    }

    public async Task StartAgainAsync(int index)
    {
        await Servers[index].DisposeAsync();
        Servers[index] = await Servers[index].StartAgainAsync();
    }

    /// <summary>Connects to one server, or with null to any, as soon as that succeeds.</summary>
    public async Task<Wire> ConnectAsync(int? index, Hello hello)
    {
        Wire? wire = null;
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                wire?.Dispose();
                wire = await Wire.ConnectAsync(Ports[index ?? Random.Shared.Next(Ports.Count)], hello, code: null);
                return wire.ConnAck[1] == 0;
            }
            catch (Exception exception) when (exception is IOException or System.Net.Sockets.SocketException)
            {
                return false;
            }
        });
        return wire!;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in Servers)
        {
            await server.DisposeAsync();
        }

        _directory.Dispose();
    }

    private async Task<ServerProcess> BeginAsync(int route, string role)
    {
        Ports.Add(FreePort.Find());
        var urls = string.Join(", ", _routes.Select(static port => $"\"nats://127.0.0.1:{port}\""));
        var launch = new ServerLaunch { Directory = _directory.Path, ConfigurationFile = _directory.File($"{Servers.Count}.conf") };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            server_name: s{{Servers.Count}}
            listen: "127.0.0.1:{{launch.Port}}"
            http: "127.0.0.1:{{launch.MonitoringPort}}"
            cluster { name: three, listen: "127.0.0.1:{{route}}", routes: [ {{urls}} ] }
            mqtt { listen: "127.0.0.1:{{Ports[^1]}}", authorization { timeout: "8760h" } }
            {{role}}
            {{More}}
            """);
        Servers.Add(ServerProcess.Begin(launch));
        return Servers[^1];
    }
}
