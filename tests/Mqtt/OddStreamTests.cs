using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>NATS clients and operators do unusual things to the streams of MQTT, or beside them.</summary>
[Trait("Stage", "extended")]
public sealed class OddStreamTests
{
    [Fact]
    public async Task A_stream_on_all_subjects_of_two_tokens_keeps_no_device_out()
    {
        await using var server = new MqttServer();
        await using var nats = await NatsConnection.ConnectAsync((await server.GetAsync()).Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.AUDIT", """{"name":"AUDIT","subjects":["*.*"],"no_ack":true}""");
        using var device = await ConnectAsync(server.Port, 5);
        Assert.Equal(0, await device.PublishAsync("kitchen/log", "on"));
    }

    /// <summary>The sweeper lists the subjects of the log as these are listed.</summary>
    [Fact]
    public async Task Subjects_that_are_not_utf_8_stay_out_of_the_log_and_can_be_listed_in_a_stream()
    {
        await using var server = new MqttServer();
        using var device = await ConnectAsync(await server.GetPortAsync(), Hello.Lasting());
        await device.SubscribeAsync("rooms/#", 1);
        await using var nats = await NatsConnection.ConnectAsync((await server.GetAsync()).Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.ROOMS", """{"name":"ROOMS","subjects":["rooms.*"]}""");
        const string Headers = "NATS/1.0\r\nNmqtt-Qos: 1\r\n\r\n";
        foreach (var room in (string[])["Küche", "Köche", "hall"])
        {
            nats.Send(Encoding.Latin1.GetBytes($"HPUB rooms.{room} {Headers.Length} {Headers.Length}\r\n{Headers}\r\n"));
        }

        Assert.Equal("rooms/hall", (await device.ReceiveAsync()).Topic);
        await nats.RequestAsync("rooms.hall", []);
        Assert.Equal(1, (await nats.AskJetStreamAsync("STREAM.INFO.$MQTT_log")).GetProperty("state").GetProperty("last_seq").GetInt32());
        var state = (await nats.AskJetStreamAsync("STREAM.INFO.ROOMS", """{"subjects_filter":">"}""")).GetProperty("state");
        Assert.Equal([2, 2], state.GetProperty("subjects").EnumerateObject().Select(static subject => subject.Value.GetInt32()));
        Assert.Equal(2, (await nats.AskJetStreamAsync("STREAM.INFO.ROOMS", """{"subjects_filter":">","offset":2}""")).GetProperty("total").GetInt32());
    }

    /// <summary>The new stream is as long as the old one, so the session's sequence is not beyond its end.</summary>
    [Fact]
    public async Task An_open_retained_delivery_does_not_become_one_of_another_topic_in_a_new_stream()
    {
        await using var server = new MqttServer();
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.PublishAsync("mine/a", "open", retain: true);
        await first.SubscribeAsync("mine/#", 1);
        await first.ReceiveAsync();
        await first.DisconnectAsync();
        await using var nats = await NatsConnection.ConnectAsync((await server.GetAsync()).Port);
        var config = (await nats.AskJetStreamAsync("STREAM.INFO.$MQTT_rmsgs")).GetProperty("config");
        await nats.AskJetStreamAsync("STREAM.DELETE.$MQTT_rmsgs");
        await nats.AskJetStreamAsync("STREAM.CREATE.$MQTT_rmsgs", config.GetRawText());
        await nats.RequestAsync("$MQTT.rmsgs.other.b", "foreign"u8);

        using var back = await ConnectAsync(server.Port, hello);
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync("mine/b", "next");
        Assert.Equal("next", await back.TakeAsync());
    }
}
