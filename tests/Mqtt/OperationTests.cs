using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>MQTT in the set-ups of operators.</summary>
[Trait("Stage", "long")]
public sealed class OperationTests
{
    [Fact]
    public async Task A_reload_ends_the_connections_that_have_lost_a_right_and_no_others()
    {
        await using var server = new MqttServer
        {
            More = "authorization { users: [ { user: kept, password: p }, { user: narrowed, password: p }, { user: removed, password: p } ] }",
        };
        var process = await server.GetAsync();
        string[] users = ["kept", "narrowed", "removed"];
        var clients = await Task.WhenAll(users.Select(user => ConnectAsync(server.Port, new Hello(5) { Login = (user, "p") })));
        await Task.WhenAll(clients.Select(static client => client.SubscribeAsync("a", 1)));

        var file = process.Launch.Flags[1];
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file))
            .Replace("narrowed,", "narrowed, permissions { subscribe: b },").Replace("user: removed", "user: other"));
        process.Reload();

        Assert.Equal(0x87, await clients[1].ExpectEndAsync());
        await clients[2].ExpectEndAsync();
        await clients[0].SendAsync(clients[0].EncodePublish("a", "still here"));
        Assert.Equal("still here", await clients[0].TakeAsync());
        Array.ForEach(clients, static client => client.Dispose());
    }

    [Fact]
    public async Task The_dashboard_shows_what_waits_for_a_device()
    {
        var (browser, port) = (Programs.Find("chromium"), FreePort.Find());
        Assert.SkipWhen(browser is null, "chromium is not installed; the dashboard is not tried in a browser.");
        await NodePackages.EnsureAsync();
        await using var server = new MqttServer
        {
            More = $$"""
                bayou { dashboard: {{port}} }
                accounts { FARM { jetstream: enabled, users: [ { user: farm, password: f } ] }, SYS { users: [ { user: admin, password: a } ] } }
                system_account: SYS
                no_auth_user: farm
                """,
        };
        using var valve = await ConnectAsync(await server.GetPortAsync(), Hello.Lasting() with { Id = "valve-7" });
        await valve.SubscribeAsync("commands/valve-7", 1);
        await valve.DisconnectAsync();
        List<Wire> sensors = [];
        while (sensors.Count < 60)
        {
            sensors.Add(await ConnectAsync(server.Port, new Hello { Id = $"sensor-{sensors.Count}" }));
        }

        await sensors[0].PublishAsync("commands/valve-7", "open");
        await sensors[0].PublishAsync("commands/valve-7", "close");
        await Programs.RunAsync(["node", "devices.mjs", browser, $"http://127.0.0.1:{port}"], NodePackages.Folder);
        sensors.ForEach(static sensor => sensor.Dispose());
    }

    [Fact]
    public async Task A_gateway_serves_the_sessions_of_its_cluster()
    {
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        await cluster.AddGatewayAsync();
        var hello = Hello.Lasting(5);
        using var first = await cluster.ConnectAsync(3, hello);
        await first.SubscribeAsync("a", 2);
        using var atServer = await cluster.ConnectAsync(0, new Hello());
        await atServer.PublishAsync("a", "to the gateway");
        Assert.Equal("to the gateway", await first.TakeAsync());
        await first.PingAsync();

        using var second = await cluster.ConnectAsync(1, hello);
        using var atGateway = await cluster.ConnectAsync(3, Hello.Lasting());
        await atGateway.PublishAsync("a", "from the gateway", qos: 2);
        Assert.Equal((0x8E, "from the gateway"), (await first.ExpectEndAsync(), await second.TakeAsync()));
    }
}
