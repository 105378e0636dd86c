using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>
/// The statements that both standards make, each for both versions and both brokers. A test names their numbers, behind v3 for version 3.1.1 and v5 for
/// version 5. To see that a message does not come, a test expects a later one in its place.
/// </summary>
public sealed class StandardTests(SharedServer bayou, Mosquitto mosquitto)
{
    private readonly string _topic = UniqueName.Next("topic");

    public static TheoryData<Broker, int> All => new() { { Broker.Bayou, 4 }, { Broker.Bayou, 5 }, { Broker.Mosquitto, 4 }, { Broker.Mosquitto, 5 } };

    /// <summary>
    /// v3 2.3.1-6 2.3.1-7 3.3.2-3 3.3.4-1 3.8.4-1 3.8.4-2 3.8.4-4 3.8.4-5 3.8.4-6 4.3.3-1 4.3.3-2 4.5.0-1;
    /// v5 2.2.1-5 2.2.1-6 3.3.2-3 3.3.4-1 3.8.4-1 3.8.4-2 3.8.4-5 3.8.4-6 3.8.4-7 3.8.4-8 4.3.2-4 4.3.3-4 4.3.3-8 4.3.3-11 4.5.0-1.
    /// </summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_message_has_the_lower_qos_of_publish_and_subscription(Broker broker, int version)
    {
        using var publisher = await ConnectAsync(await PortAsync(broker), version);
        using var subscriber = await ConnectAsync(await PortAsync(broker), version);
        Assert.Equal([0, 1, 2], await subscriber.SubscribeAsync([($"{_topic}/0", 0), ($"{_topic}/1", 1), ($"{_topic}/2", 2)]));
        for (var pair = 0; pair < 9; pair++)
        {
            var (published, granted) = Math.DivRem(pair, 3);
            await publisher.PublishAsync($"{_topic}/{granted}", $"{pair}", published);
            var message = await subscriber.ReceiveAsync();
            Assert.Equal(($"{_topic}/{granted}", $"{pair}", Math.Min(published, granted)), (message.Topic, message.Payload, message.Qos));
            if (message.Qos == 2)
            {
                await subscriber.AckAsync(PubRec, message.Id);
                await subscriber.ExpectAckAsync(PubRel, message.Id);
                await subscriber.AckAsync(PubComp, message.Id);
            }
        }
    }

    /// <summary>
    /// v3 3.1.2-4 3.1.2-5 3.1.3-2 3.2.2-2 3.2.2-3 4.1.0-1 4.6.0-2 4.6.0-5 4.6.0-6;
    /// v5 3.1.2-5 3.1.2-6 3.1.2-23 3.1.3-2 3.2.2-3 4.6.0-5 4.6.0-6.
    /// </summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_session_gets_what_came_while_it_was_away_in_order(Broker broker, int version)
    {
        var (port, hello) = (await PortAsync(broker), Hello.Lasting(version));
        using var publisher = await ConnectAsync(port, version);
        await publisher.PublishAsync(_topic, "before");
        using (var first = await ConnectAsync(port, hello))
        {
            Assert.False(first.HasSession);
            await first.SubscribeAsync(_topic, 1);
            await first.DisconnectAsync();
        }

        var numbers = Enumerable.Range(1, 2500).ToArray();
        await publisher.SendAsync([.. numbers.SelectMany(number => publisher.EncodePublish(_topic, $"{number}", qos: 1, number))]);
        foreach (var number in numbers)
        {
            await publisher.ExpectAckAsync(PubAck, number);
        }

        using var second = await ConnectAsync(port, hello);
        Assert.True(second.HasSession);
        foreach (var number in numbers)
        {
            Assert.Equal($"{number}", await second.TakeAsync());
        }

        await publisher.PublishAsync(_topic, "after");
        Assert.Equal("after", await second.TakeAsync());
    }

    /// <summary>v3 3.1.2-6 3.1.4-3 3.2.2-1; v5 3.1.2-4 3.1.4-4 3.2.2-2.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_clean_start_discards_the_session(Broker broker, int version)
    {
        var (port, hello) = (await PortAsync(broker), Hello.Lasting(version));
        using var first = await ConnectAsync(port, hello);
        await first.SubscribeAsync(_topic, 1);
        await first.DisconnectAsync();
        using var clean = await ConnectAsync(port, new Hello(version) { Id = hello.Id });
        await clean.DisconnectAsync();
        using var third = await ConnectAsync(port, hello);
        Assert.Equal((false, false), (clean.HasSession, third.HasSession));
    }

    /// <summary>
    /// v3 2.3.1-4 3.3.1-1 4.3.2-1 4.3.3-1 4.4.0-1 4.6.0-1;
    /// v5 2.2.1-4 3.3.1-1 4.3.2-1 4.3.2-2 4.3.2-3 4.3.3-1 4.3.3-2 4.3.3-3 4.3.3-5 4.3.3-6 4.4.0-1.
    /// </summary>
    [Theory, MemberData(nameof(All))]
    public async Task Open_deliveries_are_repeated_under_their_packet_ids(Broker broker, int version)
    {
        var (port, hello) = (await PortAsync(broker), Hello.Lasting(version));
        using var publisher = await ConnectAsync(port, version);
        using var first = await ConnectAsync(port, hello);
        await first.SubscribeAsync(_topic, 2);
        List<Received> sent = [];
        foreach (var qos in (int[])[1, 1, 2, 2])
        {
            await publisher.PublishAsync(_topic, $"{sent.Count}", qos);
            sent.Add(await first.ReceiveAsync());
        }

        Assert.Equal(4, sent.Where(static message => message is { Id: > 0, IsDuplicate: false }).DistinctBy(static message => message.Id).Count());
        await first.AckAsync(PubAck, sent[0].Id);
        await first.AckAsync(PubRec, sent[2].Id);
        await first.ExpectAckAsync(PubRel, sent[2].Id);
        await first.DisconnectAsync();

        using var second = await ConnectAsync(port, hello);
        var again = await second.ReceiveAsync();
        Assert.Equal(("1", sent[1].Id, true), (again.Payload, again.Id, again.IsDuplicate));
        await second.ExpectAckAsync(PubRel, sent[2].Id);
        again = await second.ReceiveAsync();
        Assert.Equal(("3", sent[3].Id, true), (again.Payload, again.Id, again.IsDuplicate));
    }

    /// <summary>v3 3.3.1-3 4.3.3-2; v5 3.3.1-3 4.3.3-10 4.3.3-12.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_repeated_publish_of_qos_2_is_passed_on_once(Broker broker, int version)
    {
        var (port, hello) = (await PortAsync(broker), Hello.Lasting(version));
        using var subscriber = await ConnectAsync(port, version);
        await subscriber.SubscribeAsync(_topic, 1);
        using var first = await ConnectAsync(port, hello);
        await first.SendAsync(first.EncodePublish(_topic, "once", qos: 2, id: 7));
        await first.ExpectAckAsync(PubRec, 7);
        using var second = await ConnectAsync(port, hello);
        foreach (var (payload, flags) in (ValueTuple<string, int>[])[("once", 8), ("new", 0)])
        {
            await second.SendAsync(second.EncodePublish(_topic, payload, qos: 2, id: 7, flags));
            await second.ExpectAckAsync(PubRec, 7);
            await second.AckAsync(PubRel, 7);
            await second.ExpectAckAsync(PubComp, 7);
        }

        var message = await subscriber.ReceiveAsync();
        Assert.Equal(("once", false, "new"), (message.Payload, message.IsDuplicate, await subscriber.TakeAsync()));
    }

    /// <summary>
    /// v3 3.1.2-7 3.3.1-5 3.3.1-6 3.3.1-7 3.3.1-8 3.3.1-9 3.3.1-10 3.3.1-11 3.3.1-12 3.8.4-3;
    /// v5 3.3.1-5 3.3.1-6 3.3.1-7 3.3.1-8 3.3.1-9 3.3.1-12 3.8.4-3 3.8.4-4.
    /// </summary>
    [Theory, MemberData(nameof(All))]
    public async Task The_last_retained_message_greets_each_new_subscription(Broker broker, int version)
    {
        using var publisher = await ConnectAsync(await PortAsync(broker), version);
        using var subscriber = await ConnectAsync(await PortAsync(broker), version);
        await publisher.PublishAsync($"{_topic}/a", "old", retain: true);
        using var passing = await ConnectAsync(await PortAsync(broker), version);
        await passing.PublishAsync($"{_topic}/a", "new", qos: 0, retain: true);
        await passing.DisconnectAsync();
        await publisher.PublishAsync($"{_topic}/a", "not retained");
        for (var time = 0; time < 2; time++)
        {
            await subscriber.SubscribeAsync($"{_topic}/#", 1);
            var retained = await subscriber.ReceiveAsync();
            Assert.Equal(("new", 0, true), (retained.Payload, retained.Qos, retained.IsRetained));
        }

        await publisher.PublishAsync($"{_topic}/a", "", retain: true);
        var live = await subscriber.ReceiveAsync();
        Assert.Equal(("", false), (live.Payload, live.IsRetained));
        await subscriber.SubscribeAsync($"{_topic}/#", 1);
        await publisher.PublishAsync(_topic, "nothing was retained");
        Assert.Equal("nothing was retained", await subscriber.TakeAsync());
    }

    /// <summary>v3 3.8.4-4; v5 3.8.4-5.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_filter_that_stands_twice_in_a_subscribe_is_greeted_twice(Broker broker, int version)
    {
        using var client = await ConnectAsync(await PortAsync(broker), version);
        await client.PublishAsync(_topic, "value", retain: true);
        Assert.Equal([0, 1], await client.SubscribeAsync([(_topic, 0), (_topic, 1)]));
        var (first, second) = (await client.ReceiveAsync(), await client.ReceiveAsync());
        Assert.Equal((0, true, 1, true), (first.Qos, first.IsRetained, second.Qos, second.IsRetained));
    }

    [Theory, MemberData(nameof(All))]
    public async Task A_retained_message_comes_behind_the_older_ones_that_wait(Broker broker, int version)
    {
        var (port, hello) = (await PortAsync(broker), Hello.Lasting(version));
        using var publisher = await ConnectAsync(port, version);
        using var first = await ConnectAsync(port, hello);
        await first.SubscribeAsync(_topic, 1);
        await first.DisconnectAsync();
        string[] states = ["off", "on", "off again"];
        foreach (var state in states)
        {
            await publisher.PublishAsync(_topic, state, retain: true);
        }

        using var second = await OpenAsync(port, version);
        await second.SendAsync([.. hello.Encode(), .. Packet(0x82, [0, 1, .. version == 5 ? [0] : (byte[])[], .. Text(_topic), 1])]);
        List<string> received = [];
        while (received.Count <= states.Length && await second.ReadAsync() is var (kind, body))
        {
            received.AddRange(kind >> 4 == 3 ? [second.Decode(kind, body).Payload] : (string[])[]);
        }

        Assert.Equal([.. states, states[^1]], received);
    }

    [Theory, MemberData(nameof(All))]
    public async Task An_acknowledgement_of_the_wrong_kind_ends_the_connection(Broker broker, int version)
    {
        using var publisher = await ConnectAsync(await PortAsync(broker), version);
        foreach (var (qos, wrong) in (ValueTuple<int, byte>[])[(1, PubRec), (1, PubComp), (2, PubAck)])
        {
            using var subscriber = await ConnectAsync(await PortAsync(broker), version);
            await subscriber.SubscribeAsync(_topic, qos);
            await publisher.PublishAsync(_topic, "", qos);
            await subscriber.AckAsync(wrong, (await subscriber.ReceiveAsync()).Id);
            await subscriber.ExpectEndAsync();
        }
    }

    /// <summary>v3 3.1.2-8 3.1.2-17 3.14.4-3; v5 3.1.2-7 3.1.2-8 3.1.2-15 3.14.4-3.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_will_is_published_unless_the_client_says_goodbye(Broker broker, int version)
    {
        var port = await PortAsync(broker);
        using var watcher = await ConnectAsync(port, version);
        await watcher.SubscribeAsync($"{_topic}/+", 1);
        using var polite = await ConnectAsync(port, new Hello(version) { WillTopic = $"{_topic}/polite", WillQos = 1 });
        await polite.DisconnectAsync();
        var rude = new Hello(version);
        (await ConnectAsync(port, rude with { WillTopic = $"{_topic}/rude", WillQos = 1, IsWillRetained = true })).Dispose();

        var will = await watcher.ReceiveAsync();
        Assert.Equal(($"{_topic}/rude", "gone", 1), (will.Topic, will.Payload, will.Qos));

        // The connection before has ended, with its will retained, once this one is accepted.
        using var next = await ConnectAsync(port, rude);
        await watcher.SubscribeAsync($"{_topic}/rude");
        Assert.True((await watcher.ReceiveAsync()).IsRetained);
    }

    /// <summary>v3 3.1.2-24 3.12.4-1 4.1.0-2; v5 3.1.2-22 3.2.2-22 3.12.4-1.</summary>
    [Theory, InlineData(4), InlineData(5)]
    public async Task A_silent_client_is_closed_and_its_will_published(int version)
    {
        using var watcher = await ConnectAsync(await bayou.GetPortAsync(), version);
        await watcher.SubscribeAsync(_topic);
        await watcher.PingAsync();
        using var silent = await ConnectAsync(bayou.Port, new Hello(version) { KeepAlive = 1, WillTopic = _topic });
        Assert.Equal(version == 5 ? 0x8D : null, await silent.ExpectEndAsync());
        Assert.Equal("gone", await watcher.TakeAsync());
    }

    /// <summary>v3 3.1.4-2; v5 3.1.4-3 3.2.0-2 3.14.4-1 3.14.4-2 4.13.2-1.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_second_connection_takes_the_session_over(Broker broker, int version)
    {
        var (port, hello) = (await PortAsync(broker), Hello.Lasting(version));
        using var first = await ConnectAsync(port, hello with { WillTopic = $"{_topic}/will" });
        await first.SubscribeAsync(_topic, 1);
        using var watcher = await ConnectAsync(port, version);
        await watcher.SubscribeAsync($"{_topic}/will");
        using var second = await ConnectAsync(port, hello);
        var reason = await first.ExpectEndAsync();
        if (broker == Broker.Bayou)
        {
            // mosquitto 2.0.11 gives no reason, and drops the will of a session that goes on.
            Assert.Equal((version == 5 ? 0x8E : null, "gone"), (reason, await watcher.TakeAsync()));
        }

        await watcher.PublishAsync(_topic, "for the second");
        Assert.Equal("for the second", await second.TakeAsync());
    }

    /// <summary>v3 3.10.4-1 3.10.4-2 3.10.4-4 3.10.4-5; v5 3.10.4-1 3.10.4-2 3.10.4-4 3.10.4-5.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task Unsubscribing_ends_exactly_that_filter(Broker broker, int version)
    {
        using var publisher = await ConnectAsync(await PortAsync(broker), version);
        using var subscriber = await ConnectAsync(await PortAsync(broker), version);
        await subscriber.SubscribeAsync([($"{_topic}/a/#", 1), ($"{_topic}/b", 1)]);
        Assert.Equal(0, await subscriber.UnsubscribeAsync($"{_topic}/a/#"));
        Assert.Equal(version == 5 ? 0x11 : 0, await subscriber.UnsubscribeAsync($"{_topic}/+"));
        await publisher.PublishAsync($"{_topic}/a", "a", qos: 0);
        await publisher.PublishAsync($"{_topic}/a/1", "a");
        await publisher.PublishAsync($"{_topic}/b", "b");
        Assert.Equal("b", await subscriber.TakeAsync());
    }

    /// <summary>v3 1.5.3-3 4.7.2-1 4.7.3-4; v5 1.5.4-3 4.7.2-1 4.7.3-4.</summary>
    [Theory, InlineData(Broker.Bayou, 4, 0), InlineData(Broker.Bayou, 5, 1), InlineData(Broker.Mosquitto, 4, 1)]
    public async Task Filters_match_topics_with_any_characters_as_they_are(Broker broker, int version, int qos)
    {
        (string Filter, string Topic, bool Matches)[] cases =
        [
            ("T/#", "T", true), ("T/#", "T/", true), ("T/+", "T/", true), ("T/+", "T", false), ("T/+/c", "T//c", true), ("/T", "T", false), ("+/T", "/T", true),
            ("T/a", "T/A", false), ("T/+", "T/a.b", true), ("T/a/b", "T/a.b", false), ("T/+", "T/living room", true), ("T/*", "T/a", false),
            ("T/>", "T/>", true), ("T/+", "T/*", true), ("T/+", "T/\uFEFFü€😀", true), ("+/T", "$x/T", false), ("$x/T/#", "$x/T/a", true),
            ("T/+", "T/..", true),
        ];
        using var publisher = await ConnectAsync(await PortAsync(broker), version);
        using var subscriber = await ConnectAsync(await PortAsync(broker), version);
        await subscriber.SubscribeAsync($"end/of/{_topic}/marker", qos);
        foreach (var (filter, topic, matches) in cases.Select(one => (one.Filter.Replace("T", _topic), one.Topic.Replace("T", _topic), one.Matches)))
        {
            await subscriber.SubscribeAsync(filter, qos);
            await publisher.PublishAsync(topic, filter, qos);
            await publisher.PublishAsync($"end/of/{_topic}/marker", "", qos);
            if (matches)
            {
                var message = await subscriber.ReceiveAsync();
                Assert.Equal((topic, filter), (message.Topic, message.Payload));
                if (qos == 1)
                {
                    await subscriber.AckAsync(PubAck, message.Id);
                }
            }

            Assert.Equal("", await subscriber.TakeAsync());
            await subscriber.UnsubscribeAsync(filter);
        }
    }

    /// <summary>v3 3.3.5-1.</summary>
    [Fact]
    public async Task Overlapping_subscriptions_get_one_message_with_their_highest_qos()
    {
        using var client = await ConnectAsync(await bayou.GetPortAsync());
        using var publisher = await ConnectAsync(bayou.Port);
        await client.SubscribeAsync([($"{_topic}/#", 1), ($"{_topic}/+", 2)]);
        await publisher.PublishAsync($"{_topic}/a", "first", qos: 2);
        await publisher.PublishAsync(_topic, "second");
        Assert.Equal((2, "second"), ((await client.ReceiveAsync()).Qos, await client.TakeAsync()));
    }

    /// <summary>With more than sixteen subscriptions, a session finds those of a message in a tree.</summary>
    [Theory, InlineData(Broker.Bayou, 0), InlineData(Broker.Bayou, 16), InlineData(Broker.Mosquitto, 0)]
    public async Task Overlapping_subscriptions_get_one_message_of_qos_0(Broker broker, int otherCount)
    {
        using var client = await ConnectAsync(await PortAsync(broker));
        using var publisher = await ConnectAsync(await PortAsync(broker));
        string[] filters = [$"{_topic}/#", $"{_topic}/+", $"{_topic}/a"];
        await client.SubscribeAsync([.. filters.Concat(Enumerable.Range(0, otherCount).Select(number => $"{_topic}/{number}")).Select(static one => (one, 0))]);
        foreach (var (qos, filter) in filters.Index())
        {
            await publisher.PublishAsync($"{_topic}/a", "first", qos);
            await publisher.PublishAsync($"{_topic}/a", "second", qos: 0);
            Assert.Equal(("first", "second"), (await client.TakeAsync(), await client.TakeAsync()));
            await client.UnsubscribeAsync(filter);
        }
    }

    [Theory, InlineData(Broker.Bayou, 0), InlineData(Broker.Bayou, 1), InlineData(Broker.Mosquitto, 1)]
    public async Task A_bridge_does_not_get_its_own_messages_and_learns_which_are_retained(Broker broker, int qos)
    {
        using var bridge = await ConnectAsync(await PortAsync(broker), new Hello(Version: 0x84));
        using var publisher = await ConnectAsync(await PortAsync(broker));
        await bridge.SubscribeAsync($"{_topic}/#", qos);
        await bridge.PublishAsync($"{_topic}/up", "own", qos);
        await publisher.PublishAsync($"{_topic}/down", "state", qos, retain: true);
        var message = await bridge.ReceiveAsync();
        Assert.Equal(("state", true), (message.Payload, message.IsRetained));
    }

    /// <summary>v3 3.9.3-1 3.9.3-2 4.7.3-1; v5 3.9.3-1 3.9.3-2 4.7.3-1 4.8.2-1 4.8.2-2.</summary>
    [Theory, InlineData(4, 0x80), InlineData(5, 0x8F)]
    public async Task A_wrong_filter_is_refused_and_the_others_are_not(int version, byte refusal)
    {
        string[] wrong = ["$share/", "$share/g", "$share//a", "$share/+/a", "$share/g/", new('a', 5000)];
        using var client = await ConnectAsync(await bayou.GetPortAsync(), version);
        Assert.Equal([.. wrong.Select(_ => refusal), 1], await client.SubscribeAsync([.. wrong.Append(_topic).Select(static filter => (filter, 1))]));
    }

    /// <summary>v3 3.1.2-2 3.1.3-6 3.1.3-8 3.1.3-9 3.2.2-4 3.2.2-5; v5 3.1.2-2.</summary>
    [Theory, InlineData(Broker.Bayou), InlineData(Broker.Mosquitto)]
    public async Task Connect_is_refused_for_an_unknown_version_and_for_a_lasting_session_without_an_id(Broker broker)
    {
        using var future = await ConnectAsync(await PortAsync(broker), new Hello(Version: 6), code: 1);
        using var nameless = await ConnectAsync(await PortAsync(broker), new Hello { Id = "", IsClean = false }, code: 2);
        Assert.Equal((null, null, false), (await future.ExpectEndAsync(), await nameless.ExpectEndAsync(), nameless.HasSession));
        using var one = await ConnectAsync(await PortAsync(broker), new Hello { Id = "" });
        using var other = await ConnectAsync(await PortAsync(broker), new Hello { Id = "" });
        using var longest = await ConnectAsync(await PortAsync(broker), new Hello { Id = _topic.PadRight(65_535, '.') }, broker == Broker.Bayou ? 2 : 0);
        await one.PingAsync();
    }

    /// <summary>v3 4.3.2-2; v5 4.3.2-5.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_repeated_publish_of_qos_1_is_a_new_message(Broker broker, int version)
    {
        using var publisher = await ConnectAsync(await PortAsync(broker), version);
        using var subscriber = await ConnectAsync(await PortAsync(broker), version);
        await subscriber.SubscribeAsync(_topic, 1);
        foreach (var flags in (int[])[0, 8])
        {
            await publisher.SendAsync(publisher.EncodePublish(_topic, "same", qos: 1, id: 7, flags));
            await publisher.ExpectAckAsync(PubAck, 7);
            Assert.Equal("same", await subscriber.TakeAsync());
        }
    }

    /// <summary>v3 4.6.0-3 4.6.0-4.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task The_answers_of_qos_2_keep_the_order_of_their_packets(Broker broker, int version)
    {
        using var publisher = await ConnectAsync(await PortAsync(broker), version);
        using var subscriber = await ConnectAsync(await PortAsync(broker), version);
        await subscriber.SubscribeAsync(_topic, 2);
        int[] ids = [9, 3, 6];
        await publisher.SendAsync([.. ids.SelectMany(id => publisher.EncodePublish(_topic, "", qos: 2, id))]);
        List<int> delivered = [];
        foreach (var id in ids)
        {
            await publisher.ExpectAckAsync(PubRec, id);
        }

        foreach (var id in ids)
        {
            await publisher.AckAsync(PubRel, id);
            delivered.Add((await subscriber.ReceiveAsync()).Id);
        }

        await subscriber.SendAsync([.. delivered.SelectMany(static id => Packet(PubRec, Two(id)))]);
        foreach (var id in delivered)
        {
            await subscriber.ExpectAckAsync(PubRel, id);
        }
    }

    /// <summary>v3 3.1.2-10 3.1.2-12 3.1.2-16; v5 3.1.2-10 3.1.2-14.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task A_will_belongs_to_one_connection_and_is_not_retained_unasked(Broker broker, int version)
    {
        var (port, hello) = (await PortAsync(broker), Hello.Lasting(version));
        using var watcher = await ConnectAsync(port, version);
        await watcher.SubscribeAsync(_topic, 1);
        (await ConnectAsync(port, hello with { WillTopic = _topic, WillQos = 1 })).Dispose();
        Assert.Equal("gone", await watcher.TakeAsync());
        (await ConnectAsync(port, hello)).Dispose();

        // The connection before has ended once this one is accepted.
        using var third = await ConnectAsync(port, hello);
        await watcher.SubscribeAsync(_topic, 1);
        await third.PublishAsync(_topic, "no other will");
        Assert.Equal("no other will", await watcher.TakeAsync());
    }

    /// <summary>v3 3.10.4-3 3.10.4-6; v5 3.10.4-3 3.10.4-6 3.11.3-1 3.11.3-2.</summary>
    [Theory, MemberData(nameof(All))]
    public async Task Unsubscribing_from_several_filters_has_one_answer_and_completes_what_is_sent(Broker broker, int version)
    {
        using var publisher = await ConnectAsync(await PortAsync(broker), version);
        using var subscriber = await ConnectAsync(await PortAsync(broker), version);
        await subscriber.SubscribeAsync([($"{_topic}/a", 2), ($"{_topic}/b", 2), (_topic, 1)]);
        await publisher.PublishAsync($"{_topic}/a", "sent", qos: 2);
        var sent = await subscriber.ReceiveAsync();
        byte[] none = version == 5 ? [0] : [];
        await subscriber.SendAsync(Packet(0xA2, [.. Two(1), .. none, .. Text($"{_topic}/a"), .. Text($"{_topic}/b"), .. Text($"{_topic}/a")]));
        Assert.Equal(version == 5 ? [0, 1, 0, 0, 0, 0x11] : [0, 1], await subscriber.ExpectAsync(0xB0));
        await subscriber.AckAsync(PubRec, sent.Id);
        await subscriber.ExpectAckAsync(PubRel, sent.Id);
        await publisher.PublishAsync($"{_topic}/b", "not wanted");
        await publisher.PublishAsync(_topic, "wanted");
        Assert.Equal("wanted", await subscriber.TakeAsync());
    }

    /// <summary>
    /// v3 2.2.2-1 2.3.1-5 3.1.3-1 3.1.3-3 3.1.3-5 3.1.4-4 3.2.0-1 4.3.1-1;
    /// v5 1.5.5-1 2.1.3-1 2.2.1-2 2.2.2-1 3.1.2-27 3.1.2-28 3.1.2-29 3.1.3-1 3.1.3-3 3.1.3-5 3.1.4-5 3.2.0-1 3.2.2-1 3.2.2-19 3.2.2-20 3.4.2-2 3.4.2-3;
    /// v5 3.5.2-2 3.5.2-3 3.6.2-1 3.6.2-2 3.6.2-3 3.7.2-1 3.7.2-2 3.7.2-3 3.9.2-1 3.9.2-2 3.11.2-1 3.11.2-2 3.14.2-2 3.14.2-3 3.14.2-4 4.3.1-1 4.12.0-6.
    /// </summary>
    [Theory, InlineData(4, "3"), InlineData(5, "5"), InlineData(4, "23charactersOfVersion31"), InlineData(5, "23charactersOfVersion50")]
    public async Task The_packets_of_the_server_have_no_byte_more_than_they_need(int version, string clientId)
    {
        using var client = await OpenAsync(await bayou.GetPortAsync(), version);
        byte[] none = version == 5 ? [0] : [];
        var hello = new Hello(version) { Id = clientId, WillTopic = $"{_topic}/will", Login = ("other", "o") };
        await client.SendAsync([.. hello.Encode(), .. Packet(0x82, [0, 1, .. none, .. Text(_topic), 2])]);
        var limits = version == 5 ? Sized([0x21, .. Two(1024), 0x22, .. Two(64), 0x27, .. Four(100_000 - 128)]) : [];
        Assert.Equal([0, 0, .. limits], await client.ExpectAsync(0x20));
        Assert.Equal([0, 1, .. none, 2], await client.ExpectAsync(0x90));
        foreach (var length in (int[])[127, 128, 16_383, 16_384])
        {
            byte[] body = [.. Text(_topic), .. none, .. new byte[length - Text(_topic).Length - none.Length]];
            await client.SendAsync(Packet(0x30, body));
            Assert.Equal(body, await client.ExpectAsync(0x30));
        }

        await client.SendAsync([.. client.EncodePublish($"{_topic}/1", "", qos: 1, id: 2), .. client.EncodePublish($"{_topic}/2", "", qos: 2, id: 3)]);
        Assert.Equal([0, 2], await client.ExpectAsync(PubAck));
        Assert.Equal([0, 3], await client.ExpectAsync(PubRec));
        foreach (var (sent, answer) in (ValueTuple<byte, byte>[])[(PubRel, PubComp), (PubRec, PubRel)])
        {
            await client.AckAsync(sent, 3);
            Assert.Equal([0, 3], await client.ExpectAsync(answer));
        }

        await client.SendAsync([.. Packet(0xA2, [0, 4, .. none, .. Text(_topic)]), .. hello.Encode()]);
        Assert.Equal([0, 4, .. none, .. none], await client.ExpectAsync(0xB0));
        Assert.Equal(version == 5 ? [0x82] : null, (await client.ReadAsync())?.Body);
    }

    private Task<int> PortAsync(Broker broker) => broker == Broker.Bayou ? bayou.GetPortAsync() : mosquitto.GetPortAsync();
}
