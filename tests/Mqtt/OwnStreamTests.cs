using System.Security.Cryptography;
using System.Text;
using Bayou.TestKit;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>The streams of MQTT are full, or hold what is no session.</summary>
public sealed class OwnStreamTests(SharedServer server)
{
    [Fact]
    public async Task Devices_connect_to_a_full_account_and_fetch_the_messages_that_fill_it()
    {
        var hello = Hello.Lasting() with { Login = ("tight", "t") };
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync("command", 1);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(server.Port, new Hello { Login = hello.Login });
        var payload = new string('x', 90_000);
        await publisher.PublishAsync("command", payload);
        await publisher.PublishAsync("command", payload);
        await using var nats = await server.ConnectNatsAsync("tight:t@");
        var jetStream = nats.CreateJetStreamContext();
        await jetStream.CreateStreamAsync(new StreamConfig("REST", ["rest"]));
        foreach (var size in (int[])[2000, 50])
        {
            while ((await jetStream.PublishAsync("rest", new byte[size])).Error is null)
            {
                // Takes the last room.
            }
        }

        await publisher.SendAsync(publisher.EncodePublish("command", payload, qos: 1, id: 1));
        await publisher.PingAsync();
        using var plug = await ConnectAsync(server.Port, new Hello { Id = new string('p', 2000), Login = hello.Login });
        await plug.SubscribeAsync("other", 1);
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal((payload, payload, payload), (await second.TakeAsync(), await second.TakeAsync(), await second.TakeAsync()));
        await publisher.ExpectAckAsync(PubAck, 1);
    }

    [Fact]
    public async Task A_will_that_finds_no_room_is_stored_later_unless_its_topic_has_a_newer_value()
    {
        var hello = new Hello { Login = ("wills", "w") };
        using var watcher = await ConnectAsync(await server.GetPortAsync(), hello);
        await watcher.SubscribeAsync("state/+", 1);
        using var other = await ConnectAsync(server.Port, hello with { Id = "other" });
        await other.SubscribeAsync("$MQTT/events/disconnected");
        await using var nats = await server.ConnectNatsAsync("wills:w@");
        var (log, retained) = (await FindAsync(nats, "$MQTT_log"), await FindAsync(nats, "$MQTT_rmsgs"));
        await LimitAsync(log, maxBytes: 1);
        await BreakAsync("replaced");
        await other.PublishAsync("state/replaced", "newer", qos: 0, retain: true);
        Assert.Equal("newer", await watcher.TakeAsync());
        await LimitAsync(retained, maxBytes: 1);
        await BreakAsync("plug");

        await LimitAsync(retained, maxBytes: -1);
        await LimitAsync(log, maxBytes: -1);
        var will = await watcher.ReceiveAsync();
        Assert.Equal(("state/plug", "gone", 1), (will.Topic, will.Payload, will.Qos));
        await Eventually.HoldsAsync(async () => (await nats.RequestAsync<string>("$JS.API.DIRECT.GET.$MQTT_rmsgs.$MQTT.rmsgs.state.plug")).Data == "gone");
        await other.PublishAsync("state/end", "no further will");
        Assert.Equal("no further will", await watcher.TakeAsync());

        async Task BreakAsync(string id)
        {
            (await ConnectAsync(server.Port, hello with { Id = id, WillTopic = $"state/{id}", WillQos = 1, IsWillRetained = true })).Dispose();
            await other.TakeAsync();
        }
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_will_waits_for_room_no_longer_than_a_session_may_last()
    {
        await using var brief = new MqttServer { MoreMqtt = "max_session_expiry: 1s" };
        await using var nats = await brief.ConnectNatsAsync();
        using (await ConnectAsync(brief.Port, new Hello { WillTopic = "state", WillQos = 1 }))
        {
            await LimitAsync(await FindAsync(nats, "$MQTT_log"), maxBytes: 1);
        }

        await Eventually.HoldsAsync(async () => (await FindAsync(nats, "$MQTT_sessions")).Info.State.Messages == 0);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_retained_message_that_is_held_back_does_not_replace_a_later_one(bool areBothHeld)
    {
        var (topic, large) = (UniqueName.Next("topic"), new string('x', 2000));
        using var device = await ConnectAsync(await server.GetPortAsync(), new Hello { Login = ("late", "l") });
        await device.PublishAsync($"{topic}/filler", large + large, retain: true);
        await using var nats = await server.ConnectNatsAsync("late:l@");
        var retained = await FindAsync(nats, "$MQTT_rmsgs");
        var (used, count) = (retained.Info.State.Bytes, retained.Info.State.Messages);
        await LimitAsync(retained, used + 1000);

        // The others wait behind a large first message, and are then sent again together.
        await device.SendAsync(device.EncodePublish($"{topic}/first", areBothHeld ? large : "small", qos: 1, id: 2, flags: 1));
        await (areBothHeld ? device.PingAsync() : device.ExpectAckAsync(PubAck, 2));
        await device.SendAsync([.. device.EncodePublish(topic, large, qos: 1, id: 3, flags: 1), .. device.EncodePublish(topic, "new", 1, id: 4, flags: 1)]);
        if (areBothHeld)
        {
            await device.PingAsync();
            await LimitAsync(retained, used + 3000);
            await device.ExpectAckAsync(PubAck, 2);
        }

        await Eventually.HoldsAsync(async () => (await FindAsync(nats, "$MQTT_rmsgs")).Info.State.Messages == count + 2);
        await LimitAsync(retained, maxBytes: -1);
        Assert.Equal((0, 0), (await device.ExpectAckAsync(PubAck, 3), await device.ExpectAckAsync(PubAck, 4)));
        await device.SubscribeAsync(topic);
        Assert.Equal("new", await device.TakeAsync());
    }

    [Fact]
    public async Task An_unreadable_session_harms_no_other_and_its_client_begins_a_new_one()
    {
        var (victim, topic) = (Hello.Lasting() with { Login = ("broken", "b") }, UniqueName.Next("topic"));
        using var bystander = await ConnectAsync(await server.GetPortAsync(), victim with { Id = topic });
        await bystander.SubscribeAsync(topic, 1);
        await using var nats = await server.ConnectNatsAsync("broken:b@");
        var sessions = await FindAsync(nats, "$MQTT_sessions");
        await sessions.UpdateAsync(sessions.Info.Config with { Subjects = ["session.*"] });
        string[] records = ["a dead letter", "null", """{"client_id":"a","subscriptions":[null]}"""];
        foreach (var record in records)
        {
            var key = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(record)).AsSpan(0, 16));
            (await nats.CreateJetStreamContext().PublishAsync($"session.{key}", record)).EnsureSuccess();
        }

        // Only a sweep that gets past the records empties the log.
        using var publisher = await ConnectAsync(server.Port, new Hello { Login = victim.Login });
        await publisher.PublishAsync(topic, "served");
        Assert.Equal("served", await bystander.TakeAsync());
        await bystander.DisconnectAsync();
        await Eventually.HoldsAsync(async () => (await FindAsync(nats, "$MQTT_log")).Info.State.Messages == 0);
        foreach (var record in records)
        {
            using var back = await ConnectAsync(server.Port, victim with { Id = record });
            Assert.False(back.HasSession);
        }
    }

    private static async Task LimitAsync(INatsJSStream stream, long maxBytes) =>
        await stream.UpdateAsync(stream.Info.Config with { MaxBytes = maxBytes, Discard = StreamConfigDiscard.New });

    private static async Task<INatsJSStream> FindAsync(NatsClient nats, string stream) => await nats.CreateJetStreamContext().GetStreamAsync(stream);
}
