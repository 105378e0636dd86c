using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

[Trait("Stage", "long")]
public sealed class LeafTests
{
    [Fact]
    public async Task Sessions_on_both_sides_of_a_leaf_of_nats_server_get_each_message_once()
    {
        var program = Programs.NatsServer;
        Assert.SkipWhen(program is null, "nats-server is not installed.");
        var (leafPort, edgePort) = (FreePort.Find(), FreePort.Find());
        await using var hub = new MqttServer { More = $"leafnodes {{ listen: \"127.0.0.1:{leafPort}\", authorization {{ timeout: 60 }} }}" };
        var hubPort = await hub.GetPortAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Program = program, IsStreaming = false, Directory = directory.Path, ConfigurationFile = directory.File("edge.conf") };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            server_name: edge
            listen: "127.0.0.1:{{launch.Port}}"
            jetstream { store_dir: "{{directory.File("store")}}", domain: edge }
            mqtt { listen: "127.0.0.1:{{edgePort}}" }
            leafnodes { remotes: [ { url: "nats://127.0.0.1:{{leafPort}}" } ] }
            """);
        await using var edge = await ServerProcess.StartAsync(launch);

        await AssertEachMessageOnceAsync(edgePort, hubPort);
    }

    /// <summary>A leaf in a cluster asks for the copies as a queue group.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task Sessions_on_both_sides_of_a_leaf_get_each_message_once(bool isInCluster)
    {
        var leafPort = FreePort.Find();
        var cluster = isInCluster ? $"server_name: edge, cluster {{ name: shop, listen: \"127.0.0.1:{FreePort.Find()}\" }}" : "";
        await using var hub = new MqttServer { More = $"leafnodes {{ listen: \"127.0.0.1:{leafPort}\", authorization {{ timeout: 60 }} }}" };
        await using var edge = new MqttServer { More = $"leafnodes {{ remotes: [ {{ url: \"nats://127.0.0.1:{leafPort}\" }} ] }}\n{cluster}" };

        await AssertEachMessageOnceAsync(hubPort: await hub.GetPortAsync(), edgePort: await edge.GetPortAsync());
    }

    [Fact]
    public async Task A_session_at_the_hub_gets_the_messages_that_have_waited_in_an_outbox()
    {
        var leafPort = FreePort.Find();
        await using var hub = new MqttServer { More = $"leafnodes {{ listen: \"127.0.0.1:{leafPort}\", authorization {{ timeout: 60 }} }}" };
        await using var truck = new MqttServer
        {
            More = $"leafnodes {{ remotes: [ {{ url: \"nats://127.0.0.1:{leafPort}\", forward {{ subjects: \"trips.>\" }} }} ] }}",
        };
        using var display = await ConnectAsync(await hub.GetPortAsync(), Hello.Lasting());
        await display.SubscribeAsync([("trips/#", 1)]);
        await (await truck.GetAsync()).WaitForLogAsync("forwarded to");
        using var device = await ConnectAsync(await truck.GetPortAsync());
        string[] readings = ["first", "second", "third"];
        foreach (var reading in readings)
        {
            await device.PublishAsync("trips/7", reading);
        }

        // The outbox keeps the readings until the hub has a stream for them.
        await using var nats = await NatsConnection.ConnectAsync((await hub.GetAsync()).Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.TRIPS", """{"name":"TRIPS","subjects":["trips.>"]}""");

        foreach (var reading in readings)
        {
            var message = await display.ReceiveAsync();
            Assert.Equal((reading, 1), (message.Payload, message.Qos));
        }
    }

    [Fact]
    public async Task A_session_at_a_leaf_gets_the_messages_that_its_account_imports()
    {
        var leafPort = FreePort.Find();
        await using var hub = new MqttServer
        {
            More = $$"""
                leafnodes { listen: "127.0.0.1:{{leafPort}}", authorization { timeout: 60 } }
                no_auth_user: a
                accounts {
                  A { jetstream: enabled, users: [ { user: a } ], exports: [ { stream: "plant.>" } ] }
                  B { users: [ { user: b, password: b } ], imports: [ { stream { account: A, subject: "plant.>" } } ] }
                }
                """,
        };
        await using var edge = new MqttServer { More = $"leafnodes {{ remotes: [ {{ url: \"nats://b:b@127.0.0.1:{leafPort}\" }} ] }}" };
        using var publisher = await ConnectAsync(await hub.GetPortAsync());
        using var display = await ConnectAsync(await edge.GetPortAsync());
        await display.SubscribeAsync("plant/#", 1);
        var probe = display.TakeAsync();
        await Eventually.HoldsAsync(async () =>
        {
            await publisher.PublishAsync("plant/a", "probe", qos: 0);
            return probe.IsCompleted;
        });

        await publisher.PublishAsync("plant/a", "acknowledged");
        await publisher.PublishAsync("plant/a", "last", qos: 0);
        var payload = await probe;
        while (payload == "probe")
        {
            payload = await display.TakeAsync();
        }

        Assert.Equal("acknowledged", payload);
    }

    [Theory]
    [InlineData("")]
    [InlineData("domain: west")]
    public async Task Sessions_in_two_regions_get_each_message_once(string domain)
    {
        var (east, west) = (FreePort.Find(), FreePort.Find());
        await using var regions = await Regions.StartAsync(Plan("east", east, ""), Plan("west", west, domain));

        await AssertEachMessageOnceAsync(east, west);

        static RegionPlan Plan(string name, int port, string domain) =>
            new(name) { Settings = $"jetstream {{\nstore_dir: store\n{domain}\n}}\nmqtt {{ listen: \"127.0.0.1:{port}\" }}" };
    }

    private static async Task AssertEachMessageOnceAsync(int edgePort, int hubPort)
    {
        foreach (var (from, to, topic) in (ValueTuple<int, int, string>[])[(edgePort, hubPort, "up"), (hubPort, edgePort, "down")])
        {
            var hello = Hello.Lasting();
            using var first = await ConnectAsync(to, hello);
            await first.SubscribeAsync([($"{topic}/a", 1), ($"probe/{topic}", 0)]);
            using var publisher = await ConnectAsync(from);

            // Interest travels in order, so that in the copies is known once that in the probe is.
            var probe = first.ReceiveAsync();
            await Eventually.HoldsAsync(async () =>
            {
                await publisher.PublishAsync($"probe/{topic}", "", qos: 0);
                return probe.IsCompleted;
            });
            await probe;
            first.EndOutput();
            while (await first.ReadAsync() is not null)
            {
                // Probes that were under way.
            }

            await publisher.PublishAsync($"{topic}/a", "away");
            using var second = await ConnectAsync(to, hello);
            await publisher.PublishAsync($"{topic}/a", "live");
            await publisher.PublishAsync($"{topic}/a", "last");
            List<(string, int)> received = [];
            while (received.Count < 3 && await second.ReceiveAsync() is var message)
            {
                received.AddRange(message.Payload.Length > 0 ? [(message.Payload, message.Qos)] : (ValueTuple<string, int>[])[]);
            }

            Assert.Equal([("away", 1), ("live", 1), ("last", 1)], received);
        }
    }
}
