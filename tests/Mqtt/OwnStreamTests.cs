using System.Security.Cryptography;
using System.Text;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>The streams of MQTT are full, or hold what is no session.</summary>
public sealed class OwnStreamTests(SharedServer server)
{
    private const string SmallAccount = "no_auth_user: a, accounts { A { jetstream { max_file: 100000 }, users: [ { user: a, password: a } ] } }";
    private const string SmallServer = "jetstream { max_file_store: 100000 }";

    /// <summary>The limit of a server is exact. That of an account is renewed each second, and room that appears for a moment begins a new reserve.</summary>
    private const string ThreeMegabytes = "jetstream { max_file_store: 3MB }";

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
        await FillAsync(nats);
        await publisher.SendAsync(publisher.EncodePublish("command", payload, qos: 1, id: 1));
        await publisher.PingAsync();
        using var plug = await ConnectAsync(server.Port, new Hello { Id = new string('p', 2000), Login = hello.Login });
        await plug.SubscribeAsync("other", 1);
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal((payload, payload, payload), (await second.TakeAsync(), await second.TakeAsync(), await second.TakeAsync()));
        await publisher.ExpectAckAsync(PubAck, 1);
    }

    [Fact]
    public async Task Sessions_get_new_filters_without_room_only_within_a_reserve_and_acknowledge_beyond_it()
    {
        var port = await server.GetPortAsync();
        await using var nats = await server.ConnectNatsAsync("greedy:g@");
        await AssertGrowthIsBoundAsync(hello => ConnectAsync(port, hello with { Login = ("greedy", "g") }), nats, "$MQTT_log", together: 10);
    }

    [Fact]
    public async Task A_shared_subscription_that_is_raised_to_qos_2_beyond_the_reserve_gets_its_messages()
    {
        await using var own = new MqttServer { More = ThreeMegabytes };
        using var worker = await ConnectAsync(await own.GetPortAsync(), Hello.Lasting(5));
        using var publisher = await ConnectAsync(own.Port);
        await worker.SubscribeAsync("$share/workers/jobs");
        await using var nats = await own.ConnectNatsAsync();
        await UseUpReserveAsync(nats, own.Port);
        Assert.Equal(2, await worker.SubscribeAsync("$share/workers/jobs", 2));

        await nats.CreateJetStreamContext().DeleteStreamAsync("BULK");
        await publisher.PublishAsync("jobs", "job", qos: 2);
        Assert.Equal("job", await worker.TakeAsync());
    }

    /// <summary>The purge stands for the few seconds after which the record of a shared subscription without members expires.</summary>
    [Fact]
    public async Task A_shared_subscription_that_finds_no_room_is_refused_and_its_device_is_not()
    {
        const string Filter = "$share/workers/jobs";
        await using var own = new MqttServer { More = ThreeMegabytes };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync([(Filter, 0), ("command", 1)]);
        await first.DisconnectAsync();
        using var other = await ConnectAsync(own.Port, version: 5);
        await other.PublishAsync("command", "open");
        await using var nats = await own.ConnectNatsAsync();
        var sessions = await FindAsync(nats, "$MQTT_sessions");
        await sessions.PurgeAsync(new StreamPurgeRequest { Filter = SessionSubjectOf(Filter).Replace(".", ".share-", StringComparison.Ordinal) });
        await UseUpReserveAsync(nats, own.Port);

        using var second = await ConnectAsync(own.Port, hello);
        Assert.Equal("open", await second.TakeAsync());
        Assert.Equal(0x97, await other.SubscribeAsync(Filter));
        Assert.Equal(0, await second.UnsubscribeAsync(Filter));
    }

    [Fact]
    public async Task Filters_of_qos_0_take_no_room_in_a_session_that_does_not_last()
    {
        await using var own = new MqttServer { More = ThreeMegabytes };
        var topic = new string('n', 1000);
        using var device = await ConnectAsync(await own.GetPortAsync(), version: 5);
        await device.SubscribeAsync("command", 1);
        await using var nats = await own.ConnectNatsAsync();
        await UseUpReserveAsync(nats, own.Port);
        Assert.Equal(0, await device.SubscribeAsync(topic));
        Assert.Equal(0, await device.UnsubscribeAsync("command"));
        Assert.Equal([0x97, 0], await device.SubscribeAsync([($"{topic}/more", 1), ("news", 0)]));
        Assert.Equal(0x97, await device.SubscribeAsync(topic, 1));
        await device.PublishAsync("news", "today", qos: 0);
        Assert.Equal("today", await device.TakeAsync());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_device_empties_a_full_log_although_its_acknowledgements_come_behind_too_many_messages_that_wait()
    {
        const int Count = 100;
        await using var own = new MqttServer();
        var payload = new string('x', 90_000);
        using var device = await ConnectAsync(await own.GetPortAsync(), Hello.Lasting(5));
        await device.SubscribeAsync("in", 1);
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("in", payload);
        var delivery = await device.ReceiveAsync();
        await using var nats = await own.ConnectNatsAsync();
        var log = await FindAsync(nats, "$MQTT_log");
        await LimitAsync(log, maxBytes: 100_000);

        var sending = device.SendAsync([.. Enumerable.Range(1, Count).SelectMany(id => device.EncodePublish("out", payload, qos: 1, id)), 0xC0, 0]);
        await device.ExpectAsync(0xD0);
        await sending;
        await device.AckAsync(PubAck, delivery.Id);
        await device.ExpectAckAsync(PubAck, 1);
        await LimitAsync(log, maxBytes: -1);
        var answered = 1;
        while (await device.ReadAsync() is (PubAck, var body))
        {
            Assert.Equal(Two(++answered), body[..2]);
        }

        // The others are neither stored nor acknowledged, so the client sends them again.
        await log.RefreshAsync();
        Assert.Equal((true, 1 + answered), (answered < Count, (int)log.Info.State.LastSeq));
    }

    [Theory, InlineData("$MQTT_log"), InlineData("$MQTT_rmsgs")]
    public async Task A_message_beyond_the_whole_limit_of_a_stream_is_refused_for_good(string name)
    {
        using var device = await ConnectAsync(await server.GetPortAsync(), new Hello(5) { Login = ("capped", "c") });
        await using var nats = await server.ConnectNatsAsync("capped:c@");
        await AssertTooLargeAsync(device, await FindAsync(nats, name));
    }

    [Fact]
    public async Task A_message_beyond_the_whole_limit_of_its_account_is_refused_for_good()
    {
        using var device = await ConnectAsync(await server.GetPortAsync(), new Hello(5) { Login = ("small", "s") });
        await using var nats = await server.ConnectNatsAsync("small:s@");
        await nats.CreateJetStreamContext().CreateStreamAsync(new StreamConfig("CAPTURES", ["size.*"]));
        await AssertTooLargeAsync(device);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_message_beyond_the_whole_limit_of_its_server_is_refused_for_good()
    {
        await using var small = new MqttServer { More = "jetstream { max_file_store: 50000 }" };
        using var device = await ConnectAsync(await small.GetPortAsync(), version: 5);
        await AssertTooLargeAsync(device);
    }

    [Fact]
    public async Task Retained_values_are_replaced_and_cleared_in_a_full_account()
    {
        using var device = await ConnectAsync(await server.GetPortAsync(), new Hello { Login = ("stale", "s") });
        await using var nats = await server.ConnectNatsAsync("stale:s@");
        await AssertReplacedWithoutRoomAsync(device, nats);
    }

    [Fact]
    public async Task A_message_that_fits_does_not_overtake_one_that_waits_for_the_log()
    {
        await using var nats = await server.ConnectNatsAsync("order:o@");
        await AssertOrderAtFullLogAsync(hello => ConnectAsync(server.Port, hello with { Login = ("order", "o") }), nats, "$MQTT_log");
    }

    /// <summary>A full server refuses whole batches. The second message is retained first, and so comes in a later batch.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task A_message_that_fits_does_not_overtake_one_that_waits_for_a_full_server_with_encryption()
    {
        await using var small = new MqttServer { More = "jetstream { max_file_store: 20000 }, streaming { encryption_key: \"a key of the test\" }" };
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await small.GetPortAsync(), hello);
        await first.SubscribeAsync("t", 1);
        await first.DisconnectAsync();
        using var device = await ConnectAsync(small.Port);
        await device.PublishAsync("t", "0".PadRight(17_000));
        await device.SendAsync([.. device.EncodePublish("t", "1".PadRight(3000), qos: 1, id: 1), .. device.EncodePublish("t", "2", qos: 1, id: 2, flags: 1)]);
        await device.PingAsync();
        await device.PingAsync();

        using var second = await ConnectAsync(small.Port, hello);
        Assert.Equal("012", $"{(await second.TakeAsync())[0]}{(await second.TakeAsync())[0]}{(await second.TakeAsync())[0]}");
    }

    /// <summary>The first message fills a batch, so the second comes in the next. The stream has no limit of its own, and shares none with the log.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task A_message_that_fits_does_not_overtake_the_first_one_that_a_full_server_refuses_for_a_stream()
    {
        await using var small = new MqttServer { More = "jetstream { max_memory_store: 200000 }" };
        await using var nats = await small.ConnectNatsAsync();
        var stream = await nats.CreateJetStreamContext().CreateStreamAsync(new StreamConfig("T", ["t"]) { Storage = StreamConfigStorage.Memory });
        using var device = await ConnectAsync(small.Port);
        await device.PublishAsync("t", "0".PadRight(150_000));
        await device.SendAsync([.. device.EncodePublish("t", "1".PadRight(70_000), qos: 1, id: 1), .. device.EncodePublish("t", "2", qos: 1, id: 2)]);
        await device.PingAsync();
        await device.PingAsync();
        await stream.DeleteMessageAsync(new() { Seq = 1, NoErase = true });
        Assert.Equal((0, 0), (await device.ExpectAckAsync(PubAck, 1), await device.ExpectAckAsync(PubAck, 2)));
        Assert.Equal("2"u8.ToArray(), (await stream.GetAsync(new() { Seq = 3 })).Message.Data.ToArray());
    }

    /// <summary>The device's own session takes the room that this message lacks.</summary>
    /// <remarks>A retained message needs its size twice: its value is stored first, and takes the room for which its other copies would wait.</remarks>
    [Theory, Trait("Stage", "extended")]
    [InlineData(SmallAccount, 99_800, false), InlineData(SmallServer, 99_800, false)]
    [InlineData(SmallAccount, 60_000, true), InlineData(SmallServer, 60_000, true)]
    public async Task A_message_just_below_a_whole_limit_holds_up_no_other(string limit, int bytes, bool retain)
    {
        await using var small = new MqttServer { More = limit };
        await using var nats = await small.ConnectNatsAsync();
        var stream = await nats.CreateJetStreamContext().CreateStreamAsync(new StreamConfig("T", ["t"]));
        using var device = await ConnectAsync(small.Port, Hello.Lasting(5));
        Assert.Equal((0x83, 0), (await device.PublishAsync("t", new string('x', bytes), retain: retain), await device.PublishAsync("t", "next")));
        Assert.Equal("next"u8.ToArray(), (await stream.GetAsync(new() { Seq = 1 })).Message.Data.ToArray());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_message_and_a_will_expire_while_they_wait_for_room()
    {
        await using var own = new MqttServer();
        await using var nats = await own.ConnectNatsAsync();
        using var watcher = await ConnectAsync(own.Port, 5);
        using var idle = await ConnectAsync(own.Port, 5);
        using var device = await ConnectAsync(own.Port, 5);
        await watcher.SubscribeAsync("t", 1);
        var (log, retained) = (await FindAsync(nats, "$MQTT_log"), await FindAsync(nats, "$MQTT_rmsgs"));
        await FillAsync(log, idle, device);
        await retained.RefreshAsync();
        await LimitAsync(retained, retained.Info.State.Bytes + 1);
        await device.SubscribeAsync("$MQTT/events/disconnected");
        (await ConnectAsync(own.Port, new Hello(5) { WillTopic = "t", WillQos = 1, WillProperties = [0x02, .. Four(2)] })).Dispose();
        await device.TakeAsync();
        await device.SendAsync(device.EncodePublish("t", "stale", qos: 1, id: 1, flags: 1, properties: [0x02, .. Four(2)]));
        await device.PingAsync();
        await device.PingAsync();
        await Task.Delay(TimeSpan.FromSeconds(3), TestContext.Current.CancellationToken);
        await LimitAsync(log, -1);
        await LimitAsync(retained, -1);
        await device.ExpectAckAsync(PubAck, 1);
        await Eventually.HoldsAsync(async () =>
        {
            await log.RefreshAsync();
            return log.Info.State.LastSeq >= 3;
        });

        using var late = await ConnectAsync(own.Port, 5);
        await late.SubscribeAsync("t", 1);
        await device.PublishAsync("t", "fresh");
        Assert.Equal(("fresh", "fresh"), (await watcher.TakeAsync(), await late.TakeAsync()));
    }

    /// <summary>Only a log with a new leader refuses the rest of an unknown run.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task The_header_of_runs_means_nothing_from_a_nats_client()
    {
        await using var own = new MqttServer();
        await using var nats = await own.ConnectNatsAsync();
        using var watcher = await ConnectAsync(own.Port);
        await watcher.SubscribeAsync("t", 1);
        await nats.PublishAsync("t", "copied", new NatsHeaders { ["Nmqtt-Qos"] = "1", ["Nmqtt-Run"] = "1" });
        await nats.PublishAsync("t", "plain", new NatsHeaders { ["Nmqtt-Qos"] = "1" });
        Assert.Equal("copied", await watcher.TakeAsync());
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
        using var idle = await ConnectAsync(server.Port, hello with { Id = "idle" });
        await FillAsync(log, idle, other);
        await BreakAsync("replaced");
        await other.PublishAsync("state/replaced", "newer", qos: 0, retain: true);
        Assert.Equal("newer", await watcher.TakeAsync());
        await retained.RefreshAsync();
        await LimitAsync(retained, retained.Info.State.Bytes + 1);
        await BreakAsync("plug");

        // Release 0.4.0 would publish a will under the usual name once more.
        var record = await (await FindAsync(nats, "$MQTT_sessions")).GetAsync(new() { LastBySubj = SessionSubjectOf("plug") });
        Assert.DoesNotMatch("\"will\":.*\"owed\":", Encoding.UTF8.GetString(record.Message.Data.Span));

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

    [Fact]
    public async Task A_message_of_qos_0_on_the_topic_of_a_will_waits_for_a_full_log()
    {
        var hello = new Hello { Login = ("lamps", "l") };
        using var watcher = await ConnectAsync(await server.GetPortAsync(), hello);
        await watcher.SubscribeAsync("lamp", 1);
        using var lamp = await ConnectAsync(server.Port, hello with { Id = "lamp", WillTopic = "lamp", WillQos = 1 });
        await lamp.SubscribeAsync("lamp");
        await using var nats = await server.ConnectNatsAsync("lamps:l@");
        var log = await FindAsync(nats, "$MQTT_log");
        using var idle = await ConnectAsync(server.Port, hello with { Id = "idle" });
        await FillAsync(log, idle, lamp);
        await lamp.PublishAsync("lamp", "online", qos: 0);
        Assert.Equal("online", await lamp.TakeAsync());
        await lamp.PingAsync();

        await LimitAsync(log, maxBytes: -1);
        Assert.Equal("online", await watcher.TakeAsync());
        await lamp.DisconnectAsync();
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_will_waits_for_room_no_longer_than_a_session_may_last()
    {
        await using var brief = new MqttServer { MoreMqtt = "max_session_expiry: 1s" };
        await using var nats = await brief.ConnectNatsAsync();
        using var idle = await ConnectAsync(brief.Port);
        using (var device = await ConnectAsync(brief.Port, new Hello { WillTopic = "state", WillQos = 1 }))
        {
            await FillAsync(await FindAsync(nats, "$MQTT_log"), idle, device);
        }

        await (await brief.GetAsync()).WaitForLogAsync("The will of MQTT session");
        await Eventually.HoldsAsync(async () => (await FindAsync(nats, "$MQTT_sessions")).Info.State.Messages == 1);
    }

    [Theory, InlineData("$MQTT_log"), InlineData("$MQTT_rmsgs")]
    public async Task A_will_beyond_the_whole_limit_of_a_stream_is_logged_and_does_not_wait(string name)
    {
        var hello = Hello.Lasting() with { Login = ("orphans", "o"), WillTopic = UniqueName.Next("topic"), WillQos = 1, IsWillRetained = true };
        using var watcher = await ConnectAsync(await server.GetPortAsync(), new Hello { Login = hello.Login });
        await watcher.SubscribeAsync("$MQTT/events/disconnected");
        await using var nats = await server.ConnectNatsAsync("orphans:o@");
        var stream = await FindAsync(nats, name);
        await LimitAsync(stream, maxBytes: 1);
        (await ConnectAsync(server.Port, hello)).Dispose();
        while (!(await watcher.TakeAsync()).Contains(hello.Id, StringComparison.Ordinal))
        {
            // The event of another device.
        }

        var record = await (await FindAsync(nats, "$MQTT_sessions")).GetAsync(new() { LastBySubj = SessionSubjectOf(hello.Id) });
        await LimitAsync(stream, maxBytes: -1);
        Assert.DoesNotContain("owed", Encoding.UTF8.GetString(record.Message.Data.Span), StringComparison.Ordinal);
        await (await server.GetAsync()).WaitForLogAsync($"The MQTT will on \"{hello.WillTopic}\"");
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

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_client_that_subscribes_while_a_retained_value_waits_gets_it_once_it_is_stored(bool isWill)
    {
        var (topic, hello) = (UniqueName.Next("topic"), new Hello { Login = ("late", "l") });
        using var early = await ConnectAsync(await server.GetPortAsync(), hello);
        using var late = await ConnectAsync(server.Port, hello with { Id = $"{topic}-late" });
        using var device = await ConnectAsync(server.Port, hello with { Id = topic, WillTopic = isWill ? topic : null, IsWillRetained = isWill });
        await device.PublishAsync($"{topic}/filler", new string('x', 1000), retain: true);
        await using var nats = await server.ConnectNatsAsync("late:l@");
        var retained = await FindAsync(nats, "$MQTT_rmsgs");
        await LimitAsync(retained, retained.Info.State.Bytes + 1);
        await early.SubscribeAsync(isWill ? "$MQTT/events/disconnected" : topic);
        await (isWill ? Task.Run(device.Dispose) : device.PublishAsync(topic, "gone", qos: 0, retain: true));
        while (!(await early.TakeAsync()).Contains(isWill ? topic : "gone", StringComparison.Ordinal))
        {
            // The event of another device.
        }

        await late.SubscribeAsync(topic, 1);
        await LimitAsync(retained, maxBytes: -1);
        Assert.True(await late.ReceiveAsync() is { Payload: "gone", IsRetained: true });
        if (!isWill)
        {
            await late.PublishAsync(topic, "next", qos: 0);
            Assert.Equal(("next", "next"), (await early.TakeAsync(), await late.TakeAsync()));
        }
    }

    /// <summary>The subscriber has got the second value as a new message, and must not be left with the first.</summary>
    [Theory, InlineData("later", false), InlineData("", false), InlineData("", true)]
    public async Task A_retained_value_that_has_waited_is_followed_by_the_later_one_of_its_topic(string later, bool keepsFlag)
    {
        var (topic, padding, hello) = (UniqueName.Next("topic"), new string('p', 2000), new Hello(5) { Login = ("twice", "t") });
        using var device = await ConnectAsync(await server.GetPortAsync(), hello);
        await device.PublishAsync($"{topic}/filler", padding + padding, retain: true);
        await using var nats = await server.ConnectNatsAsync("twice:t@");
        var retained = await FindAsync(nats, "$MQTT_rmsgs");
        await LimitAsync(retained, retained.Info.State.Bytes + 1);
        await device.PublishAsync(topic, "earlier", qos: 0, retain: true);
        await device.SubscribeAsync(topic, keepsFlag ? 8 : 0);
        await device.PublishAsync(topic, later, qos: 0, retain: true, properties: [0x26, .. Text("padding"), .. Text(padding)]);
        Assert.Equal(later, await device.TakeAsync());

        await LimitAsync(retained, retained.Info.State.Bytes + 1000);
        Assert.Equal("earlier", await device.TakeAsync());
        await LimitAsync(retained, maxBytes: -1);
        var last = await device.ReceiveAsync();
        Assert.Equal((later, later.Length > 0 || keepsFlag), (last.Payload, last.IsRetained));
    }

    /// <summary>The later value is stored at once, or is held back too and finds room before or after the earlier one.</summary>
    [Theory, InlineData(3), InlineData(1500), InlineData(3000)]
    public async Task A_retained_message_that_is_held_back_does_not_replace_that_of_another_client(int laterLength)
    {
        var (topic, earlier, later) = (UniqueName.Next("topic"), new string('e', 2000), new string('l', laterLength));
        var hello = new Hello { Login = ("late", "l") };
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        using var second = await ConnectAsync(server.Port, hello with { Id = topic });
        await first.PublishAsync($"{topic}/filler", earlier + earlier, retain: true);
        await using var nats = await server.ConnectNatsAsync("late:l@");
        var retained = await FindAsync(nats, "$MQTT_rmsgs");
        var used = retained.Info.State.Bytes;
        await LimitAsync(retained, used + 1000);
        using var watcher = await ConnectAsync(server.Port, hello with { Id = $"{topic}-watcher" });
        await watcher.SubscribeAsync(topic);
        await first.SendAsync(first.EncodePublish(topic, earlier, qos: 1, id: 1, flags: 1));
        Assert.Equal(earlier, await watcher.TakeAsync());
        await second.SendAsync(second.EncodePublish(topic, later, qos: 1, id: 1, flags: 1));
        Assert.Equal(later, await watcher.TakeAsync());

        var (smaller, larger) = later.Length < earlier.Length ? (second, first) : (first, second);
        await LimitAsync(retained, used + Math.Min(later.Length, earlier.Length) + 450);
        await smaller.ExpectAckAsync(PubAck, 1);
        await LimitAsync(retained, maxBytes: -1);
        await larger.ExpectAckAsync(PubAck, 1);
        await second.SubscribeAsync(topic);
        Assert.Equal(later, await second.TakeAsync());
    }

    [Fact]
    public async Task A_retained_message_that_is_held_back_does_not_come_back_after_its_topic_was_cleared()
    {
        var (topic, large, hello) = (UniqueName.Next("topic"), new string('x', 2000), new Hello { Login = ("late", "l") });
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        using var second = await ConnectAsync(server.Port, hello with { Id = topic, Version = 5 });
        await first.PublishAsync($"{topic}/filler", large + large, retain: true);
        await using var nats = await server.ConnectNatsAsync("late:l@");
        var retained = await FindAsync(nats, "$MQTT_rmsgs");
        await LimitAsync(retained, retained.Info.State.Bytes + 1000);

        // Only the first of the two is tried again while the stream is full.
        await second.SubscribeAsync(topic);
        await first.SendAsync([.. first.EncodePublish($"{topic}/first", large, 1, id: 1, flags: 1), .. first.EncodePublish(topic, large, 1, id: 2, flags: 1)]);
        await second.TakeAsync();
        await second.UnsubscribeAsync(topic);
        await second.PublishAsync(topic, "", retain: true);
        await second.PublishAsync($"{topic}/brief", "ends after two seconds", retain: true, properties: [0x02, .. Four(2)]);
        await Eventually.HoldsAsync(async () => (await nats.RequestAsync<string>($"$JS.API.DIRECT.GET.$MQTT_rmsgs.$MQTT.rmsgs.{topic}.brief")).Data is null);

        await LimitAsync(retained, maxBytes: -1);
        Assert.Equal((0, 0), (await first.ExpectAckAsync(PubAck, 1), await first.ExpectAckAsync(PubAck, 2)));
        Assert.Null((await nats.RequestAsync<string>($"$JS.API.DIRECT.GET.$MQTT_rmsgs.$MQTT.rmsgs.{topic}")).Data);
    }

    /// <summary>The full log stands for any reason why a move has begun and is not known to be done.</summary>
    [Fact]
    public async Task A_shared_message_of_qos_2_goes_to_the_member_that_began_to_move_it_and_with_qos_1_while_the_log_is_full()
    {
        const string Filter = "$share/workers/jobs";
        var hello = Hello.Lasting(5) with { Login = ("moves", "m") };
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync(Filter, 2, properties: [0x0B, 7]);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(server.Port, new Hello { Login = hello.Login });
        await publisher.PublishAsync("jobs", "begun", qos: 2);
        await using var nats = await server.ConnectNatsAsync("moves:m@");
        var log = await FindAsync(nats, "$MQTT_log");
        await LimitAsync(log, log.Info.State.Bytes + 1);
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal(1, (await second.ReceiveAsync()).Qos);
        await second.DisconnectAsync();

        await LimitAsync(log, maxBytes: -1);
        await publisher.PublishAsync("jobs", "next", qos: 2);
        using var clean = await ConnectAsync(server.Port, new Hello { Login = hello.Login });
        await clean.SubscribeAsync(Filter, 2);
        Assert.Equal("next", await clean.TakeAsync());
        using var third = await ConnectAsync(server.Port, hello);
        Assert.True(await third.ReceiveAsync() is { Payload: "begun", Qos: 2, Properties: [0x0B, 7] });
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
        string[] records =
        [
            "a dead letter", "null", """{"client_id":"a","subscriptions":[null]}""", """{"client_id":"a","served":[null]}""",
            """{"client_id":"a","share":{"members":[null]}}""", """{"client_id":"a","share":{"moves":[{}]}}""",
            """{"client_id":"a","share":{"members":[{"session":"b"}]}}""",
            """{"client_id":"a","will":{"subject":"a 0\r\n\r\nRMSG B b","headers":"","payload":""}}""",
            """{"client_id":"a","expiry":4294967295,"served":[{"subscription":{"filter":""},"pass":{"denied":[],"hidden":[]}}]}""",
        ];
        var (process, logged) = (await server.GetAsync(), new List<Task>());
        foreach (var record in records)
        {
            var ack = await nats.CreateJetStreamContext().PublishAsync(SessionSubjectOf(record), record);
            ack.EnsureSuccess();
            logged.Add(process.WaitForLogAsync($"Message {ack.Seq} of $MQTT_sessions is no MQTT session"));
        }

        await Task.WhenAll(logged).WaitAsync(Timeouts.Long / 2);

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

    /// <summary>The second message must wait when it is first sent, and the last one when it is sent again together with the one before.</summary>
    internal static async Task AssertOrderAtFullLogAsync(Func<Hello, Task<Wire>> connect, NatsClient nats, string name)
    {
        var hello = Hello.Lasting();
        using var first = await connect(hello);
        await first.SubscribeAsync("t", 1);
        await first.DisconnectAsync();
        using var device = await connect(new Hello());
        var log = await FindAsync(nats, name);
        await device.PublishAsync("t", "0".PadRight(2000));
        await log.RefreshAsync();
        var used = log.Info.State.Bytes;
        await LimitAsync(log, used + 1000);
        string[] payloads = ["1".PadRight(1500), "2", "3", "4".PadRight(1500), "5"];
        await device.SendAsync([.. payloads.SelectMany((payload, place) => device.EncodePublish("t", payload, qos: 1, place + 1))]);

        // The first ping may be answered before the log has.
        await device.PingAsync();
        await device.PingAsync();
        foreach (var (maxBytes, ids) in (ValueTuple<long, int[]>[])[(used + 2500, [1, 2, 3]), (-1, [4, 5])])
        {
            await LimitAsync(log, maxBytes);
            foreach (var id in ids)
            {
                await device.ExpectAckAsync(PubAck, id);
            }
        }

        using var second = await connect(hello);
        foreach (var payload in payloads.Prepend("0"))
        {
            Assert.Equal(payload[0], (await second.TakeAsync())[0]);
        }
    }

    /// <summary>The filters of 18 devices fit the reserve. Those of the next do not, nor do those of some more that subscribe together.</summary>
    internal static async Task AssertGrowthIsBoundAsync(Func<Hello, Task<Wire>> connect, NatsClient nats, string log, int together)
    {
        var (hello, filters) = (Hello.Lasting(5), Enumerable.Range(10, 19).Select(static number => (new string('f', 2970) + number, 1)).ToArray());
        using var last = await connect(hello);
        await last.SubscribeAsync("command", 1);
        var others = await Task.WhenAll(Enumerable.Range(0, 18 + together).Select(_ => connect(Hello.Lasting(5))));
        await others[0].PublishAsync("command", "open");
        var delivery = await last.ReceiveAsync();

        // This saves the delivery now. A later save could fit room that the account shows for a moment, which would begin a new reserve.
        await last.SubscribeAsync("command", 1);
        await FillAsync(nats);
        foreach (var device in others[..18])
        {
            Assert.Equal([1], (await device.SubscribeAsync(filters)).Distinct());
        }

        Assert.Equal([1, 0x97], (await last.SubscribeAsync([("command", 1), .. filters])).Distinct());
        var refusals = await Task.WhenAll(others[18..].Select(device => device.SubscribeAsync(filters)));
        Assert.All(refusals, static codes => Assert.Equal([0x97], codes.Distinct()));
        Assert.Equal(0x11, await last.UnsubscribeAsync(filters[0].Item1));
        await last.AckAsync(PubAck, delivery.Id);
        await last.DisconnectAsync();
        await Eventually.HoldsAsync(async () => (await FindAsync(nats, log)).Info.State.Messages == 0);
        using var back = await connect(hello);
        Assert.True(back.HasSession);
        Array.ForEach(others, static device => device.Dispose());
    }

    /// <summary>Sends a message of 60,000 bytes between two small ones. A stream that is given has a lower limit meanwhile.</summary>
    internal static async Task AssertTooLargeAsync(Wire device, INatsJSStream? stream = null)
    {
        if (stream is not null)
        {
            await stream.PurgeAsync(new StreamPurgeRequest());
            await LimitAsync(stream, maxBytes: 50_000);
        }

        string[] payloads = ["first", new('x', 60_000), "last"];
        var topic = $"size/{UniqueName.Next("topic")}";
        await device.SendAsync([.. payloads.SelectMany((payload, place) => device.EncodePublish($"{topic}{place}", payload, qos: 1, place + 1, flags: 1))]);
        Assert.Equal((0, 0x83, 0), (await device.ExpectAckAsync(PubAck, 1), await device.ExpectAckAsync(PubAck, 2), await device.ExpectAckAsync(PubAck, 3)));
        await (stream is null ? Task.CompletedTask : LimitAsync(stream, maxBytes: -1));
    }

    /// <summary>A SUBSCRIBE waits for the messages before it, and gets the values in the order in which they were stored.</summary>
    internal static async Task AssertReplacedWithoutRoomAsync(Wire device, NatsClient nats)
    {
        foreach (var topic in (string[])["state/cleared", "state/door", "state/kept"])
        {
            await device.PublishAsync(topic, topic, qos: 0, retain: true);
        }

        await device.SubscribeAsync("other");
        await FillAsync(nats);
        await device.PublishAsync("state/never", "", qos: 0, retain: true);
        await device.PublishAsync("state/cleared", "", qos: 0, retain: true);
        await device.SubscribeAsync("state/+");
        Assert.Equal(("state/door", "state/kept"), (await device.TakeAsync(), await device.TakeAsync()));
        await device.UnsubscribeAsync("state/+");

        await device.PublishAsync("state/door", "closed".PadRight(3000), qos: 0, retain: true);
        await device.SubscribeAsync("state/door");
        Assert.Equal("closed", (await device.TakeAsync()).TrimEnd());
    }

    /// <summary>Takes the last room of an account.</summary>
    internal static async Task FillAsync(NatsClient nats)
    {
        var jetStream = nats.CreateJetStreamContext();
        await jetStream.CreateStreamAsync(new StreamConfig("REST", ["rest"]));
        foreach (var size in (int[])[2000, 50, 1])
        {
            while ((await jetStream.PublishAsync("rest", new byte[size])).Error is null)
            {
                // Until it is refused.
            }
        }
    }

    /// <summary>Takes the last room of a log by a message that a subscriber leaves unacknowledged. It is retained too.</summary>
    private static async Task FillAsync(INatsJSStream log, Wire idle, Wire publisher)
    {
        await idle.SubscribeAsync("filler", 1);
        await publisher.PublishAsync("filler", new string('x', 1000), retain: true);
        await log.RefreshAsync();
        await LimitAsync(log, log.Info.State.Bytes + 1);
    }

    internal static string SessionSubjectOf(string clientId) =>
        "session." + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(clientId)).AsSpan(0, 16));

    internal static async Task LimitAsync(INatsJSStream stream, long maxBytes) =>
        await stream.UpdateAsync(stream.Info.Config with { MaxBytes = maxBytes, Discard = StreamConfigDiscard.New });

    private static async Task<INatsJSStream> FindAsync(NatsClient nats, string stream) => await nats.CreateJetStreamContext().GetStreamAsync(stream);

    /// <summary>Fills a server of 3 MB, mostly by the stream BULK. Known devices then come back with wills that take more than the reserve.</summary>
    private static async Task UseUpReserveAsync(NatsClient nats, int port)
    {
        var hellos = Enumerable.Range(0, 20).Select(static _ => Hello.Lasting(5)).ToArray();
        await Task.WhenAll(hellos.Select(VisitAsync));
        var jetStream = nats.CreateJetStreamContext();
        await jetStream.CreateStreamAsync(new StreamConfig("BULK", ["bulk"]));
        for (var count = 0; count < 34; count++)
        {
            (await jetStream.PublishAsync("bulk", new byte[90_000])).EnsureSuccess();
        }

        await FillAsync(nats);
        byte[] delayedAndLarge = [0x18, .. Four(3600), 0x26, .. Text("padding"), .. Text(new string('p', 50_000))];
        await Task.WhenAll(hellos.Select(hello => VisitAsync(hello with { WillTopic = "will", WillProperties = delayedAndLarge })));

        async Task VisitAsync(Hello hello)
        {
            using var device = await ConnectAsync(port, hello);
            await device.DisconnectAsync(0x04);
        }
    }
}
