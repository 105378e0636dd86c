using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>A gateway keeps running while the server behind it gets another encryption key.</summary>
[Trait("Stage", "extended")]
public sealed class GatewayKeyTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _routes = FreePort.Find();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Gateway_does_not_use_a_server_that_could_not_read_its_messages()
    {
        await using var first = await StartServerAsync("data", "one");
        await using var gateway = await StartGatewayAsync("one");
        await first.StopAsync();

        await using var second = await StartServerAsync("other", "two");
        await gateway.WaitForLogAsync("lacks the encryption key of this gateway");
        await using var connection = await NatsConnection.ConnectAsync(gateway.Port);
        await Eventually.HoldsAsync(async () => await IsRefusedAsync(connection) == true);
        await second.StopAsync();

        await using var third = await StartServerAsync("data", "one");
        await Eventually.HoldsAsync(async () => await IsRefusedAsync(connection) == false);
        await (await StanClient.ConnectAsync(connection)).PublishAsync("orders", "readable");
    }

    [Fact]
    public async Task Gateway_without_a_key_ends_when_the_cluster_has_one()
    {
        await using var first = await StartServerAsync("data", key: "");
        await using var gateway = await StartGatewayAsync(key: "");
        await first.StopAsync();

        await using var second = await StartServerAsync("data", "one");

        Assert.Equal(1, await gateway.ExitAsync());
        Assert.Contains("an encryption key in force that this gateway lacks", gateway.Log, StringComparison.Ordinal);
    }

    /// <summary>Null without an answer, as in the moments before the gateway gives up on its servers.</summary>
    private static async Task<bool?> IsRefusedAsync(NatsConnection connection)
    {
        try
        {
            return (await connection.RequestAsync(StanClient.Discover, [], Timeouts.Silence)).IsNoResponders;
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    private static string KeyOf(string key) => key.Length == 0 ? "" : $"encryption_key: {key}";

    private Task<ServerProcess> StartServerAsync(string data, string key) => StartAsync("server", $$"""
        cluster { name: here, listen: 127.0.0.1:{{_routes}} }
        streaming { dir: {{data}}, cluster { node_id: a, bootstrap: true }, {{KeyOf(key)}} }
        """);

    private Task<ServerProcess> StartGatewayAsync(string key) => StartAsync("gateway", $$"""
        cluster { name: here, listen: 127.0.0.1:{{FreePort.Find()}}, routes: [ "nats://127.0.0.1:{{_routes}}" ] }
        streaming { {{KeyOf(key)}} }
        bayou { role: gateway }
        """);

    private async Task<ServerProcess> StartAsync(string name, string configuration)
    {
        var launch = new ServerLaunch { Directory = _directory.Path, ConfigurationFile = _directory.File($"{name}.conf") };
        await File.WriteAllTextAsync(
            launch.ConfigurationFile,
            $"listen: 127.0.0.1:{launch.Port}\nhttp: 127.0.0.1:{launch.MonitoringPort}\n{configuration}",
            TestContext.Current.CancellationToken);
        return await ServerProcess.StartAsync(launch);
    }
}
