using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A header that servers use among themselves means nothing from a client.</summary>
[Trait("Stage", "extended")]
public sealed class ServerHeaderTests(SharedServer server)
{
    private readonly string _topic = UniqueName.Next("topic");

    /// <summary>An outbox marks its copies with this header, by which the other side drops repetitions.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task Messages_that_claim_to_be_forwarded_all_reach_the_other_side(bool isOfProgram)
    {
        var leafPort = FreePort.Find();
        await using var hub = new MqttServer { More = $"leafnodes {{ listen: \"127.0.0.1:{leafPort}\", authorization {{ timeout: 60 }} }}" };
        await using var edge = new MqttServer { More = $"leafnodes {{ remotes: [ {{ url: \"nats://127.0.0.1:{leafPort}\" }} ] }}" };
        using var watcher = await ConnectAsync(await hub.GetPortAsync());
        await watcher.SubscribeAsync("topic", 1);
        using var device = await ConnectAsync(await edge.GetPortAsync(), 5);
        await using var nats = await edge.ConnectNatsAsync();
        var first = watcher.TakeAsync();
        await Eventually.HoldsAsync(async () =>
        {
            await device.PublishAsync("topic", "probe");
            return first.IsCompleted;
        });

        foreach (var (payload, id) in (ValueTuple<string, string>[])[("1", "same"), ("2", "same"), ("3", "other")])
        {
            await (isOfProgram ? nats.PublishAsync("topic", payload, new() { ["Nmqtt-Qos"] = "1", ["Bayou-Forwarded"] = id }).AsTask()
                : device.PublishAsync("topic", payload, properties: [0x26, .. Text("Bayou-Forwarded"), .. Text(id)]));
        }

        List<string> received = [await first];
        while (received[^1] != "3")
        {
            received.Add(await watcher.TakeAsync());
        }

        Assert.Equal(["1", "2", "3"], received.Where(static payload => payload != "probe"));
    }

    [Fact]
    public async Task A_property_with_a_name_of_the_servers_reaches_devices_and_is_no_header()
    {
        await using var nats = await server.ConnectNatsAsync();
        await using var program = await NatsTests.SubscribeAsync(nats, _topic);
        using var device = await ConnectAsync(server.Port, 5);
        await device.SubscribeAsync(_topic, 1);
        using var publisher = await ConnectAsync(server.Port, 5);
        byte[] property = [0x26, .. Text("Bayou-Forwarded"), .. Text("own")];
        await publisher.PublishAsync(_topic, "", properties: property);
        Assert.Equal(property, (await device.ReceiveAsync()).Properties);
        Assert.DoesNotContain("Bayou-Forwarded", (await NatsTests.NextAsync(program)).Headers!.Keys);
    }

    /// <summary>A device would take it for the header that the server writes. A value with a space at its beginning travels in base64.</summary>
    [Fact]
    public async Task A_property_that_names_a_sender_is_dropped_also_in_base64()
    {
        using var device = await ConnectAsync(await server.GetPortAsync(), 5);
        await device.SubscribeAsync(_topic, 1);
        await using var nats = await server.ConnectNatsAsync();
        using var publisher = await ConnectAsync(server.Port, 5);
        await publisher.PublishAsync(_topic, "", qos: 0, properties: [0x26, .. Text("Bayou-Sender"), .. Text("boss")]);
        await publisher.PublishAsync(_topic, "", qos: 1, properties: [0x26, .. Text("bayou-sender"), .. Text(" boss")]);
        await nats.PublishAsync(_topic, "", new() { ["Nmqtt-Property"] = Convert.ToBase64String([0x26, .. "Bayou-Sender\0boss"u8]) });
        for (var count = 0; count < 3; count++)
        {
            Assert.Empty((await device.ReceiveAsync()).Properties);
        }
    }
}
