using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A subscription ends up with the present value of each topic, however its beginning and a new value meet.</summary>
public sealed class RetainedTests(SharedServer server)
{
    private readonly string _name = UniqueName.Next("name");

    [Theory, InlineData(0), InlineData(1)]
    public async Task Subscribers_end_with_the_retained_one_of_two_values_that_come_at_once(int qos)
    {
        const int Count = 200;
        using var one = await ConnectAsync(await server.GetPortAsync());
        using var other = await ConnectAsync(server.Port);
        using var early = await ConnectAsync(server.Port);
        await early.SubscribeAsync($"{_name}/#", qos);
        var last = new string[Count];
        for (var round = 0; round < Count; round++)
        {
            var topic = $"{_name}/{round}";
            await Task.WhenAll(one.PublishAsync(topic, $"{round} one", qos, retain: true), other.PublishAsync(topic, $"{round} other", qos, retain: true));
            await early.TakeAsync();
            last[round] = await early.TakeAsync();
        }

        using var late = await ConnectAsync(server.Port);
        await late.SubscribeAsync($"{_name}/#");
        foreach (var value in last)
        {
            Assert.Equal(value, await late.TakeAsync());
        }
    }

    /// <summary>Each round subscribes as soon as others have got the new value, when the stream may not have it yet.</summary>
    [Theory, InlineData("will"), InlineData("nats"), InlineData("mapping"), InlineData("mapped will")]
    public async Task A_subscription_gets_the_value_that_others_have_just_got(string way)
    {
        await using var nats = await server.ConnectNatsAsync();
        for (var round = 0; round < 20; round++)
        {
            var level = $"{_name}-{round}";
            var will = way switch { "will" => $"new/{level}", "mapped will" => $"old/{level}", _ => null };
            using var device = await ConnectAsync(server.Port, new Hello { WillTopic = will, IsWillRetained = will is not null });
            using var early = await ConnectAsync(server.Port);
            using var late = await ConnectAsync(server.Port);
            await device.PublishAsync($"new/{level}", "online", retain: true);
            await early.SubscribeAsync($"new/{level}");
            Assert.Equal("online", await early.TakeAsync());
            await (way switch
            {
                "will" or "mapped will" => device.SendAsync([0, 0]),
                "nats" => nats.PublishAsync($"new.{level}", "gone", new NatsHeaders { ["Nmqtt-Retain"] = "1" }).AsTask(),
                _ => device.PublishAsync($"old/{level}", "gone", qos: 0, retain: true),
            });

            Assert.Equal("gone", await early.TakeAsync());
            if (way != "nats")
            {
                // Subscriptions at other servers see only the stream.
                Assert.Equal("gone", (await nats.RequestAsync<string>($"$JS.API.DIRECT.GET.$MQTT_rmsgs.$MQTT.rmsgs.new.{level}")).Data);
            }

            await late.SubscribeAsync($"new/{level}");
            Assert.Equal("gone", await late.TakeAsync());
        }
    }

    /// <summary>Nothing waits for a value of QoS 0, so that one must come as a retained message.</summary>
    [Fact]
    public async Task A_session_that_leaves_during_its_retained_messages_gets_later_values_once()
    {
        var hello = Hello.Lasting(5) with { Properties = [0x11, .. Four(3600), 0x21, .. Two(1)] };
        using var device = await ConnectAsync(await server.GetPortAsync());
        foreach (var name in (string[])["sent", "unsent", "replaced"])
        {
            await device.PublishAsync($"{_name}/{name}", name, retain: true);
        }

        using var first = await ConnectAsync(server.Port, hello);
        await first.SubscribeAsync($"{_name}/+", 1);
        Assert.Equal("sent", (await first.ReceiveAsync()).Payload);
        await first.DisconnectAsync();
        await device.PublishAsync($"{_name}/replaced", "with QoS 0", qos: 0, retain: true);
        await device.PublishAsync($"{_name}/later", "with QoS 1", retain: true);

        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal("sent", (await second.ReceiveAsync()).Payload);
        await second.DisconnectAsync();
        using var third = await ConnectAsync(server.Port, hello);
        foreach (var payload in (string[])["sent", "with QoS 1", "unsent", "with QoS 0"])
        {
            Assert.Equal(payload, await third.TakeAsync());
        }

        await device.PublishAsync($"{_name}/last", "last");
        Assert.Equal("last", await third.TakeAsync());
    }

    /// <summary>The session is saved for the SUBACK, and next two seconds later.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task A_value_that_is_not_acknowledged_comes_again_after_a_crash_just_behind_the_subscribe()
    {
        await using var own = new MqttServer();
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.PublishAsync("settings", "on", retain: true);
        await first.SubscribeAsync("settings/#", 1);
        await own.KillAndRestartAsync();

        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("settings/later", "once", retain: true);
        using var second = await ConnectAsync(own.Port, hello);
        Assert.Equal(("once", "on"), (await second.TakeAsync(), await second.TakeAsync()));
        await publisher.PublishAsync("settings", "last");
        Assert.Equal("last", await second.TakeAsync());
    }

    [Fact]
    public async Task Each_of_many_subscribes_to_one_filter_gets_the_value()
    {
        const int Count = 20;
        using var device = await ConnectAsync(await server.GetPortAsync());
        await device.PublishAsync(_name, "on", retain: true);
        await device.SendAsync([.. Enumerable.Range(1, Count).SelectMany(id => Packet(0x82, [.. Two(id), .. Text(_name), 0]))]);
        for (var values = 0; values < Count;)
        {
            values += (await device.ReadAsync() ?? throw new IOException("The connection has ended.")) is (0x31, _) ? 1 : 0;
        }
    }

    /// <summary>A successor of QoS 1 comes from the log, and must not come as a retained message too.</summary>
    [Theory, InlineData(1, 0), InlineData(2, 0), InlineData(1, 1)]
    public async Task An_open_delivery_of_a_value_that_is_replaced_brings_its_successor_once(int qos, int successorQos)
    {
        var hello = Hello.Lasting();
        using var device = await ConnectAsync(await server.GetPortAsync());
        await device.PublishAsync($"{_name}/valve", "old", qos, retain: true);
        using var first = await ConnectAsync(server.Port, hello);
        await first.SubscribeAsync($"{_name}/+", qos);
        var open = await first.ReceiveAsync();
        await first.DisconnectAsync();
        await device.PublishAsync($"{_name}/valve", "new", successorQos, retain: true);
        await device.PublishAsync($"{_name}/other", "not missed", qos: 0, retain: true);
        await device.PublishAsync($"{_name}/last", "last");

        using var second = await ConnectAsync(server.Port, hello);
        if (qos == 2)
        {
            await second.ExpectAckAsync(PubRel, open.Id);
        }

        var successor = await second.ReceiveAsync();
        Assert.Equal(("new", successorQos), (successor.Payload, successor.Qos));
        Assert.Equal("last", await second.TakeAsync());
    }

    [Fact]
    public async Task A_successor_comes_once_to_a_session_that_left_during_its_retained_messages()
    {
        var hello = Hello.Lasting(5) with { Properties = [0x11, .. Four(3600), 0x21, .. Two(1)] };
        using var device = await ConnectAsync(await server.GetPortAsync());
        await device.PublishAsync($"{_name}/sent", "old", retain: true);
        await device.PublishAsync($"{_name}/unsent", "unsent", retain: true);
        using var first = await ConnectAsync(server.Port, hello);
        await first.SubscribeAsync($"{_name}/+", 1);
        Assert.Equal("old", (await first.ReceiveAsync()).Payload);
        await first.DisconnectAsync();
        await device.PublishAsync($"{_name}/sent", "new", qos: 0, retain: true);
        await device.PublishAsync(_name, "waits for the value before it");

        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal(("unsent", "new"), (await second.TakeAsync(), await second.TakeAsync()));
        await device.PublishAsync($"{_name}/last", "last");
        Assert.Equal("last", await second.TakeAsync());
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_later_value_that_max_waiting_has_dropped_comes_as_a_retained_message()
    {
        await using var small = new MqttServer { MoreMqtt = "max_waiting: 10" };
        var hello = Hello.Lasting(5) with { Properties = [0x11, .. Four(3600), 0x21, .. Two(1)] };
        using var device = await ConnectAsync(await small.GetPortAsync());
        await device.PublishAsync("a/sent", "sent", retain: true);
        await device.PublishAsync("a/replaced", "old", retain: true);
        using var first = await ConnectAsync(small.Port, hello);
        await first.SubscribeAsync("a/+", 1);
        Assert.Equal("sent", (await first.ReceiveAsync()).Payload);
        await first.DisconnectAsync();
        await device.PublishAsync("a/replaced", "new", retain: true);
        await device.PublishAsync("a/end", "end", qos: 0, retain: true);
        for (var number = 0; number < 11; number++)
        {
            await device.PublishAsync("a/other", "other");
        }

        await (await small.GetAsync()).WaitForLogAsync("dropped the oldest");
        using var second = await ConnectAsync(small.Port, hello);
        var payloads = new List<string>();
        while (await second.TakeAsync() is not "end" and var payload)
        {
            payloads.Add(payload);
        }

        Assert.Contains("new", payloads);
    }

    [Theory, InlineData(true), InlineData(false), Trait("Stage", "extended")]
    public async Task A_later_value_that_a_hidden_subscription_has_lost_comes_as_a_retained_message(bool isConnectedAtTheDrop)
    {
        await using var small = new MqttServer
        {
            MoreMqtt = "max_waiting: 10",
            More = "no_auth_user: all, authorization { users: [ { user: all }, { user: narrow, password: n, permissions { subscribe: b } } ] }",
        };
        var hello = Hello.Lasting(5) with { Properties = [0x11, .. Four(3600), 0x21, .. Two(1)] };
        using var device = await ConnectAsync(await small.GetPortAsync());
        await device.PublishAsync("a/sent", "sent", retain: true);
        await device.PublishAsync("a/replaced", "old", retain: true);
        using var first = await ConnectAsync(small.Port, hello);
        await first.SubscribeAsync([("a/+", 1), ("b", 1)]);
        Assert.Equal("sent", (await first.ReceiveAsync()).Payload);
        await first.DisconnectAsync();
        await device.PublishAsync("a/replaced", "new", retain: true);
        await device.PublishAsync("a/end", "end", qos: 0, retain: true);
        using var narrow = await ConnectAsync(small.Port, hello with { Login = ("narrow", "n") });
        for (var number = 0; number < 11; number++)
        {
            await device.PublishAsync("b", "other");
            Assert.Equal("other", await narrow.TakeAsync());
        }

        // Before the drop the value comes from the log, and "end" with its QoS 0 may pass it while it waits for the window.
        var drop = (await small.GetAsync()).WaitForLogAsync("dropped any denied ones");
        await (isConnectedAtTheDrop ? drop : Task.CompletedTask);
        await narrow.DisconnectAsync();
        await drop;
        using var second = await ConnectAsync(small.Port, hello);
        Assert.Equal(("sent", "new"), (await second.TakeAsync(), await second.TakeAsync()));
    }
}
