using System.Net.Sockets;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Messages of QoS 1 and 2 on their way over a leaf connection.</summary>
[Trait("Stage", "extended")]
public sealed class LeafCopyTests
{
    private readonly int _leafPort = FreePort.Find();

    [Fact]
    public async Task A_namesake_on_the_other_side_is_another_session_and_its_largest_message_crosses()
    {
        await using var hub = new MqttServer { More = $"leafnodes {{ {Hub.ListenAt(_leafPort)} }}" };
        await using var edge = new MqttServer { More = $"leafnodes {{ remotes: [ {{ url: \"nats://127.0.0.1:{_leafPort}\" }} ] }}" };
        var hello = Hello.Lasting(5);
        using var far = await ConnectAsync(await hub.GetPortAsync(), hello);
        await far.SubscribeAsync("t", 1 | 4);
        using var near = await ConnectAsync(await edge.GetPortAsync(), hello);
        await near.SubscribeAsync("t", 1 | 4);
        await WaitForInterestAsync(await edge.GetAsync(), await hub.GetAsync());
        await near.PublishAsync("t", "namesake");
        using var device = await ConnectAsync(edge.Port, Hello.Lasting());
        await device.PublishAsync("t", "largest".PadRight((1 << 20) - 40), qos: 2);
        await device.PublishAsync("t", "last");
        Assert.Equal(("namesake", "largest"), (await far.TakeAsync(), (await far.TakeAsync()).TrimEnd()));
    }

    /// <summary>The copy has a longer name for each such property. A server that gets too much closes the leaf connection.</summary>
    [Fact]
    public async Task A_message_whose_copy_would_be_too_large_for_its_properties_is_refused()
    {
        await using var hub = new MqttServer { More = $"max_payload: 10000\nleafnodes {{ {Hub.ListenAt(_leafPort)} }}" };
        await using var edge = new MqttServer { More = $"max_payload: 10000\nleafnodes {{ remotes: [ {{ url: \"nats://127.0.0.1:{_leafPort}\" }} ] }}" };
        using var far = await ConnectAsync(await hub.GetPortAsync(), Hello.Lasting());
        await far.SubscribeAsync("t", 1);
        using var near = await ConnectAsync(await edge.GetPortAsync(), version: 5);
        await WaitForInterestAsync(await edge.GetAsync(), await hub.GetAsync());

        // As headers they take 1,100 bytes, and 1,700 in the copy.
        byte[] properties = [.. Enumerable.Repeat<byte[]>([0x26, .. Text("Nats-X"), .. Text("v")], 100).SelectMany(static one => one)];
        Assert.Equal(0x83, await near.PublishAsync("t", "too large".PadRight(8500), properties: properties));
        Assert.Equal(0, await near.PublishAsync("t", "fits".PadRight(8200), properties: properties));
        Assert.Equal("fits", (await far.TakeAsync()).TrimEnd());
    }

    [Fact]
    public async Task A_leaf_that_has_not_reached_its_hub_keeps_copies_up_to_a_quarter_of_max_pending()
    {
        var port = FreePort.Find();
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort) { More = "max_pending: 4MB", MoreLeaves = Hub.ListenAt(port) };
        await using var other = new MqttServer { More = $"leafnodes {{ remotes: [ {{ url: \"nats://127.0.0.1:{port}\" }} ] }}" };
        var (center, hello) = (await hub.GetAsync(), Hello.Lasting());
        using var first = await edge.ConnectAsync(hello);
        await first.SubscribeAsync("t", 1);
        await first.DisconnectAsync();
        center.Freeze();
        var leaf = await edge.KillAndRestartAsync();
        using var publisher = await ConnectAsync(await other.GetPortAsync());
        await WaitForInterestAsync(await other.GetAsync(), leaf);
        for (var number = 0; number < 5; number++)
        {
            await publisher.PublishAsync("t", $"{number}".PadRight(400_000));
        }

        await WaitForInterestAsync(await other.GetAsync(), leaf);
        center.Thaw();
        await leaf.WaitForLogAsync("3 messages of leaves or regions miss the MQTT sessions");
        using var back = await edge.ConnectAsync(hello);
        await publisher.PublishAsync("t", "later");
        Assert.Equal(("0", "1", "later"), ((await back.TakeAsync()).TrimEnd(), (await back.TakeAsync()).TrimEnd(), await back.TakeAsync()));
    }

    [Fact]
    public async Task A_leaf_that_has_never_reached_its_hub_warns_of_messages_that_it_cannot_store()
    {
        await using var edge = new Edge(_leafPort);
        var leaf = await edge.GetAsync();
        await using var nats = PatientNats.Open(leaf.Port);
        await nats.PublishAsync("t", "early", headers: new() { ["Nmqtt-Qos"] = "1" });
        await leaf.WaitForLogAsync("not stored for MQTT sessions until this server has reached its cluster or hub");
    }

    /// <summary>The leaf asks its hub for the streams only once a second.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_session_gets_the_first_message_after_its_leaf_has_started_again(bool isFromHub)
    {
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort);
        await hub.GetAsync();
        var hello = Hello.Lasting();
        using var first = await edge.ConnectAsync(hello);
        await first.SubscribeAsync("t", 1);
        await first.DisconnectAsync();

        // The hub waits until the leaf and the client are ready, so that the message comes just behind their connection.
        var center = await hub.GetAsync();
        center.Freeze();
        var leaf = await edge.KillAndRestartAsync();
        await using var nats = PatientNats.Open((isFromHub ? center : leaf).Port);
        var connecting = nats.ConnectAsync().AsTask();
        await (isFromHub ? Task.CompletedTask : connecting);
        center.Thaw();
        await Task.WhenAll(connecting, WaitForInterestAsync(center, leaf), WaitForInterestAsync(leaf, center));
        await nats.PublishAsync(isFromHub ? "$MQTT.msgs.t" : "t", "first", headers: new() { [isFromHub ? "Nmqtt-Pub" : "Nmqtt-Qos"] = "1" });
        await nats.PingAsync();
        using var back = await edge.ConnectAsync(hello);
        Assert.Equal("first", await back.TakeAsync());
    }

    [Fact]
    public async Task A_server_that_only_calls_itself_the_hub_keeps_the_limit_on_payloads()
    {
        var port = FreePort.Find();
        await using var edge = new Edge(_leafPort) { MoreLeaves = Hub.ListenAt(port) };
        await edge.GetAsync();
        using var socket = new TcpClient("127.0.0.1", port);
        using var reader = new StreamReader(socket.GetStream());
        await reader.ReadLineAsync().WaitAsync(Timeouts.Long);
        await socket.GetStream().WriteAsync("CONNECT {\"name\":\"other\",\"is_hub\":true}\r\n"u8.ToArray());
        Assert.Contains("\"max_payload\":1048576", await reader.ReadLineAsync().WaitAsync(Timeouts.Long), StringComparison.Ordinal);
    }

    /// <summary>Completes when a publisher at one server reaches all that subscribe at the other by now.</summary>
    private static async Task WaitForInterestAsync(ServerProcess from, ServerProcess to)
    {
        await using var listener = await NatsConnection.ConnectAsync(to.Port);
        await using var sender = await NatsConnection.ConnectAsync(from.Port);
        var inbox = listener.Subscribe(UniqueName.Inbox());
        await Eventually.HoldsAsync(async () =>
        {
            sender.Publish(inbox.Subject, []);
            return await inbox.NextOrNullAsync(TimeSpan.FromMilliseconds(10)) is not null;
        });
    }
}
