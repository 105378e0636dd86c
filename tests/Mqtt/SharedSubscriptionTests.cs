using System.Collections.Concurrent;
using Bayou.TestKit;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A shared subscription keeps its messages while its members come and go.</summary>
public sealed class SharedSubscriptionTests(SharedServer server)
{
    private readonly string _topic = UniqueName.Next("jobs");

    private string Filter => $"$share/workers/{_topic}";

    [Fact]
    public async Task Subscribing_again_with_qos_0_loses_no_open_message()
    {
        var hello = Hello.Lasting(5);
        using var publisher = await ConnectAsync(await server.GetPortAsync());
        using var first = await ConnectAsync(server.Port, hello);
        await first.SubscribeAsync(Filter, 1);
        await publisher.PublishAsync(_topic, "open");
        await first.ReceiveAsync();
        await first.SubscribeAsync(Filter, 0);
        await first.DisconnectAsync();
        using var second = await ConnectAsync(server.Port, hello);
        await publisher.PublishAsync(_topic, "later");
        Assert.Equal(("open", "later"), (await second.TakeAsync(), await second.TakeAsync()));
    }

    [Theory, InlineData(0), InlineData(1), InlineData(2)]
    public async Task Two_filters_with_one_share_name_each_get_every_message(int qos)
    {
        using var publisher = await ConnectAsync(await server.GetPortAsync());
        using var archive = await ConnectAsync(server.Port, 5);
        using var alarms = await ConnectAsync(server.Port, 5);
        await archive.SubscribeAsync($"{Filter}/#", qos);
        await alarms.SubscribeAsync($"{Filter}/+/alarm", qos);
        for (var number = 0; number < 10; number++)
        {
            await publisher.PublishAsync($"{_topic}/1/alarm", $"{number}", qos);
            Assert.Equal(($"{number}", $"{number}"), (await archive.TakeAsync(), await alarms.TakeAsync()));
        }
    }

    [Theory, InlineData(0), InlineData(1), InlineData(2)]
    public async Task A_queue_group_with_the_share_name_divides_the_messages_with_the_members(int qos)
    {
        const int Count = 40;
        await using var nats = await server.ConnectNatsAsync();
        await using var worker = await nats.Connection.SubscribeCoreAsync<string>(_topic, "workers");
        await nats.PingAsync();
        using var member = await ConnectAsync(server.Port, 5);
        await member.SubscribeAsync(Filter, qos);
        await PublishAsync(Count, qos);

        ConcurrentQueue<string> taken = [];
        var arrivals = Task.Run(async () =>
        {
            while (await member.TakeAsync() is not "end" and var payload)
            {
                taken.Enqueue(payload);
            }
        });
        await Eventually.HoldsAsync(() => Task.FromResult(taken.Count + worker.Msgs.Count >= Count));
        await worker.UnsubscribeAsync();
        await nats.PingAsync();
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(_topic, "end", qos);
        await arrivals;

        Assert.InRange(taken.Count, 1, Count - 1);
        var others = await worker.Msgs.ReadAllAsync().Select(static message => message.Data!).ToListAsync();
        Assert.Equal(Enumerable.Range(0, Count), taken.Concat(others).Select(int.Parse).Order());
    }

    [Fact]
    public async Task A_message_that_the_queue_group_has_got_does_not_wait_for_members_that_are_away()
    {
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync(Filter, 1);
        await first.DisconnectAsync();
        await using var nats = await server.ConnectNatsAsync();
        await using var worker = await nats.Connection.SubscribeCoreAsync<string>(_topic, "workers");
        await nats.PingAsync();
        await PublishAsync(1);
        Assert.Equal("0", (await worker.Msgs.ReadAsync()).Data);
        await worker.UnsubscribeAsync();
        await nats.PingAsync();

        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(_topic, "waits");
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal("waits", await second.TakeAsync());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_message_that_a_member_at_a_leaf_gets_does_not_go_to_one_at_the_hub_too()
    {
        var leafPort = FreePort.Find();
        await using var hub = new MqttServer { More = $"leafnodes {{ listen: \"127.0.0.1:{leafPort}\", authorization {{ timeout: 60 }} }}" };
        await using var edge = new MqttServer { More = $"leafnodes {{ remotes: [ {{ url: \"nats://127.0.0.1:{leafPort}\" }} ] }}" };
        using var far = await ConnectAsync(await hub.GetPortAsync());
        await far.SubscribeAsync(Filter, 1);
        await far.SubscribeAsync("probe", 0);
        using var publisher = await ConnectAsync(await edge.GetPortAsync());

        // Interest travels in order, so the leaf knows the member once it knows the probe.
        var probe = far.ReceiveAsync();
        await Eventually.HoldsAsync(async () =>
        {
            await publisher.PublishAsync("probe", "", qos: 0);
            return probe.IsCompleted;
        });
        using var near = await ConnectAsync(edge.Port);
        await near.SubscribeAsync(Filter, 1);
        await publisher.PublishAsync(_topic, "near");
        Assert.Equal("near", await near.TakeAsync());
        await near.UnsubscribeAsync(Filter);
        await publisher.PublishAsync(_topic, "far");

        var received = await probe;
        while (received.Topic == "probe")
        {
            received = await far.ReceiveAsync();
        }

        Assert.Equal("far", received.Payload);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_member_gets_messages_before_the_level_can_be_raised_and_they_wait_for_it_afterwards()
    {
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        (await cluster.ConnectAsync(1, new Hello())).Dispose();
        await cluster.KillAsync(2);
        var hello = Hello.Lasting(5);
        using var first = await cluster.ConnectAsync(0, hello);
        await first.SubscribeAsync(Filter, 1);
        await PublishAsync(1, port: cluster.Ports[0]);
        Assert.Equal("0", await first.TakeAsync());

        await cluster.StartAgainAsync(2);
        Assert.Equal(0x98, await first.ExpectEndAsync());
        using var publisher = await cluster.ConnectAsync(0, new Hello());
        await publisher.PublishAsync(_topic, "waits");
        using var second = await cluster.ConnectAsync(1, hello);
        Assert.Equal("waits", await second.TakeAsync());
    }

    /// <summary>v5 4.5.0-1.</summary>
    [Theory, InlineData(1), InlineData(2)]
    public async Task Messages_wait_while_all_members_are_away_and_go_to_the_first_that_comes(int qos)
    {
        using var first = await ConnectAsync(await server.GetPortAsync(), Hello.Lasting());
        await first.SubscribeAsync(Filter, qos);
        await first.DisconnectAsync();
        await PublishAsync(3, qos);
        var page = await (await server.GetAsync()).GetPageAsync($"/mqttz?acc=HOME&mqtt_client={Filter}");
        Assert.Equal(3, page.GetProperty("sessions")[0].GetProperty("waiting").GetInt32());

        using var other = await ConnectAsync(server.Port, 5);
        await other.SubscribeAsync(Filter, qos);
        for (var number = 0; number < 3; number++)
        {
            var message = await other.ReceiveAsync();
            Assert.Equal(($"{number}", qos), (message.Payload, message.Qos));
        }
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task What_a_member_leaves_unacknowledged_goes_to_another(bool isClean)
    {
        using var staying = await ConnectAsync(await server.GetPortAsync());
        using var leaving = await ConnectAsync(server.Port, new Hello { IsClean = isClean });
        await staying.SubscribeAsync(Filter, 1);
        await leaving.SubscribeAsync(Filter, 1);
        await PublishAsync(4);
        Assert.Equal(("0", "2"), (await staying.TakeAsync(), await staying.TakeAsync()));
        var (done, open) = (await leaving.ReceiveAsync(), await leaving.ReceiveAsync());
        await leaving.AckAsync(PubAck, done.Id);
        await leaving.DisconnectAsync();
        Assert.Equal(open.Payload, await staying.TakeAsync());
    }

    [Fact]
    public async Task A_clean_member_gives_back_the_messages_of_qos_2_that_it_was_not_sent()
    {
        const int Rounds = 10, Count = 10;
        var (hello, taken) = (Hello.Lasting(), new List<string>());
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync(Filter, 1);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(server.Port);
        for (var round = 0; round < Rounds; round++)
        {
            for (var number = 0; number < Count; number++)
            {
                await publisher.PublishAsync(_topic, $"{(round * Count) + number}", qos: 2);
            }

            // Its goodbye comes while the messages are on their way to it, or in the last round behind the first.
            using var passing = await ConnectAsync(server.Port);
            await passing.SubscribeAsync(Filter, 2);
            taken.AddRange(round == Rounds - 1 ? [await passing.TakeAsync()] : (string[])[]);
            await passing.SendAsync([0xE0, 0]);
            while (await passing.ReadAsync() is var (kind, body))
            {
                taken.Add(passing.Decode(kind, body).Payload);
            }
        }

        await publisher.PublishAsync(_topic, "end");
        using var second = await ConnectAsync(server.Port, hello);
        while (await second.TakeAsync() is not "end" and var payload)
        {
            taken.Add(payload);
        }

        Assert.Equal(Enumerable.Range(0, Rounds * Count), taken.Select(int.Parse).Order());
    }

    [Fact]
    public async Task A_member_without_room_is_passed_over()
    {
        // A Receive Maximum of 1.
        using var slow = await ConnectAsync(await server.GetPortAsync(), new Hello(5) { Properties = [0x21, .. Two(1)] });
        using var fast = await ConnectAsync(server.Port);
        await slow.SubscribeAsync(Filter, 1);
        await fast.SubscribeAsync(Filter, 1);
        await PublishAsync(4);
        Assert.Equal(("1", "2", "3"), (await fast.TakeAsync(), await fast.TakeAsync(), await fast.TakeAsync()));
    }

    [Fact]
    public async Task A_message_that_one_member_may_not_have_goes_to_another()
    {
        var filter = $"$share/{_topic}/open/{_topic}/+";
        using var limited = await ConnectAsync(await server.GetPortAsync(), new Hello { Login = ("sensor", "s") });
        using var trusted = await ConnectAsync(server.Port);
        using var publisher = await ConnectAsync(server.Port);
        await limited.SubscribeAsync(filter, 1);
        await trusted.SubscribeAsync(filter, 1);
        await publisher.PublishAsync($"open/{_topic}/secret", "secret");
        Assert.Equal("secret", await trusted.TakeAsync());
        await limited.PingAsync();
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task The_messages_end_with_the_subscription_of_the_last_member(bool startsClean)
    {
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync(Filter, 1);
        Assert.True(startsClean || await first.UnsubscribeAsync(Filter) == 0);
        await first.DisconnectAsync();
        await PublishAsync(1);

        using var second = await ConnectAsync(server.Port, hello with { IsClean = startsClean });
        await second.SubscribeAsync(Filter, 1);
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(_topic, "new");
        Assert.Equal("new", await second.TakeAsync());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task Messages_survive_a_kill_up_to_max_waiting_and_go_with_the_last_session()
    {
        await using var own = new MqttServer { MoreMqtt = "max_waiting: 10" };
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await own.GetPortAsync(), hello);
        await first.SubscribeAsync(Filter, 1);
        await PublishAsync(1, port: own.Port);
        await first.ReceiveAsync();
        await own.KillAndRestartAsync();

        using var second = await ConnectAsync(own.Port, hello);
        Assert.Equal("0", await second.TakeAsync());
        await second.DisconnectAsync();
        await PublishAsync(11, port: own.Port);
        await (await own.GetAsync()).WaitForLogAsync($"\"{Filter}\" in account $G has more than 10 messages waiting: dropped the oldest 2");
        using var third = await ConnectAsync(own.Port, hello);
        Assert.Equal("2", (await third.ReceiveAsync()).Payload);
        third.Dispose();

        using var clean = await ConnectAsync(own.Port, new Hello { Id = hello.Id });
        await clean.DisconnectAsync();
        await using var nats = await own.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () => await CountAsync("$MQTT_log") == 0 && await CountAsync("$MQTT_sessions") == 0);

        async Task<long> CountAsync(string stream) => (await nats.CreateJetStreamContext().GetStreamAsync(stream)).Info.State.Messages;
    }

    [Fact, Trait("Stage", "extended")]
    public async Task Members_at_three_servers_take_turns_and_get_the_messages_of_one_that_is_killed()
    {
        // A connection ends if its streams have no leader for these times, and the usual ones are too short for a busy machine.
        await using var cluster = new ThreeServers { More = """bayou { calls { retry_time: "1m", no_majority_time: "1m" } }""" };
        await cluster.StartAsync();
        using var doomed = await cluster.ConnectAsync(0, Hello.Lasting());
        using var second = await cluster.ConnectAsync(1, Hello.Lasting());
        using var third = await cluster.ConnectAsync(2, Hello.Lasting());
        foreach (var member in (Wire[])[doomed, second, third])
        {
            await member.SubscribeAsync(Filter, 1);
        }

        await PublishAsync(3, port: cluster.Ports[1]);
        Assert.Equal(("0", "1", "2"), ((await doomed.ReceiveAsync()).Payload, await second.TakeAsync(), await third.TakeAsync()));
        await third.DisconnectAsync();

        // This saves the session now. Its timer would do so during the failover, and no setting gives a write more than ten seconds.
        await second.UnsubscribeAsync("none");
        await cluster.Servers[0].KillAsync();
        Assert.Equal("0", await second.TakeAsync());
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_shared_subscription_counts_as_one_filter()
    {
        await using var own = new MqttServer { MoreMqtt = "max_subscriptions: 2" };
        using var member = await ConnectAsync(await own.GetPortAsync(), Hello.Lasting(5));
        Assert.Equal([1, 1, 0x97], await member.SubscribeAsync([(Filter, 1), ("second", 1), ("third", 1)]));
    }

    [Fact]
    public async Task A_lasting_member_without_room_is_passed_over_with_qos_2_too()
    {
        using var slow = await ConnectAsync(await server.GetPortAsync(), LastingWithWindow(1));
        using var fast = await ConnectAsync(server.Port, LastingWithWindow(1));
        await slow.SubscribeAsync(Filter, 2);
        await fast.SubscribeAsync(Filter, 2);
        await PublishAsync(10, qos: 2);
        for (var number = 1; number < 10; number++)
        {
            var job = await fast.ReceiveAsync();
            Assert.Equal($"{number}", job.Payload);
            await fast.AckAsync(PubRec, job.Id);
            await fast.ExpectAckAsync(PubRel, job.Id);
            await fast.AckAsync(PubComp, job.Id);
        }
    }

    [Fact]
    public async Task Messages_of_qos_2_do_not_end_with_a_session_whose_backlog_has_kept_them_unsent()
    {
        var hello = LastingWithWindow(2);
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync([(Filter, 2), ($"{_topic}/settings", 1)]);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(server.Port);
        foreach (var payload in (string[])["a", "b", "c"])
        {
            await publisher.PublishAsync($"{_topic}/settings", payload);
        }

        await PublishAsync(2, qos: 2);
        using var back = await ConnectAsync(server.Port, hello);
        Assert.Equal(("a", "b"), ((await back.ReceiveAsync()).Payload, (await back.ReceiveAsync()).Payload));
        using var other = await ConnectAsync(server.Port, Hello.Lasting());
        await other.SubscribeAsync(Filter, 2);
        using var clean = await ConnectAsync(server.Port, new Hello { Id = hello.Id });
        Assert.Equal(("0", "1"), (await other.TakeAsync(), await other.TakeAsync()));
    }

    [Fact]
    public async Task A_member_whose_window_is_full_of_other_messages_is_passed_over()
    {
        var topic = UniqueName.Next("jobs");
        using var busy = await ConnectAsync(await server.GetPortAsync(), new Hello(5) { Properties = [0x21, .. Two(1)] });
        using var idle = await ConnectAsync(server.Port, new Hello(5) { Properties = [0x21, .. Two(1)] });
        using var publisher = await ConnectAsync(server.Port);
        await busy.SubscribeAsync([($"$share/g/{topic}/long", 1), ($"$share/g/{topic}/short", 1)]);
        await idle.SubscribeAsync($"$share/g/{topic}/short", 1);
        await publisher.PublishAsync($"{topic}/long", "long");
        var job = await busy.ReceiveAsync();
        foreach (var payload in (string[])["1", "2", "3", "4"])
        {
            await publisher.PublishAsync($"{topic}/short", payload);
        }

        Assert.Equal(("1", "2", "3"), (await idle.TakeAsync(), await idle.TakeAsync(), (await idle.ReceiveAsync()).Payload));
        await busy.AckAsync(PubAck, job.Id);
        Assert.Equal("4", await busy.TakeAsync());
    }

    private static Hello LastingWithWindow(int window) => Hello.Lasting(5) with { Properties = [0x11, .. Four(3600), 0x21, .. Two(window)] };

    private async Task PublishAsync(int count, int qos = 1, int? port = null)
    {
        using var publisher = await ConnectAsync(port ?? server.Port);
        for (var number = 0; number < count; number++)
        {
            await publisher.PublishAsync(_topic, $"{number}", qos);
        }
    }
}
