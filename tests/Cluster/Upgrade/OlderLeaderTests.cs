using Bayou.ClusterTests.Backups;
using Bayou.ClusterTests.Hosting;
using Bayou.ClusterTests.SuperClusters;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Upgrade;

/// <summary>A gateway of this build in front of servers of the last release, which ignore the fields of a call that they do not know.</summary>
[Trait("Stage", "long")]
public sealed class OlderLeaderTests
{
    private const int Count = 20;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Messages_behind_one_that_stays_leave_the_outbox_and_the_log_of_MQTT()
    {
        using var directory = new TemporaryDirectory();
        var (leafPort, mqttPort) = (FreePort.Find(), FreePort.Find());
        var shop = new NodeSettings { Name = "a", HasNatsFile = true, MoreJetStream = "domain: shop", MoreCluster = "name: shop" };
        var front = $$"""
            mqtt { listen: "127.0.0.1:{{mqttPort}}" }
            leafnodes { remotes: [ { url: "nats-leaf://127.0.0.1:{{leafPort}}", forward { subjects: "SALES.>" } } ] }
            """;
        await using var cluster = ServerCluster.Prepare(
            directory.Path, [shop, WithPorts(shop, "b"), WithPorts(shop, "gateway") with { IsGateway = true, More = front }]);
        cluster["a"].Program = cluster["b"].Program = await ReleasedServer.GetProgramAsync(ReleasedServer.Fourth);
        await cluster.RestoreAsync();
        await using var till = await ServerCluster.ConnectAsync(cluster["gateway"]);
        await PublishBehindAnAbsentDeviceAsync(mqttPort);
        await Traffic.UntilAsync(
            "the outbox", async () => (await till.RequestAsync("SALES.till", new byte[2000])).Text.Contains("\"seq\"", StringComparison.Ordinal));
        for (var i = 0; i < Count; i++)
        {
            await till.RequestAsync("SALES.till", "sale"u8);
        }

        var file = directory.File("hub.conf");
        await File.WriteAllTextAsync(file, $"jetstream {{ domain: centre }}\nleafnodes {{ listen: \"127.0.0.1:{leafPort}\" }}", Cancellation);
        await using var hub = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("hub"), Flags = ["-c", file] });
        await using var centre = await NatsConnection.ConnectAsync(hub.Port);
        await centre.AskJetStreamAsync("STREAM.CREATE.SALES", """{"name":"SALES","subjects":["SALES.>"],"max_msg_size":1000}""");

        await Traffic.UntilAsync("one message in the outbox", async () => await CountAsync(till, "$FORWARD") == 1);
        await Traffic.UntilAsync("one message in the log of MQTT", async () => await CountAsync(till, "$MQTT_log") == 1);
        Assert.Equal(Count, await CountAsync(centre, "SALES"));
    }

    private static NodeSettings WithPorts(NodeSettings node, string name) =>
        node with { Name = name, ClientPort = FreePort.Find(), RoutePort = FreePort.Find(), MonitoringPort = FreePort.Find() };

    private static async Task PublishBehindAnAbsentDeviceAsync(int port)
    {
        using (var absent = new MqttDevice(static _ => { }) { Topic = "device/0" })
        {
            await absent.ConnectAsync(port, "absent", Cancellation);
            await absent.SubscribeAsync(Cancellation);
        }

        using var publisher = new MqttDevice(static _ => { });
        await publisher.ConnectAsync(port, "publisher", Cancellation);
        for (var i = 0; i < Count; i++)
        {
            publisher.Topic = $"device/{i}";
            await publisher.PublishAsync("open", Cancellation);
        }
    }

    private static async Task<int> CountAsync(NatsConnection nats, string stream) =>
        (await nats.AskJetStreamAsync($"STREAM.INFO.{stream}")).GetProperty("state").GetProperty("messages").GetInt32();
}
