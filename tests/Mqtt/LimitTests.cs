using Bayou.TestKit;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Nothing that a session holds grows without end, and nothing stays that no session needs.</summary>
public sealed class LimitTests(SharedServer server)
{
    [Fact]
    public async Task Subscriptions_beyond_the_limit_are_refused_and_logged()
    {
        var topic = UniqueName.Next("many");
        using var client = await ConnectAsync(await server.GetPortAsync(), 5);
        Assert.Equal([.. new byte[20], 0x97], await client.SubscribeAsync([.. Enumerable.Range(0, 21).Select(number => ($"{topic}/{number}", 0))]));
        await (await server.GetAsync()).WaitForLogAsync($"MQTT subscription to \"{topic}/20\" is refused");
        Assert.Equal(1, await server.ReadMetricAsync("mqtt.max_subscriptions"));
    }

    [Fact]
    public async Task A_full_shared_subscription_takes_only_its_members_back()
    {
        const string Filter = "$share/workers/jobs";
        await using var small = new MqttServer { MoreMqtt = "max_share_members: 2" };
        var (lasting, passing, late) = (Hello.Lasting(5), Hello.Lasting(5), Hello.Lasting(5));
        using var away = await ConnectAsync(await small.GetPortAsync(), lasting);
        Assert.Equal(1, await away.SubscribeAsync(Filter, 1));
        await away.DisconnectAsync();

        // With QoS 0 a session keeps the subscription while it is away, and gives up its place.
        using var leaving = await ConnectAsync(small.Port, passing);
        Assert.Equal(0, await leaving.SubscribeAsync(Filter));
        using var refused = await ConnectAsync(small.Port, late);
        Assert.Equal([1, 0x97], await refused.SubscribeAsync([("other", 1), (Filter, 1)]));
        Assert.Equal(0x11, await refused.UnsubscribeAsync(Filter));
        Assert.Equal(1, await small.ReadMetricAsync("mqtt.max_share_members"));
        await leaving.DisconnectAsync();
        await Eventually.HoldsAsync(async () => await refused.SubscribeAsync(Filter, 1) == 1);

        var refusals = await small.ReadMetricAsync("mqtt.max_share_members");
        using var suspended = await ConnectAsync(small.Port, passing);
        using var back = await ConnectAsync(small.Port, lasting);
        Assert.Equal(refusals + 1, await small.ReadMetricAsync("mqtt.max_share_members"));
        Assert.Equal(0, await refused.UnsubscribeAsync(Filter));
        await refused.PublishAsync("jobs", "job");
        Assert.Equal("job", await back.TakeAsync());
        await suspended.PingAsync();
        Assert.Equal(0, await suspended.UnsubscribeAsync(Filter));
    }

    [Theory, InlineData(0, true), InlineData(3601, true), InlineData(3600, false)]
    public async Task A_client_that_asks_for_a_longer_keep_alive_is_told_the_longest(int seconds, bool isTold)
    {
        using var client = await ConnectAsync(await server.GetPortAsync(), new Hello(5) { KeepAlive = seconds });
        Assert.Equal(isTold, client.ConnAck.AsSpan().EndsWith([(byte)0x13, .. Two(3600)]));
    }

    [Theory, InlineData(64, 0), InlineData(65, 0x8F)]
    public async Task A_filter_has_at_most_64_levels(int levels, int reason)
    {
        using var client = await ConnectAsync(await server.GetPortAsync(), 5);
        Assert.Equal(reason, await client.SubscribeAsync(string.Join('/', Enumerable.Repeat("level", levels))));
        Assert.True(reason == 0 || await server.ReadMetricAsync("mqtt.filter_levels") > 0);
    }

    [Fact]
    public async Task The_filters_of_a_session_have_eight_levels_on_average()
    {
        using var client = await ConnectAsync(await server.GetPortAsync(), 5);
        var filters = Enumerable.Range(0, 4).Select(static number => (string.Join('/', Enumerable.Repeat($"level{number}", 64)), 0));
        Assert.Equal([0, 0, 0, 0x97], await client.SubscribeAsync([.. filters]));
        Assert.Equal(1, await server.ReadMetricAsync("mqtt.session_levels"));
    }

    [Fact, Trait("Stage", "long")]
    public async Task The_filters_of_a_session_have_eight_mebibytes_together()
    {
        await using var plain = new MqttServer();
        using var client = await ConnectAsync(await plain.GetPortAsync(), 5);
        foreach (var filters in Enumerable.Range(0, 4096).Select(static number => ($"{number}".PadRight(2048, 'x'), 0)).Chunk(64))
        {
            Assert.Equal(new byte[64], await client.SubscribeAsync(filters));
        }

        Assert.Equal(0x97, await client.SubscribeAsync("a"));
        Assert.Equal(0, await client.SubscribeAsync("0".PadRight(2048, 'x')));
        Assert.Equal(1, await plain.ReadMetricAsync("mqtt.session_bytes"));
    }

    [Fact, Trait("Stage", "long")]
    public async Task With_too_many_sessions_away_only_known_clients_and_clean_sessions_are_let_in()
    {
        await using var small = new MqttServer { MoreMqtt = "max_sessions: 1" };
        var (known, clean) = (Hello.Lasting(5), new Hello(5));
        using var first = await ConnectAsync(await small.GetPortAsync(), known);
        await first.DisconnectAsync();
        await Eventually.HoldsAsync(async () => await small.ReadMetricAsync("bayou_mqtt_sessions_away") == 1);

        using var refused = await ConnectAsync(small.Port, Hello.Lasting(5), code: 0x97);
        using var passing = await ConnectAsync(small.Port, clean);
        using var changed = await ConnectAsync(small.Port, Hello.Lasting() with { Id = clean.Id }, code: 3);
        using var second = await ConnectAsync(small.Port, known);
        Assert.True(second.HasSession);
        Assert.Equal(2, await small.ReadMetricAsync("mqtt.max_sessions"));
        await (await small.GetAsync()).WaitForLogAsync("as mqtt.max_sessions allows");
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_session_that_an_operator_has_deleted_does_not_hold_a_full_log()
    {
        await using var small = new MqttServer { MoreMqtt = "max_waiting: 10" };
        using var device = await ConnectAsync(await small.GetPortAsync(), Hello.Lasting());
        await device.SubscribeAsync("a", 1);
        await device.DisconnectAsync();
        await Eventually.HoldsAsync(async () => await small.ReadMetricAsync("bayou_mqtt_sessions_away") == 1);
        await using var nats = await small.ConnectNatsAsync();
        await nats.CreateJetStreamContext().PurgeStreamAsync("$MQTT_sessions", new());

        using var publisher = await ConnectAsync(small.Port);
        await PublishManyAsync(publisher, "a", 11);

        // Sooner than the count of all sessions, which finds it gone after a minute.
        await Eventually.HoldsAsync(async () => (await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log")).Info.State.Messages == 0)
            .WaitAsync(TimeSpan.FromSeconds(45));
    }

    [Fact]
    public async Task Nothing_waits_for_a_client_that_was_sent_it_with_QoS_0()
    {
        var (topic, hello) = (UniqueName.Next("lowered"), Hello.Lasting());
        using var client = await ConnectAsync(await server.GetPortAsync(), hello);
        await client.SubscribeAsync(topic, 1);
        await client.SubscribeAsync(topic, 0);
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(topic, "stored");
        Assert.Equal(0, (await client.ReceiveAsync()).Qos);
        await (await server.GetAsync()).WaitForPageAsync(
            $"/mqttz?acc=HOME&mqtt_client={hello.Id}", static page => page.GetProperty("sessions")[0].GetProperty("waiting").GetInt32() == 0);
    }

    [Fact]
    public async Task The_pages_of_sessions_show_each_once_while_they_change()
    {
        var hellos = Enumerable.Range(0, 5).Select(static _ => Hello.Lasting() with { Login = ("paged", "p") }).ToList();
        var (shown, after) = (new List<string>(), "");
        do
        {
            foreach (var hello in hellos)
            {
                using var client = await ConnectAsync(await server.GetPortAsync(), hello);
                await client.DisconnectAsync();
            }

            var page = await (await server.GetAsync()).GetPageAsync($"/mqttz?acc=PAGED&limit=2&after={after}");
            shown.AddRange(page.GetProperty("sessions").EnumerateArray().Select(static session => session.GetProperty("client_id").GetString()!));
            after = page.TryGetProperty("next", out var next) ? next.GetString() : null;
        }
        while (after is not null && shown.Count <= hellos.Count);
        Assert.Equal(hellos.Select(static hello => hello.Id).Order(StringComparer.Ordinal), shown.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Retained_messages_beyond_the_window_come_on_the_next_connection()
    {
        var (topic, hello) = (UniqueName.Next("retained"), Hello.Lasting(5));
        using var publisher = await ConnectAsync(await server.GetPortAsync());
        for (var i = 0; i < 5; i++)
        {
            await publisher.PublishAsync($"{topic}/{i}", $"{i}", retain: true);
        }

        // A Receive Maximum of 1.
        using var first = await ConnectAsync(server.Port, hello with { Properties = [.. hello.Properties, 0x21, .. Two(1)] });
        await first.SubscribeAsync($"{topic}/#", 1);
        await first.ReceiveAsync();
        await first.DisconnectAsync();
        await publisher.PublishAsync($"{topic}/live", "waiting");
        using var second = await ConnectAsync(server.Port, hello);
        foreach (var payload in (string[])["0", "waiting", "1", "2", "3", "4"])
        {
            Assert.Equal(payload, await second.TakeAsync());
        }
    }

    [Fact]
    public async Task A_user_property_does_not_make_a_message_look_republished()
    {
        var topic = UniqueName.Next("property");
        using var client = await ConnectAsync(await server.GetPortAsync(), 5);
        using var publisher = await ConnectAsync(server.Port, 5);
        await client.SubscribeAsync(topic, 1);
        await publisher.PublishAsync(topic, "once", properties: [0x26, .. Text("Nats-Stream"), .. Text("ORDERS")]);
        await publisher.PublishAsync(topic, "next");
        Assert.Equal(("once", "next"), (await client.TakeAsync(), await client.TakeAsync()));
    }

    [Fact]
    public async Task A_session_that_is_away_keeps_its_newest_messages_and_the_metrics_count_them()
    {
        var hello = Hello.Lasting() with { Login = ("full", "f") };
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync("a", 1);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(server.Port, new Hello { Login = hello.Login });
        await PublishManyAsync(publisher, "a", 5001);

        await (await server.GetAsync()).WaitForLogAsync($"\"{hello.Id}\" in account FULL has more than 5000 messages waiting: dropped the oldest 501");

        // The gauges include the clients of other tests.
        Assert.Equal(1, await server.ReadMetricAsync("mqtt.max_waiting"));
        Assert.InRange(await server.ReadMetricAsync("bayou_mqtt_messages_stored"), 4500, double.MaxValue);
        Assert.InRange(await server.ReadMetricAsync("bayou_mqtt_sessions_away"), 1, double.MaxValue);
        Assert.InRange(await server.ReadMetricAsync("bayou_mqtt_connections"), 1, double.MaxValue);
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal("502", await second.TakeAsync());
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task The_log_keeps_only_what_a_session_waits_for_and_a_clean_session_leaves_nothing()
    {
        await using var nats = await server.ConnectNatsAsync("quiet:q@");
        var hello = Hello.Lasting() with { Login = ("quiet", "q") };
        using var first = await ConnectAsync(server.Port, hello);
        await first.SubscribeAsync("command", 1);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(server.Port, new Hello { Login = hello.Login });
        await PublishManyAsync(publisher, "reading", 100);
        await publisher.PublishAsync("command", "open");
        await PublishManyAsync(publisher, "reading", 100);
        await publisher.DisconnectAsync();

        await Eventually.HoldsAsync(async () => await CountAsync("$MQTT_log") == 1 && await CountAsync("$MQTT_sessions") == 1);
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal("open", await second.TakeAsync());
        await second.DisconnectAsync();
        await Eventually.HoldsAsync(async () => await CountAsync("$MQTT_log") == 0);

        // An operator may delete the streams. Clients are closed, and come back to new ones.
        using var third = await ConnectAsync(server.Port, hello);
        await nats.CreateJetStreamContext().DeleteStreamAsync("$MQTT_log");
        await third.ExpectEndAsync();
        using var fourth = await ConnectAsync(server.Port, hello);
        using var again = await ConnectAsync(server.Port, new Hello { Login = hello.Login });
        await again.PublishAsync("command", "in the new log");
        Assert.Equal("in the new log", await fourth.TakeAsync());

        async Task<long> CountAsync(string stream) => (await nats.CreateJetStreamContext().GetStreamAsync(stream)).Info.State.Messages;
    }

    private static async Task PublishManyAsync(Wire publisher, string topic, int count)
    {
        await publisher.SendAsync([.. Enumerable.Range(1, count).SelectMany(number => publisher.EncodePublish(topic, $"{number}", qos: 1, number))]);
        for (var number = 1; number <= count; number++)
        {
            await publisher.ExpectAckAsync(PubAck, number);
        }
    }
}
