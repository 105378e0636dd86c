using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>The statements that only version 5 makes, by their numbers.</summary>
public sealed class Version5Tests(SharedServer bayou, Mosquitto mosquitto)
{
    private readonly string _topic = UniqueName.Next("topic");

    public static TheoryData<Broker> All => [Broker.Bayou, Broker.Mosquitto];

    /// <summary>v5 3.1.3-10 3.3.2-4 3.3.2-15 3.3.2-16 3.3.2-17 3.3.2-18 3.3.2-20.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task Properties_arrive_unaltered_by_every_way(Broker broker)
    {
        (string, string)[] pairs =
        [
            ("b", "1"), ("a", "2"), ("b", "3"), ("", ""), ("with space", " x "), ("Content-Type", "own"), ("Nats-Rollup", "all"), ("Nmqtt-Pub", "0"),
            ("Nats-Msg-Id", "mqtt:own"), ("My-Bayou-Sender-Id", "7"),
        ];
        byte[] properties =
        [
            0x01, 1, 0x03, .. Text("text/plain"), 0x08, .. Text("answer to/me.now"), 0x09, .. Binary([0, 13, 10, 255]),
            .. pairs.SelectMany(static pair => (byte[])[0x26, .. Text(pair.Item1), .. Text(pair.Item2)]),
        ];
        using var subscriber = await ConnectAsync(await PortAsync(broker), 5);
        using var publisher = await ConnectAsync(await PortAsync(broker), new Hello(5) { WillTopic = _topic, WillProperties = properties });
        await publisher.PublishAsync(_topic, "retained", retain: true, properties: properties);
        await subscriber.SubscribeAsync(_topic, 1);
        Assert.Equal(properties, (await subscriber.ReceiveAsync()).Properties);
        for (var qos = 0; qos <= 2; qos++)
        {
            await publisher.PublishAsync(_topic, "live", qos, properties: properties);
            Assert.Equal(properties, (await subscriber.ReceiveAsync()).Properties);
        }

        await publisher.DisconnectAsync(0x04);
        Assert.Equal(properties, (await subscriber.ReceiveAsync()).Properties);
    }

    /// <summary>v5 3.1.2-8 3.1.3-9 3.3.2-5 3.3.2-6 4.1.0-1 4.1.0-2 4.3.3-7 4.3.3-13.</summary>
    [Fact]
    public async Task Messages_and_sessions_expire_and_wills_wait()
    {
        var (lasting, brief) = (Hello.Lasting(5), Hello.Lasting(5) with { Properties = [0x11, .. Four(1)] });
        using var watcher = await ConnectAsync(await bayou.GetPortAsync(), 5);
        await watcher.SubscribeAsync($"{_topic}/will/+");
        foreach (var hello in (Hello[])[lasting, brief])
        {
            using var client = await ConnectAsync(bayou.Port, hello);
            await client.SubscribeAsync(_topic, 1);
            await client.DisconnectAsync();
        }

        var slow = Hello.Lasting(5);
        using var receiving = await ConnectAsync(bayou.Port, slow);
        await receiving.SubscribeAsync($"{_topic}/sent", 2);
        await watcher.SendAsync(watcher.EncodePublish($"{_topic}/sent", "sent in time", qos: 2, id: 1, properties: [0x02, .. Four(6)]));
        await watcher.ExpectAckAsync(PubRec, 1);
        await receiving.ReceiveAsync();
        await watcher.PublishAsync(_topic, "short", retain: true, properties: [0x02, .. Four(1)]);
        await watcher.PublishAsync(_topic, "long", properties: [0x02, .. Four(1000)]);
        var returning = Hello.Lasting(5) with { WillTopic = $"{_topic}/will/withdrawn", WillProperties = [0x18, .. Four(1000)] };
        (await ConnectAsync(bayou.Port, returning)).Dispose();
        using var back = await ConnectAsync(bayou.Port, returning);
        (await ConnectAsync(bayou.Port, Hello.Lasting(5) with { WillTopic = $"{_topic}/will/late", WillProperties = [0x18, .. Four(6)] })).Dispose();

        // The delayed will is the clock of this test.
        Assert.Equal($"{_topic}/will/late", (await watcher.ReceiveAsync()).Topic);
        await watcher.AckAsync(PubRel, 1);
        using var receivingAgain = await ConnectAsync(bayou.Port, slow);
        Assert.Equal((0, "sent in time"), (await watcher.ExpectAckAsync(PubComp, 1), await receivingAgain.TakeAsync()));
        using var expired = await ConnectAsync(bayou.Port, brief);
        using var resumed = await ConnectAsync(bayou.Port, lasting);
        var message = await resumed.ReceiveAsync();
        Assert.Equal((false, "long"), (expired.HasSession, message.Payload));
        Assert.InRange((message.Properties[3] << 8) + message.Properties[4], 1, 998);
        await resumed.SubscribeAsync(_topic, 1);
        await watcher.PublishAsync(_topic, "nothing is retained");
        Assert.Equal("nothing is retained", await resumed.TakeAsync());

        // The end of its session is the end of a will's delay.
        using var clean = await ConnectAsync(bayou.Port, new Hello(5) { Id = returning.Id });
        Assert.Equal($"{_topic}/will/withdrawn", (await watcher.ReceiveAsync()).Topic);
    }

    /// <summary>v5 3.3.1-10 3.3.1-11 3.3.1-13 3.3.4-3 3.8.3-3.</summary>
    [Theory, InlineData(Broker.Bayou, 0), InlineData(Broker.Bayou, 1), InlineData(Broker.Mosquitto, 1)]
    public async Task Options_of_a_subscription_hold(Broker broker, int qos)
    {
        const int NoLocal = 4, AsPublished = 8, IfNew = 0x10, Never = 0x20;
        using var client = await ConnectAsync(await PortAsync(broker), 5);
        using var other = await ConnectAsync(await PortAsync(broker), 5);
        await other.PublishAsync(_topic, "retained", retain: true);
        await client.SubscribeAsync(_topic, qos | IfNew);
        Assert.Equal("retained", await client.TakeAsync());
        await client.SubscribeAsync(_topic, qos | IfNew);
        await client.UnsubscribeAsync(_topic);
        await client.SubscribeAsync(_topic, qos | Never | NoLocal | AsPublished, [0x0B, .. VarInt(268_435_455)]);
        await client.PublishAsync(_topic, "own");
        await other.PublishAsync(_topic, "of the other", retain: true);
        var message = await client.ReceiveAsync();
        Assert.Equal(("of the other", true), (message.Payload, message.IsRetained));
        Assert.Equal([0x0B, .. VarInt(268_435_455)], message.Properties);
    }

    /// <summary>v5 3.1.2-24 3.1.2-25 3.3.4-9 3.3.4-10 4.4.0-2 4.9.0-1 4.9.0-2 4.9.0-3.</summary>
    [Fact]
    public async Task A_client_gets_no_more_and_nothing_larger_than_it_takes()
    {
        using var publisher = await ConnectAsync(await bayou.GetPortAsync(), 5);
        using var client = await ConnectAsync(bayou.Port, new Hello(5) { Properties = [0x21, .. Two(1), 0x27, .. Four(100)] });
        await client.SubscribeAsync(_topic, 2);
        foreach (var payload in (string[])[new('x', 100), "first", "second"])
        {
            await publisher.PublishAsync(_topic, payload, qos: 2);
        }

        var first = await client.ReceiveAsync();
        await Task.Delay(Timeouts.Silence);
        await client.PingAsync();
        await client.SendAsync(Packet(PubRec, [.. Two(first.Id), 0x80]));
        Assert.Equal(("first", "second"), (first.Payload, await client.TakeAsync()));
    }

    [Fact]
    public async Task A_copy_that_has_waited_for_the_window_is_a_first_delivery_on_the_next_connection()
    {
        var hello = Hello.Lasting(5);
        using var publisher = await ConnectAsync(await bayou.GetPortAsync());
        using var first = await ConnectAsync(bayou.Port, hello with { Properties = [.. hello.Properties, 0x21, .. Two(1)] });
        await first.SubscribeAsync(_topic, 1, [0x0B, 1]);
        await first.SubscribeAsync($"{_topic}/#", 1, [0x0B, 2]);
        await publisher.PublishAsync(_topic, "twice");
        await first.ReceiveAsync();
        await first.DisconnectAsync();
        using var second = await ConnectAsync(bayou.Port, hello);
        Assert.Equal((true, false), ((await second.ReceiveAsync()).IsDuplicate, (await second.ReceiveAsync()).IsDuplicate));
    }

    [Fact]
    public async Task An_alias_makes_no_message_too_large_for_its_client()
    {
        using var publisher = await ConnectAsync(await bayou.GetPortAsync());
        using var client = await ConnectAsync(bayou.Port, new Hello(5) { Properties = [0x22, .. Two(1), 0x27, .. Four(64)] });
        await client.SubscribeAsync("~", 1);
        foreach (var payload in (string[])["short", new('x', 56)])
        {
            await publisher.PublishAsync("~", payload);
            Assert.Equal(payload, await client.TakeAsync());
        }
    }

    /// <summary>v5 3.1.2-26 3.3.2-7 3.3.2-11 3.3.2-12.</summary>
    [Fact]
    public async Task Aliases_stand_for_topics_both_ways()
    {
        var hello = Hello.Lasting(5);
        using var publisher = await ConnectAsync(await bayou.GetPortAsync(), hello);
        using var client = await ConnectAsync(bayou.Port, new Hello(5) { Properties = [0x22, .. Two(1)] });
        await client.SubscribeAsync($"{_topic}/+");
        List<(string, string)> received = [];
        foreach (var topic in (string[])[$"{_topic}/a", "", $"{_topic}/b", ""])
        {
            await publisher.PublishAsync(topic, "", qos: 0, properties: [0x23, .. Two(64)]);
            var message = await client.ReceiveAsync();
            received.Add((message.Topic, Convert.ToHexString(message.Properties)));
        }

        Assert.Equal([($"{_topic}/a", "230001"), ("", "230001"), ($"{_topic}/b", ""), ($"{_topic}/b", "")], received);
        using var again = await ConnectAsync(bayou.Port, hello);
        await again.PublishAsync("", "", qos: 0, properties: [0x23, .. Two(64)]);
        Assert.Equal(0x82, await again.ExpectEndAsync());
    }

    /// <summary>v5 3.1.3-6 3.1.3-7 3.1.3-8 3.2.2-6 3.2.2-7 3.2.2-16 4.12.0-1.</summary>
    [Fact]
    public async Task Connect_names_a_nameless_client_and_refuses_other_authentication()
    {
        using var nameless = await ConnectAsync(await bayou.GetPortAsync(), Hello.Lasting(5) with { Id = "" });
        Assert.Equal([0x12, 0, 32], nameless.ConnAck[^35..^32]);
        var named = Hello.Lasting(5) with { Id = System.Text.Encoding.UTF8.GetString(nameless.ConnAck[^32..]) };
        using var again = await ConnectAsync(bayou.Port, named);
        await again.DisconnectAsync([0, .. Sized([0x11, .. Four(0)])]);
        using var third = await ConnectAsync(bayou.Port, named);
        Assert.Equal((true, false), (again.HasSession, third.HasSession));
        using var refused = await ConnectAsync(bayou.Port, new Hello(5) { Properties = [0x15, .. Text("SCRAM-SHA-1")] }, code: 0x8C);
        using var tooLong = await ConnectAsync(bayou.Port, new Hello(5) { Id = new string('x', 5000) }, code: 0x85);
        Assert.Equal((null, null, false), (await refused.ExpectEndAsync(), await tooLong.ExpectEndAsync(), tooLong.HasSession));
    }

    /// <summary>Also in version 3.1.1. v5 4.8.2-3.</summary>
    [Theory, InlineData(4, 0), InlineData(4, 1), InlineData(5, 1)]
    public async Task Members_of_a_shared_subscription_get_each_message_once(int version, int qos)
    {
        Hello[] hellos = [Hello.Lasting(version), Hello.Lasting(version)];
        using var publisher = await ConnectAsync(await bayou.GetPortAsync(), version);
        await publisher.PublishAsync($"{_topic}/a", "retained", retain: true);
        var members = await Task.WhenAll(hellos.Select(hello => ConnectAsync(bayou.Port, hello)));
        foreach (var member in members)
        {
            await member.SubscribeAsync([($"$share/workers/{_topic}/+", qos), (_topic, qos)]);
        }

        for (var number = 0; number < 40; number++)
        {
            await publisher.PublishAsync($"{_topic}/a", $"{number}", qos: 2);
        }

        List<int>[] shares = [[], []];
        foreach (var (index, member) in members.Index())
        {
            // The members take turns.
            while (shares[index].Count < 20)
            {
                var message = await member.ReceiveAsync();
                Assert.Equal(($"{_topic}/a", qos), (message.Topic, message.Qos));
                shares[index].Add(int.Parse(message.Payload));
            }
        }

        Assert.Equal(Enumerable.Range(0, 40), shares.SelectMany(static share => share).Order());
        await publisher.PublishAsync(_topic, "end");
        foreach (var member in members)
        {
            Assert.Equal("end", await member.TakeAsync());
            member.Dispose();
        }
    }

    /// <summary>v5 4.8.2-4 4.8.2-5 4.8.2-6.</summary>
    [Fact]
    public async Task A_message_that_a_member_was_sent_goes_to_no_other()
    {
        var (hello, filter) = (Hello.Lasting(5), $"$share/workers/{_topic}");
        using var publisher = await ConnectAsync(await bayou.GetPortAsync(), 5);
        using var first = await ConnectAsync(bayou.Port, hello);
        await first.SubscribeAsync(filter, 2);
        await publisher.PublishAsync(_topic, "refused", qos: 2);
        await publisher.PublishAsync(_topic, "abandoned", qos: 2);
        var (refused, abandoned) = (await first.ReceiveAsync(), await first.ReceiveAsync());
        using var other = await ConnectAsync(bayou.Port, 5);
        await other.SubscribeAsync(filter, 2);
        await first.SendAsync(Packet(PubRec, [.. Two(refused.Id), 0x80]));
        await first.DisconnectAsync();

        using var second = await ConnectAsync(bayou.Port, hello);
        Assert.Equal(abandoned.Id, (await second.ReceiveAsync()).Id);
        using var clean = await ConnectAsync(bayou.Port, new Hello(5) { Id = hello.Id });
        await publisher.PublishAsync(_topic, "new");
        Assert.Equal("new", await other.TakeAsync());
    }

    /// <summary>v5 3.3.4-2 3.3.4-4 3.3.4-5.</summary>
    [Theory, InlineData(Broker.Bayou, 0), InlineData(Broker.Bayou, 2), InlineData(Broker.Mosquitto, 2)]
    public async Task Overlapping_subscriptions_each_get_a_copy_with_their_identifier(Broker broker, int qos)
    {
        using var publisher = await ConnectAsync(await PortAsync(broker), 5);
        using var client = await ConnectAsync(await PortAsync(broker), 5);
        await client.SubscribeAsync($"{_topic}/#", 1, [0x0B, 1]);
        await client.SubscribeAsync($"{_topic}/+", 2, [0x0B, 2]);
        await publisher.PublishAsync($"{_topic}/a", "two copies", qos);
        Received[] copies = [await client.ReceiveAsync(), await client.ReceiveAsync()];
        Assert.Equal(
            [(Math.Min(qos, 1), "0B01"), (qos, "0B02")],
            copies.Select(static copy => (copy.Qos, Convert.ToHexString(copy.Properties))).OrderBy(static copy => copy.Item2, StringComparer.Ordinal));
    }

    [Fact]
    public async Task The_last_of_sixteen_copies_carries_each_further_identifier_once_also_when_it_is_repeated()
    {
        // The shared server allows only twenty subscriptions.
        await using var server = new MqttServer();
        using var publisher = await ConnectAsync(await server.GetPortAsync(), 5);
        var hello = Hello.Lasting(5);
        using var client = await ConnectAsync(server.Port, hello);
        for (var number = 0; number < 32; number++)
        {
            var levels = Enumerable.Range(0, 5).Select(level => (number & (1 << level)) == 0 ? "a" : "+");
            await client.SubscribeAsync($"{_topic}/{string.Join('/', levels)}", 1, [0x0B, (byte)(1 + (number % 20))]);
        }

        await client.SubscribeAsync($"{_topic}/#", 1, [0x0B, 20]);
        await publisher.PublishAsync($"{_topic}/a/a/a/a/a", "many");
        Assert.Equal(Enumerable.Range(1, 20), await ReceiveIdentifiersAsync(client));
        await client.DisconnectAsync();
        using var again = await ConnectAsync(server.Port, hello);
        Assert.Equal(Enumerable.Range(1, 20), await ReceiveIdentifiersAsync(again));

        static async Task<IEnumerable<int>> ReceiveIdentifiersAsync(Wire receiver)
        {
            var identifiers = new List<int>();
            for (var copy = 0; copy < 16; copy++)
            {
                identifiers.AddRange((await receiver.ReceiveAsync()).Properties.Chunk(2).Select(static property => (int)property[1]));
            }

            return identifiers.Order();
        }
    }

    [Fact]
    public async Task A_copy_that_waits_for_the_window_comes_on_the_next_connection_and_the_other_does_not()
    {
        var hello = Hello.Lasting(5);
        using var publisher = await ConnectAsync(await bayou.GetPortAsync(), 5);
        using var first = await ConnectAsync(bayou.Port, hello with { Properties = [.. hello.Properties, 0x21, .. Two(1)] });
        await first.SubscribeAsync($"{_topic}/#", 2, [0x0B, 1]);
        await first.SubscribeAsync($"{_topic}/+", 2, [0x0B, 2]);
        await publisher.PublishAsync($"{_topic}/a", "both", qos: 2);
        var sent = await first.ReceiveAsync();
        await first.AckAsync(PubRec, sent.Id);
        await first.ExpectAckAsync(PubRel, sent.Id);
        await first.DisconnectAsync();
        await publisher.PublishAsync(_topic, "next");

        using var second = await ConnectAsync(bayou.Port, hello);
        await second.ExpectAckAsync(PubRel, sent.Id);
        Assert.Equal(("0B02", "next"), (Convert.ToHexString((await second.ReceiveAsync()).Properties), await second.TakeAsync()));
    }

    /// <summary>v5 3.8.4-4.</summary>
    [Fact]
    public async Task Subscribing_again_with_qos_0_keeps_the_messages_that_wait()
    {
        var hello = Hello.Lasting(5);
        using var publisher = await ConnectAsync(await bayou.GetPortAsync(), 5);
        using var first = await ConnectAsync(bayou.Port, hello with { Properties = [.. hello.Properties, 0x21, .. Two(1)] });
        await first.SubscribeAsync(_topic, 1);
        await publisher.SendAsync([.. Enumerable.Range(1, 20).SelectMany(number => publisher.EncodePublish(_topic, $"{number}", qos: 1, number))]);
        for (var number = 1; number <= 20; number++)
        {
            await publisher.ExpectAckAsync(PubAck, number);
        }

        // A message that the session has not read by the SUBSCRIBE would need no place in the window, and come at once.
        await first.ReceiveAsync();
        await (await bayou.GetAsync()).WaitForPageAsync(
            $"/connz?mqtt_client={hello.Id}", static page => page.GetProperty("connections")[0].GetProperty("mqtt_pending").GetInt32() == 20);
        Assert.Equal(0, await first.SubscribeAsync(_topic, 0));
        await publisher.PublishAsync(_topic, "21");
        await first.DisconnectAsync();
        using var second = await ConnectAsync(bayou.Port, hello);
        await publisher.PublishAsync(_topic, "22");
        for (var number = 1; number <= 22; number++)
        {
            var message = await second.ReceiveAsync();
            Assert.Equal(($"{number}", number == 1 ? 1 : 0), (message.Payload, message.Qos));
        }

        await second.PingAsync();
    }

    /// <summary>v5 3.3.4-10.</summary>
    [Fact]
    public async Task A_smaller_window_on_the_next_connection_holds_no_release_back()
    {
        var hello = Hello.Lasting(5);
        using var publisher = await ConnectAsync(await bayou.GetPortAsync(), 5);
        using var first = await ConnectAsync(bayou.Port, hello);
        await first.SubscribeAsync(_topic, 2);
        List<int> ids = [];
        while (ids.Count < 4)
        {
            await publisher.PublishAsync(_topic, "", qos: 2);
            ids.Add((await first.ReceiveAsync()).Id);
        }

        foreach (var id in ids[2..])
        {
            await first.AckAsync(PubRec, id);
            await first.ExpectAckAsync(PubRel, id);
        }

        using var second = await ConnectAsync(bayou.Port, hello with { Properties = [.. hello.Properties, 0x21, .. Two(1)] });
        await second.ExpectAckAsync(PubRel, ids[2]);
        await second.ExpectAckAsync(PubRel, ids[3]);
        await second.SendAsync([.. ids[2..].SelectMany(static id => Packet(PubComp, Two(id)))]);
        Assert.Equal(ids[0], (await second.ReceiveAsync()).Id);
    }

    /// <summary>v5 3.1.2-24.</summary>
    [Fact]
    public async Task An_answer_that_is_larger_than_the_client_takes_ends_the_connection()
    {
        using var tiny = await ConnectAsync(await bayou.GetPortAsync(), new Hello(5) { Properties = [0x27, .. Four(5)] }, code: 0x95);
        using var small = await ConnectAsync(bayou.Port, new Hello(5) { Properties = [0x27, .. Four(20)] });
        await small.SendAsync(Packet(0xA2, [.. Two(1), 0, .. Enumerable.Repeat(Text("a"), 16).SelectMany(static filter => filter)]));
        Assert.Equal(0x95, await small.ExpectEndAsync());
    }

    [Theory, MemberData(nameof(All))]
    public async Task No_local_keeps_a_session_from_its_own_will(Broker broker)
    {
        var hello = Hello.Lasting(5) with { WillTopic = _topic, WillQos = 1 };
        using var first = await ConnectAsync(await PortAsync(broker), hello);
        using var other = await ConnectAsync(await PortAsync(broker));
        await first.SubscribeAsync(_topic, 0x05);
        await other.SubscribeAsync(_topic, 1);
        first.Reset();
        Assert.Equal("gone", await other.TakeAsync());
        await other.UnsubscribeAsync(_topic);
        await other.PublishAsync(_topic, "other");
        using var second = await ConnectAsync(await PortAsync(broker), hello);
        Assert.Equal("other", await second.TakeAsync());
    }

    /// <summary>A member that is never dealt a message while it is busy would get none beside a subscription that keeps its window full.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_shared_message_stays_with_the_member_in_turn_if_all_are_busy(Broker broker)
    {
        using var first = await ConnectAsync(await PortAsync(broker), new Hello(5) { Properties = [0x21, .. Two(1)] });
        using var second = await ConnectAsync(await PortAsync(broker), new Hello(5) { Properties = [0x21, .. Two(1)] });
        using var publisher = await ConnectAsync(await PortAsync(broker));
        await first.SubscribeAsync([($"{_topic}/long", 1), ($"$share/{_topic}/{_topic}/short", 1)]);
        await second.SubscribeAsync([($"{_topic}/long", 1), ($"$share/{_topic}/{_topic}/short", 1)]);
        await publisher.PublishAsync($"{_topic}/long", "long");
        var (ofFirst, ofSecond) = (await first.ReceiveAsync(), await second.ReceiveAsync());
        await publisher.PublishAsync($"{_topic}/short", "1");
        await publisher.PublishAsync($"{_topic}/short", "2");
        if (broker == Broker.Bayou)
        {
            // The deal follows the acknowledgement of the publish.
            await Eventually.HoldsAsync(async () =>
            {
                var page = await (await bayou.GetAsync()).GetPageAsync($"/mqttz?acc=HOME&mqtt_client=$share/{_topic}/{_topic}/short");
                return page.GetProperty("sessions")[0].GetProperty("unacknowledged").GetInt32() == 2;
            });
        }

        await second.AckAsync(PubAck, ofSecond.Id);
        Assert.Equal("2", await second.TakeAsync());
        await first.AckAsync(PubAck, ofFirst.Id);
        Assert.Equal("1", await first.TakeAsync());
    }

    /// <summary>A device loses its power before it has released a message, and begins again with the same packet id.</summary>
    [Theory, InlineData(Broker.Bayou, 4), InlineData(Broker.Bayou, 5), InlineData(Broker.Mosquitto, 5)]
    public async Task Another_message_under_an_unreleased_packet_id_is_no_repetition(Broker broker, int version)
    {
        var hello = Hello.Lasting(version);
        using var watcher = await ConnectAsync(await PortAsync(broker));
        await watcher.SubscribeAsync(_topic, 1);
        foreach (var (payload, flags) in (ValueTuple<string, int>[])[("before", 0), ("after", 0), ("after", 8)])
        {
            using var device = await ConnectAsync(await PortAsync(broker), hello);
            await device.SendAsync(device.EncodePublish(_topic, payload, qos: 2, id: 1, flags));
            Assert.Equal(0, await device.ExpectAckAsync(PubRec, 1));
        }

        using var back = await ConnectAsync(await PortAsync(broker), hello);
        await back.AckAsync(PubRel, 1);
        await back.ExpectAckAsync(PubComp, 1);
        await back.PublishAsync(_topic, "end");

        // Mosquitto passes a message on when it is released, so it drops the first.
        foreach (var payload in (string[])[.. broker == Broker.Bayou ? ["before"] : Array.Empty<string>(), "after", "end"])
        {
            Assert.Equal(payload, await watcher.TakeAsync());
        }
    }

    [Fact]
    public async Task Another_message_under_an_unreleased_packet_id_is_no_repetition_on_the_last_connection_of_a_session()
    {
        var hello = Hello.Lasting(5);
        using var watcher = await ConnectAsync(await bayou.GetPortAsync());
        await watcher.SubscribeAsync(_topic, 1);
        foreach (var (payload, properties) in (ValueTuple<string, byte[]>[])[("before", hello.Properties), ("after", [])])
        {
            using var device = await ConnectAsync(bayou.Port, hello with { Properties = properties });
            await device.SendAsync(device.EncodePublish(_topic, payload, qos: 2, id: 1));
            await device.ExpectAckAsync(PubRec, 1);
            await device.PublishAsync(_topic, "next");
            Assert.Equal((payload, "next"), (await watcher.TakeAsync(), await watcher.TakeAsync()));
        }
    }

    /// <summary>A worker asks a service before it acknowledges its job.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_subscription_at_a_full_window_gets_messages_of_qos_0(Broker broker)
    {
        using var worker = await ConnectAsync(await PortAsync(broker), new Hello(5) { Properties = [0x21, .. Two(1)] });
        using var other = await ConnectAsync(await PortAsync(broker));
        await other.PublishAsync($"{_topic}/unrelated", "value", retain: true);
        await worker.SubscribeAsync(_topic, 1);
        await other.PublishAsync(_topic, "1");
        await other.PublishAsync(_topic, "2");
        var job = await worker.ReceiveAsync();
        await worker.SubscribeAsync($"{_topic}/answer");
        await worker.SubscribeAsync($"{_topic}/unrelated");
        Assert.Equal("value", await worker.TakeAsync());
        await other.PublishAsync($"{_topic}/answer", "answer", qos: 0);
        Assert.Equal("answer", await worker.TakeAsync());
        await worker.AckAsync(PubAck, job.Id);
        Assert.Equal("2", await worker.TakeAsync());
    }

    /// <summary>A worker fetches its settings before it acknowledges its job.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_value_of_qos_0_needs_no_window_whatever_its_subscription(Broker broker)
    {
        using var other = await ConnectAsync(await PortAsync(broker));
        await other.PublishAsync($"{_topic}/settings", "value", qos: 0, retain: true);
        using var worker = await FillWindowAsync(other, await PortAsync(broker));
        await worker.SubscribeAsync($"{_topic}/settings", 1);
        Assert.Equal("value", await worker.TakeAsync());
    }

    [Fact]
    public async Task Qos_0_goes_on_when_the_subscription_ends_whose_value_waits_for_the_window()
    {
        using var other = await ConnectAsync(await bayou.GetPortAsync());
        await other.PublishAsync($"{_topic}/settings", "value", retain: true);
        using var worker = await FillWindowAsync(other, bayou.Port);
        await worker.SubscribeAsync($"{_topic}/answer");
        await worker.SubscribeAsync($"{_topic}/settings", 1);
        await Task.Delay(Timeouts.Silence);
        await worker.UnsubscribeAsync($"{_topic}/settings");
        await other.PublishAsync($"{_topic}/answer", "answer", qos: 0);
        Assert.Equal("answer", await worker.TakeAsync());
    }

    /// <summary>More jobs wait than a session has in memory, so the older message is still in the log.</summary>
    [Fact]
    public async Task A_value_of_qos_0_follows_an_older_message_that_waits_for_the_window()
    {
        const int Jobs = 1100;
        using var other = await ConnectAsync(await bayou.GetPortAsync());
        using var worker = await ConnectAsync(bayou.Port, new Hello(5) { Properties = [0x21, .. Two(1)] });
        await worker.SubscribeAsync($"{_topic}/+", 1);
        await other.SendAsync([.. Enumerable.Range(1, Jobs).SelectMany(id => other.EncodePublish($"{_topic}/job", "job", qos: 1, id))]);
        for (var id = 1; id <= Jobs; id++)
        {
            await other.ExpectAckAsync(PubAck, id);
        }

        var open = await worker.ReceiveAsync();
        await other.PublishAsync($"{_topic}/state", "older");
        await other.PublishAsync($"{_topic}/state", "value", qos: 0, retain: true);
        Assert.Equal("value", await worker.TakeAsync());
        await worker.SubscribeAsync($"{_topic}/state", 1);
        await Task.Delay(Timeouts.Silence);
        await worker.AckAsync(PubAck, open.Id);
        for (var taken = 1; taken < Jobs; taken++)
        {
            Assert.Equal("job", await worker.TakeAsync());
        }

        Assert.Equal(("older", "value"), (await worker.TakeAsync(), await worker.TakeAsync()));
    }

    [Fact]
    public async Task A_message_that_is_too_large_for_its_client_is_logged()
    {
        using var publisher = await ConnectAsync(await bayou.GetPortAsync());
        using var small = await ConnectAsync(bayou.Port, new Hello(5) { Properties = [0x27, .. Four(100)] });
        await small.SubscribeAsync($"$share/workers/{_topic}", 1);
        var logged = (await bayou.GetAsync()).WaitForNewLogAsync("larger than its Maximum Packet Size");
        await publisher.PublishAsync(_topic, new('x', 100));
        await logged;
        Assert.True(await bayou.ReadMetricAsync("limit=\"mqtt.packet_size\"") > 0);
    }

    /// <summary>Connects a worker that has one job open and another waiting.</summary>
    private async Task<Wire> FillWindowAsync(Wire publisher, int port)
    {
        var worker = await ConnectAsync(port, new Hello(5) { Properties = [0x21, .. Two(1)] });
        await worker.SubscribeAsync(_topic, 1);
        await publisher.PublishAsync(_topic, "1");
        await publisher.PublishAsync(_topic, "2");
        await worker.ReceiveAsync();
        return worker;
    }

    private Task<int> PortAsync(Broker broker) => broker == Broker.Bayou ? bayou.GetPortAsync() : mosquitto.GetPortAsync();
}
