using Bayou.TestKit;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A leaf without JetStream keeps its sessions at a hub, which serves no MQTT itself.</summary>
[Trait("Stage", "extended")]
public sealed class HubStoreTests
{
    private readonly int _leafPort = FreePort.Find();

    [Fact]
    public async Task A_new_leaf_with_the_same_name_has_the_sessions_shares_retained_messages_and_wills()
    {
        await using var hub = new Hub(_leafPort);
        await hub.GetAsync();
        var (valve, worker, large) = (Hello.Lasting(5), Hello.Lasting(), new string('x', 1_048_400));
        await using (var first = new Edge(_leafPort))
        {
            using var device = await first.ConnectAsync(valve);
            await device.SubscribeAsync([("valve/#", 2), ("+/7", 1)]);
            await device.DisconnectAsync();
            using var member = await first.ConnectAsync(worker);
            await member.SubscribeAsync("$share/workers/jobs", 2);
            await member.DisconnectAsync();
            using var plug = await first.ConnectAsync(Hello.Lasting(5) with { WillTopic = "state/plug", WillQos = 1 });
            await plug.PublishAsync("valve/7", "open", qos: 2, properties: [0x03, .. Text("text/plain")]);
            await plug.PublishAsync("unwanted", "");
            await plug.PublishAsync("lamp/7", large);
            await plug.PublishAsync("jobs", "job", qos: 2);
            await plug.PublishAsync("state/lamp", "on", retain: true);
            await (await first.GetAsync()).KillAsync();
        }

        await using var second = new Edge(_leafPort);
        using var display = await second.ConnectAsync(new Hello());
        await display.SubscribeAsync("state/+", 1);
        Assert.Equal("on", await display.TakeAsync());
        using var back = await second.ConnectAsync(valve);
        var command = await back.ReceiveAsync();
        Assert.Equal(("open", 2, large), (command.Payload, command.Qos, await back.TakeAsync()));
        Assert.Equal([0x03, .. Text("text/plain")], command.Properties);
        using var other = await second.ConnectAsync(worker);
        Assert.True(await other.ReceiveAsync() is { Payload: "job", Qos: 2 });
        Assert.Equal("gone", await display.TakeAsync());
        var page = await (await second.GetAsync()).GetPageAsync("/mqttz?limit=2");
        Assert.Equal(2, page.GetProperty("sessions").GetArrayLength());

        // The two open deliveries of QoS 2 stay, and the message behind one of them.
        await using var nats = new NatsClient($"nats://127.0.0.1:{(await hub.GetAsync()).Port}");
        await Eventually.HoldsAsync(async () => (await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log_shop%2E1")).Info.State.Messages == 3);
    }

    [Fact]
    public async Task Nothing_is_acknowledged_while_the_hub_is_away_and_idle_devices_stay()
    {
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort);
        var process = await hub.GetAsync();
        using var display = await edge.ConnectAsync(new Hello());
        await display.SubscribeAsync("reading", 1);
        using var sensor = await edge.ConnectAsync(new Hello(5));
        await sensor.PublishAsync("reading", "before", qos: 0);
        Assert.Equal("before", await display.TakeAsync());
        await process.KillAsync();
        await sensor.PublishAsync("reading", "passes", qos: 0);
        Assert.Equal("passes", await display.TakeAsync());
        await sensor.SendAsync(sensor.EncodePublish("reading", "unanswered", qos: 1, id: 1));
        Assert.Equal(0x97, await sensor.ExpectEndAsync());
        (await ConnectAsync(edge.Port, new Hello(), code: 3)).Dispose();

        await using var restarted = await process.StartAgainAsync();
        using var back = await edge.ConnectAsync(new Hello());
        await back.PublishAsync("reading", "stored");
        Assert.Equal("stored", await display.TakeAsync());

        // Devices are told that their sessions are gone, and get new streams.
        await using var nats = new NatsClient($"nats://127.0.0.1:{restarted.Port}");
        await nats.CreateJetStreamContext().DeleteStreamAsync("$MQTT_log_shop%2E1");
        await display.ExpectEndAsync();
        using var last = await edge.ConnectAsync(new Hello());
        await last.SubscribeAsync("reading", 1);
        using var publisher = await edge.ConnectAsync(new Hello());
        await publisher.PublishAsync("reading", "new");
        Assert.Equal("new", await last.TakeAsync());
    }

    private sealed class Hub(int leafPort) : RunningServer
    {
        protected override string Configuration =>
            $"jetstream {{ domain: hub }}\nleafnodes {{ listen: \"127.0.0.1:{leafPort}\", authorization {{ timeout: 60 }} }}";
    }

    private sealed class Edge(int leafPort) : RunningServer
    {
        public int Port { get; } = FreePort.Find();

        protected override string Configuration => $$"""
            server_name: "shop.1"
            mqtt { listen: "127.0.0.1:{{Port}}", js_domain: hub }
            leafnodes { remotes: [ { url: "nats://127.0.0.1:{{leafPort}}" } ] }
            """;

        /// <summary>Connects as soon as the hub is reached.</summary>
        public async Task<Wire> ConnectAsync(Hello hello)
        {
            await GetAsync();
            Wire? wire = null;
            await Eventually.HoldsAsync(async () =>
            {
                wire?.Dispose();
                return (wire = await Wire.ConnectAsync(Port, hello, code: null)).ConnAck[1] == 0;
            });
            return wire!;
        }
    }
}
