using Bayou.TestKit;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A permission that refuses single topics deletes nothing that waits for another user, or for the permission to come back.</summary>
public sealed class DenialTests(SharedServer server)
{
    private static readonly (string, string) Sensor = ("sensor", "s");

    private readonly string _name = UniqueName.Next("name");

    private string Secret => $"open/{_name}/secret";

    private string News => $"open/{_name}/news";

    [Theory, InlineData(1), InlineData(2)]
    public async Task Another_user_with_the_same_client_id_leaves_the_topics_that_it_is_denied(int qos)
    {
        var hello = await SubscribeAndLeaveAsync(Hello.Lasting(), $"open/{_name}/#", qos);
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(Secret, "waiting", qos);
        using var sensor = await ConnectAsync(server.Port, hello with { Login = Sensor });
        await publisher.PublishAsync(Secret, "meanwhile", qos);
        await publisher.PublishAsync(News, "allowed");
        Assert.Equal("allowed", await sensor.TakeAsync());
        await sensor.DisconnectAsync();

        await publisher.PublishAsync(Secret, "new", qos);
        using var back = await ConnectAsync(server.Port, hello);
        foreach (var payload in (string[])["waiting", "meanwhile", "new"])
        {
            var message = await back.ReceiveAsync();
            Assert.Equal((payload, qos, false), (message.Payload, message.Qos, message.IsDuplicate));
        }
    }

    [Fact]
    public async Task A_denial_that_the_session_has_always_had_keeps_nothing()
    {
        var hello = await SubscribeAndLeaveAsync(Hello.Lasting() with { Login = Sensor }, $"open/{_name}/#");
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(Secret, "denied");
        await publisher.PublishAsync(News, "allowed");
        using var sensor = await ConnectAsync(server.Port, hello);
        Assert.Equal("allowed", await sensor.TakeAsync());
        await sensor.DisconnectAsync();

        await publisher.PublishAsync(Secret, "new");
        using var trusted = await ConnectAsync(server.Port, hello with { Login = null });
        Assert.Equal("new", await trusted.TakeAsync());
    }

    [Fact]
    public async Task A_hidden_shared_subscription_keeps_its_open_deliveries_of_qos_2()
    {
        var hello = Hello.Lasting();
        using var owner = await ConnectAsync(await server.GetPortAsync(), hello);
        await owner.SubscribeAsync([($"$share/g/closed/{_name}", 2), (News, 1)]);
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync($"closed/{_name}", "job", qos: 2);
        await owner.ReceiveAsync();
        await owner.DisconnectAsync();
        using var sensor = await ConnectAsync(server.Port, hello with { Login = Sensor });
        await publisher.PublishAsync(News, "allowed");
        Assert.Equal("allowed", await sensor.TakeAsync());
        await sensor.DisconnectAsync();

        await publisher.PublishAsync(News, "new");
        using var back = await ConnectAsync(server.Port, hello);
        Assert.Equal("job", await back.TakeAsync());
    }

    [Fact]
    public async Task A_restricted_member_leaves_messages_to_one_that_is_away()
    {
        var filter = $"$share/g/open/{_name}/+";
        var hello = await SubscribeAndLeaveAsync(Hello.Lasting(), filter);
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(Secret, "waiting");
        using var sensor = await ConnectAsync(server.Port, new Hello { Login = Sensor });
        await sensor.SubscribeAsync(filter, 1);
        foreach (var payload in (string[])["first", "second"])
        {
            await publisher.PublishAsync(News, payload);
            Assert.Equal(payload, await sensor.TakeAsync());
        }

        await sensor.DisconnectAsync();
        await publisher.PublishAsync(News, "new");
        using var back = await ConnectAsync(server.Port, hello);
        Assert.Equal("waiting", await back.TakeAsync());
    }

    [Theory, InlineData(0), InlineData(1)]
    public async Task A_topic_that_is_denied_to_a_share_name_does_not_reach_it_through_a_wildcard(int qos)
    {
        await using var own = new MqttServer
        {
            More = "no_auth_user: device, authorization { users: [ { user: device, permissions { subscribe { deny: \"jobs.secret g\" } } } ] }",
        };
        using var device = await ConnectAsync(await own.GetPortAsync());
        await device.SubscribeAsync("$share/g/jobs/+", qos);
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("jobs/secret", "denied");
        await publisher.PublishAsync("jobs/other", "allowed");
        Assert.Equal("allowed", await device.TakeAsync());
    }

    [Theory, InlineData("#"), InlineData("$share/g/#")]
    public async Task A_new_denial_withholds_messages_until_it_ends_or_max_waiting_others_have_passed(string filter)
    {
        await using var own = new MqttServer
        {
            MoreMqtt = "max_waiting: 10",
            More = "no_auth_user: device, authorization { users: [ { user: device, permissions { subscribe { deny: \"typo\" } } } ] }",
        };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync(filter, 1);
        using var publisher = await ConnectAsync(own.Port);
        await ReloadAsync(own, "typo", "valve");
        await publisher.PublishAsync("valve", "withheld");
        await PassAsync(first, count: 2);
        await ReloadAsync(own, "valve", "typo");
        await publisher.PublishAsync("other", "after the reload");
        using var second = await FollowReloadAsync(first);
        Assert.Equal(("withheld", "after the reload"), (await second.TakeAsync(), await second.TakeAsync()));

        await ReloadAsync(own, "typo", "valve");
        var dropped = (await own.GetAsync()).WaitForNewLogAsync("has lacked a permission");
        await publisher.PublishAsync("valve", "dropped");
        await PassAsync(second, count: 15);
        await dropped;
        await publisher.PublishAsync("valve", "among the newest");
        await PassAsync(second, count: 2);
        await ReloadAsync(own, "valve", "typo");
        using var third = await FollowReloadAsync(second);
        Assert.Equal("among the newest", await third.TakeAsync());

        // A shared subscription has dealt none of the denied messages, so its member stays.
        async Task<Wire> FollowReloadAsync(Wire device)
        {
            if (filter != "#")
            {
                return device;
            }

            Assert.Equal(0x98, await device.ExpectEndAsync());
            return await ConnectAsync(own.Port, hello);
        }

        async Task PassAsync(Wire device, int count)
        {
            for (var number = 0; number < count; number++)
            {
                await publisher.PublishAsync("other", "passes");
                Assert.Equal("passes", await device.TakeAsync());
            }

            await device.PingAsync();
        }
    }

    /// <summary>The filter takes two subjects of NATS, and the permission concerns only one of them.</summary>
    [Theory, InlineData(0), InlineData(1), Trait("Stage", "extended")]
    public async Task A_new_denial_of_the_level_above_a_filter_withholds_its_messages_until_it_ends(int qos)
    {
        await using var own = new MqttServer
        {
            More = "no_auth_user: device, authorization { users: [ { user: device, permissions { subscribe { deny: \"typo\" } } } ] }",
        };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync("valve/#", qos);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("valve", "waiting");
        await ReloadAsync(own, "typo", "valve");
        using var second = await ConnectAsync(own.Port, hello);
        await publisher.PublishAsync("valve", "meanwhile");
        await publisher.PublishAsync("valve/state", "allowed");
        Assert.Equal("allowed", await second.TakeAsync());
        await second.PingAsync();

        await ReloadAsync(own, "valve", "typo");
        Assert.Equal(0x98, await second.ExpectEndAsync());
        using var third = await ConnectAsync(own.Port, hello);
        await publisher.PublishAsync("valve", "new");
        foreach (var payload in qos == 0 ? ["new"] : (string[])["waiting", "meanwhile", "new"])
        {
            Assert.Equal(payload, await third.TakeAsync());
        }
    }

    [Fact, Trait("Stage", "extended")]
    public async Task The_level_above_a_filter_that_was_never_allowed_keeps_nothing()
    {
        await using var own = new MqttServer
        {
            More = "no_auth_user: device, authorization { users: [ { user: device, permissions { subscribe: \"valve.>\" } } ] }",
        };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync("valve/#", 1);
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("valve", "denied");
        await publisher.PublishAsync("valve/state", "allowed");
        Assert.Equal("allowed", await first.TakeAsync());
        await first.PingAsync();

        await ReloadAsync(own, "valve.>", ">");
        Assert.Equal(0x98, await first.ExpectEndAsync());
        using var second = await ConnectAsync(own.Port, hello);
        await publisher.PublishAsync("valve", "new");
        Assert.Equal("new", await second.TakeAsync());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_will_is_dropped_if_its_user_has_lost_the_right_to_its_topic()
    {
        await using var own = new MqttServer
        {
            More = "no_auth_user: all, authorization { users: [ { user: all }, { user: device, password: d, permissions { publish { deny: nothing } } } ] }",
        };
        using var watcher = await ConnectAsync(await own.GetPortAsync());
        await watcher.SubscribeAsync([("valve", 0), ("$MQTT/events/disconnected", 0)]);
        using var device = await ConnectAsync(own.Port, new Hello { Login = ("device", "d"), WillTopic = "valve" });
        var process = await own.GetAsync();
        var text = await File.ReadAllTextAsync(process.Launch.Flags[1]);
        await File.WriteAllTextAsync(process.Launch.Flags[1], text.Replace("deny: nothing", "deny: valve", StringComparison.Ordinal));
        var reloaded = process.WaitForNewLogAsync("Reloaded server configuration");
        process.Reload();
        await reloaded;

        device.Reset();
        Assert.Equal("$MQTT/events/disconnected", (await watcher.ReceiveAsync()).Topic);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task After_a_crash_only_a_will_whose_right_has_come_back_is_published()
    {
        await using var own = new MqttServer
        {
            More = """no_auth_user: all, authorization { users: [ { user: all }, { user: device, password: d, permissions { publish { deny: "-" } } } ] }""",
        };
        var (watcher, denied) = (Hello.Lasting(), new Hello { Login = ("device", "d"), WillTopic = "will/denied", WillQos = 1 });
        var allowed = denied with { Id = "allowed", WillTopic = "will/allowed" };
        using var before = await ConnectAsync(await own.GetPortAsync(), watcher);
        await before.SubscribeAsync("will/+", 1);
        using var first = await ConnectAsync(own.Port, denied);
        using var second = await ConnectAsync(own.Port, allowed);
        await ReloadAsync(own, "-", "will.*");

        // A SUBACK shows that the session is saved.
        await first.SubscribeAsync("a", 1);
        await second.SubscribeAsync("a", 1);
        await ReloadAsync(own, "will.*", "will.denied");
        await using (var nats = await own.ConnectNatsAsync())
        {
            var sessions = await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_sessions");
            await Eventually.HoldsAsync(async () => (await sessions.GetAsync(new() { LastBySubj = ">" })).Message.Data.Span.IndexOf("will.allowed"u8) >= 0);
        }

        await own.KillAndRestartAsync();
        using var firstAgain = await ConnectAsync(own.Port, new Hello { Id = denied.Id });
        using var secondAgain = await ConnectAsync(own.Port, new Hello { Id = allowed.Id });
        using var after = await ConnectAsync(own.Port, watcher);
        Assert.Equal("will/allowed", (await after.ReceiveAsync()).Topic);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_lowered_limit_on_subscriptions_keeps_the_level_above_a_filter()
    {
        await using var own = new MqttServer { More = "max_subscriptions: 3" };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync("valve/#", 1);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("valve", "above");
        await publisher.PublishAsync("valve/state", "below");
        await EditAsync(own, "max_subscriptions: 3", "max_subscriptions: 1");
        using var second = await ConnectAsync(own.Port, hello);
        Assert.Equal("above", await second.TakeAsync());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_reload_that_makes_room_for_the_level_above_a_filter_ends_the_connection()
    {
        await using var own = new MqttServer { More = "max_subscriptions: 2" };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync("valve/#", 0);
        await first.DisconnectAsync();
        await EditAsync(own, "max_subscriptions: 2", "max_subscriptions: 1");
        using var second = await ConnectAsync(own.Port, hello);
        await second.PingAsync();

        await EditAsync(own, "max_subscriptions: 1", "max_subscriptions: 2");
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("valve/state", "still connected");
        Assert.Equal(0x98, await second.ExpectEndAsync());
        using var third = await ConnectAsync(own.Port, hello);
        await third.PingAsync();
        await publisher.PublishAsync("valve", "above");
        Assert.Equal("valve", (await third.ReceiveAsync()).Topic);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_new_filter_without_room_for_the_level_above_it_is_refused_whole()
    {
        await using var own = new MqttServer { More = "max_subscriptions: 1" };
        using var device = await ConnectAsync(await own.GetPortAsync(), Hello.Lasting(5));
        Assert.Equal(0x97, await device.SubscribeAsync("valve/#", 1));
        Assert.Equal(1, await device.SubscribeAsync("pump", 1));
    }

    [Theory, InlineData("pump"), InlineData("$share/g/pump"), Trait("Stage", "extended")]
    public async Task A_hidden_subscription_that_is_made_again_keeps_its_messages(string filter)
    {
        await using var own = new MqttServer { More = "max_subscriptions: 2" };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync([("valve", 1), (filter, 1)]);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("pump", "waiting");
        await EditAsync(own, "max_subscriptions: 2", "max_subscriptions: 1");
        using var second = await ConnectAsync(own.Port, hello);
        await second.UnsubscribeAsync("valve");
        await second.SendAsync(Packet(0x82, [.. Two(1), 0, .. Text(filter), 1]));
        await second.ReadAsync();

        using var third = await ConnectAsync(own.Port, hello);
        await publisher.PublishAsync("pump", "new");
        Assert.Equal("waiting", await third.TakeAsync());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_reload_that_makes_room_for_a_hidden_subscription_ends_the_connection()
    {
        await using var own = new MqttServer { More = "max_subscriptions: 3" };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync([("valve", 1), ("fan", 1), ("pump", 1)]);
        await first.DisconnectAsync();
        await EditAsync(own, "max_subscriptions: 3", "max_subscriptions: 2");
        using var second = await ConnectAsync(own.Port, hello);
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("pump", "waiting");
        await EditAsync(own, "max_subscriptions: 2", "max_subscriptions: 1");
        await second.PingAsync();

        await EditAsync(own, "max_subscriptions: 1", "max_subscriptions: 3");
        await publisher.PublishAsync("valve", "still connected");
        Assert.Equal(0x98, await second.ExpectEndAsync());
        using var third = await ConnectAsync(own.Port, hello);
        Assert.Equal("waiting", await third.TakeAsync());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_reload_that_makes_room_looks_past_a_hidden_subscription_that_is_denied()
    {
        await using var own = new MqttServer
        {
            More = """max_subscriptions: 3, no_auth_user: u, authorization { users: [ { user: u, permissions { subscribe { deny: "none" } } } ] }""",
        };
        var hello = Hello.Lasting(5);
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync([("valve", 1), ("fan", 1), ("pump", 1)]);
        await first.DisconnectAsync();
        await EditAsync(own, "max_subscriptions: 3", "max_subscriptions: 1");
        using var second = await ConnectAsync(own.Port, hello);
        await second.PingAsync();
        await ReloadAsync(own, "none", "fan");
        await second.PingAsync();

        await EditAsync(own, "max_subscriptions: 1", "max_subscriptions: 3");
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("valve", "still connected");
        Assert.Equal(0x98, await second.ExpectEndAsync());
    }

    /// <summary>The other member's window is full, so the restricted one is dealt the message and refuses it.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task A_member_with_a_clean_session_gets_what_it_has_refused_when_its_right_returns()
    {
        await using var own = new MqttServer
        {
            More = """no_auth_user: all, authorization { users: [ { user: all }, { user: u, password: p, permissions { subscribe { deny: "a" } } } ] }""",
        };
        using var busy = await ConnectAsync(await own.GetPortAsync(), new Hello(5) { Properties = [0x21, .. Two(1)] });
        await busy.SubscribeAsync("$share/g/+", 1);
        using var publisher = await ConnectAsync(own.Port);
        await publisher.PublishAsync("b", "open");
        await busy.ReceiveAsync();
        using var restricted = await ConnectAsync(own.Port, new Hello { Login = ("u", "p") });
        await restricted.SubscribeAsync("$share/g/+", 1);
        await publisher.PublishAsync("a", "refused");
        foreach (var payload in (string[])["first", "second"])
        {
            await publisher.PublishAsync("b", payload);
            Assert.Equal(payload, await restricted.TakeAsync());
        }

        await ReloadAsync(own, "a", "c");
        await publisher.PublishAsync("b", "new");
        Assert.Equal("refused", await restricted.TakeAsync());
    }

    private static Task ReloadAsync(MqttServer own, string former, string denied) => EditAsync(own, $"\"{former}\"", $"\"{denied}\"");

    private static async Task EditAsync(MqttServer own, string former, string next)
    {
        var process = await own.GetAsync();
        var text = await File.ReadAllTextAsync(process.Launch.Flags[1]);
        await File.WriteAllTextAsync(process.Launch.Flags[1], text.Replace(former, next, StringComparison.Ordinal));
        var reloaded = process.WaitForNewLogAsync("Reloaded server configuration");
        process.Reload();
        await reloaded;
    }

    private async Task<Hello> SubscribeAndLeaveAsync(Hello hello, string filter, int qos = 1)
    {
        using var client = await ConnectAsync(await server.GetPortAsync(), hello);
        await client.SubscribeAsync(filter, qos);
        await client.DisconnectAsync();
        return hello;
    }
}
