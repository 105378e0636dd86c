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
