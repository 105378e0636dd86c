using Bayou.TestKit;
using Bayou.TestKit.Nats;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>The server removes what no client needs any more.</summary>
[Trait("Stage", "extended")]
public sealed class SweepTests
{
    /// <summary>With a sync for each topic, the log would shrink much more slowly than it can grow.</summary>
    [Fact]
    public async Task Messages_of_many_topics_leave_the_log_behind_one_that_waits()
    {
        const int Count = 20_000;
        const string Syncs = "bayou_storage_journal_syncs_total";
        await using var server = new MqttServer();
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync("device/0", 1);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(server.Port);
        await publisher.SendAsync([.. Enumerable.Range(0, Count).SelectMany(i => publisher.EncodePublish($"device/{i}", "open", qos: 1, i + 1))]);
        for (var id = 1; id <= Count; id++)
        {
            await publisher.ExpectAckAsync(PubAck, id);
        }

        var syncs = await server.ReadMetricAsync(Syncs);
        await using var nats = await server.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () => await CountAsync(nats, "$MQTT_log") == 1);
        Assert.InRange(await server.ReadMetricAsync(Syncs) - syncs, 0, Count / 20);
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal("open", await second.TakeAsync());
    }

    /// <summary>Each session takes several requests to the hub, so over this line one sweep takes a minute for all.</summary>
    [Fact]
    public async Task A_will_after_a_crash_does_not_wait_until_all_sessions_are_cut_to_max_waiting()
    {
        const int Count = 100;
        const string Cut = "dropped the oldest";
        var leafPort = FreePort.Find();
        await using var hub = new Hub(leafPort);
        using var line = new TestKit.Wire(leafPort);
        await using var edge = new Edge(line.Port) { MoreMqtt = "max_waiting: 10" };
        await using var watcher = await NatsConnection.ConnectAsync((await hub.GetAsync()).Port);
        var wills = watcher.Subscribe("state");
        using var device = await edge.ConnectAsync(new Hello { WillTopic = "state" });
        await Task.WhenAll(Enumerable.Range(0, Count).Select(async _ =>
        {
            using var away = await edge.ConnectAsync(Hello.Lasting());
            await away.SubscribeAsync("news", 1);
            await away.DisconnectAsync();
        }));
        for (var number = 0; number < 10; number++)
        {
            await device.PublishAsync("news", new string('n', 1000));
        }

        line.BytesPerSecond = 30_000;
        await device.PublishAsync("news", "one too many");
        var server = await edge.KillAndRestartAsync();
        Assert.NotNull(await wills.NextOrNullAsync(Timeouts.Long));
        Assert.InRange(server.Log.AsSpan().Count(Cut), 0, Count / 2);

        // The log shrinks only when the last session is cut.
        line.BytesPerSecond = int.MaxValue;
        await using var nats = PatientNats.Open((await hub.GetAsync()).Port);
        await Eventually.HoldsAsync(async () => await CountAsync(nats, "$MQTT_log_shop%2E1") == 9);
    }

    /// <summary>The list of its topics takes seconds over this line, so the sessions are tended in between.</summary>
    [Fact]
    public async Task A_long_sweep_is_not_repeated_while_nothing_changes()
    {
        const int Count = 100;
        const int Speed = 30_000;
        var leafPort = FreePort.Find();
        await using var hub = new Hub(leafPort);
        using var line = new TestKit.Wire(leafPort);
        await using var edge = new Edge(line.Port);
        await hub.GetAsync();
        using var away = await edge.ConnectAsync(Hello.Lasting());
        await away.SubscribeAsync("device/#", 1);
        await away.DisconnectAsync();
        using var publisher = await edge.ConnectAsync(new Hello());
        var random = new Random(1);
        for (var number = 0; number < Count; number++)
        {
            // The connection compresses what it can.
            await publisher.PublishAsync($"device/{random.GetHexString(2000)}", "open");
        }

        line.BytesPerSecond = Speed;
        await publisher.PublishAsync("device/last", "open");
        var before = line.CarriedBytes;
        await Eventually.HoldsAsync(() => Task.FromResult(line.CarriedBytes > before + (Count * 1000)));
        await Eventually.HoldsAsync(async () =>
        {
            // Longer than two pauses between sweeps.
            before = line.CarriedBytes;
            await Task.Delay(TimeSpan.FromSeconds(6), TestContext.Current.CancellationToken);
            return line.CarriedBytes < before + Speed;
        });
    }

    [Fact]
    public async Task A_new_max_session_expiry_ends_sessions_that_are_away_already()
    {
        await using var server = new MqttServer();
        var (abandoned, connected) = (Hello.Lasting(), Hello.Lasting());
        using var first = await ConnectAsync(await server.GetPortAsync(), abandoned);
        await first.SubscribeAsync("command", 1);
        await first.DisconnectAsync();
        using var publisher = await ConnectAsync(server.Port, connected);
        await publisher.PublishAsync("command", "open");

        var process = await server.GetAsync();
        var file = process.Launch.Flags[1];
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Replace("mqtt {", "mqtt {\nmax_session_expiry: 1s", StringComparison.Ordinal));
        await server.KillAndRestartAsync();

        using var back = await ConnectAsync(server.Port, connected);
        await using var nats = await server.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () => await CountAsync(nats, "$MQTT_sessions") == 1 && await CountAsync(nats, "$MQTT_log") == 0);
        await back.PingAsync();
        using var second = await ConnectAsync(server.Port, abandoned);
        Assert.False(second.HasSession);
    }

    /// <summary>Both devices acknowledge all but their first message. That of the shared subscription goes to another member.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task A_delivery_that_is_never_acknowledged_holds_the_log_only_for_max_waiting_others()
    {
        await using var server = new MqttServer { MoreMqtt = "max_waiting: 10" };
        var hello = Hello.Lasting();
        using var device = await ConnectAsync(await server.GetPortAsync(), hello);
        using var member = await ConnectAsync(server.Port);
        using var slow = await ConnectAsync(server.Port);
        using var publisher = await ConnectAsync(server.Port);
        await device.SubscribeAsync("a", 1);
        await member.SubscribeAsync("$share/g/a", 1);
        await slow.SubscribeAsync("a", 1);
        for (var number = 0; number <= 50; number++)
        {
            await publisher.PublishAsync("a", $"{number}");
            await slow.ReceiveAsync();
            await Task.WhenAll(((Wire[])[device, member]).Select(one => number is 0 or 50 ? (Task)one.ReceiveAsync() : one.TakeAsync()));
        }

        using var other = await ConnectAsync(server.Port);
        await other.SubscribeAsync("$share/g/a", 1);
        await Task.WhenAll(device.ExpectEndAsync(), member.ExpectEndAsync());
        Assert.Equal(("0", "50"), (await other.TakeAsync(), await other.TakeAsync()));
        using var back = await ConnectAsync(server.Port, hello);
        Assert.Equal("50", await back.TakeAsync());

        // It has had none acknowledged, so none has passed its first.
        await slow.PingAsync();
        await slow.DisconnectAsync();
        await using var nats = await server.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () => await CountAsync(nats, "$MQTT_log") == 0);
    }

    [Fact]
    public async Task A_message_that_the_last_member_has_left_open_holds_the_log_only_for_max_waiting_others()
    {
        await using var server = new MqttServer { MoreMqtt = "max_waiting: 10" };
        var hello = Hello.Lasting();
        using var member = await ConnectAsync(await server.GetPortAsync(), hello);
        using var publisher = await ConnectAsync(server.Port);
        await member.SubscribeAsync("$share/g/a", 1);
        await publisher.PublishAsync("a", "open");
        await member.ReceiveAsync();
        await member.DisconnectAsync();
        for (var number = 0; number <= 10; number++)
        {
            await publisher.PublishAsync("a", $"{number}");
        }

        await (await server.GetAsync()).WaitForLogAsync("dropped the oldest");
        using var back = await ConnectAsync(server.Port, hello);
        Assert.Equal("2", (await back.ReceiveAsync()).Payload);
        await using var nats = await server.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () => await CountAsync(nats, "$MQTT_log") == 9);
    }

    /// <summary>All members run the same program, so one that cannot parse a message is followed by another that cannot.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task A_shared_message_that_is_left_open_a_second_time_is_dropped()
    {
        await using var server = new MqttServer { MoreMqtt = "max_waiting: 10" };
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        using var publisher = await ConnectAsync(server.Port);
        await first.SubscribeAsync("$share/g/a", 1);
        for (var number = 0; number <= 50; number++)
        {
            await publisher.PublishAsync("a", $"{number}");
            await (number is 0 or 50 ? (Task)first.ReceiveAsync() : first.TakeAsync());
        }

        await first.ExpectEndAsync();
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal(("0", "50"), ((await second.ReceiveAsync()).Payload, (await second.ReceiveAsync()).Payload));
        await second.ExpectEndAsync();
        using var third = await ConnectAsync(server.Port, hello);
        Assert.Equal("50", await third.TakeAsync());
        await using var nats = await server.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () => await CountAsync(nats, "$MQTT_log") == 0);
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_shared_message_that_only_the_second_member_has_left_open_goes_to_a_third()
    {
        await using var server = new MqttServer { MoreMqtt = "max_waiting: 10" };
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        using var publisher = await ConnectAsync(server.Port);
        await first.SubscribeAsync("$share/g/a", 1);
        await LeaveOpenAsync(first, "twice");
        await first.ExpectEndAsync();
        using var second = await ConnectAsync(server.Port, hello);
        Assert.Equal("twice", (await second.ReceiveAsync()).Payload);
        await LeaveOpenAsync(second, "once");
        await second.ExpectEndAsync();
        using var third = await ConnectAsync(server.Port, hello);
        await publisher.PublishAsync("a", "new");
        Assert.Equal("once", await third.TakeAsync());

        async Task LeaveOpenAsync(Wire member, string payload)
        {
            await publisher.PublishAsync("a", payload);
            await member.ReceiveAsync();
            for (var number = 0; number < 50; number++)
            {
                await publisher.PublishAsync("a", "passing");
                await member.TakeAsync();
            }
        }
    }

    /// <summary>More than a tenth of the limit comes between two sweeps, so each finds too many messages waiting.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task A_member_that_acknowledges_nothing_is_disconnected_before_its_shared_subscription_drops_messages()
    {
        await using var server = new MqttServer { MoreMqtt = "max_waiting: 10" };
        var narrow = new Hello(5) { Properties = [0x21, .. Two(1)] };
        using var hung = await ConnectAsync(await server.GetPortAsync(), narrow);
        using var slow = await ConnectAsync(server.Port, narrow with { Id = "slow" });
        using var publisher = await ConnectAsync(server.Port);
        await hung.SubscribeAsync("$share/g/a", 1);
        await slow.SubscribeAsync("$share/g/a", 1);
        await publisher.PublishAsync("a", "0");
        await hung.ReceiveAsync();
        var (ending, count) = (hung.ExpectEndAsync(), 1);
        await Eventually.HoldsAsync(async () =>
        {
            await publisher.PublishAsync("a", $"{count++}");
            return ending.IsCompleted;
        });
        await ending;

        var taken = new List<string>();
        while (taken.Count < 3)
        {
            taken.Add(await slow.TakeAsync());
        }

        Assert.Equal(["1", "0", "2"], taken);
    }

    /// <summary>Its program fails at that message and connects again, so no connection has it for long.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task A_shared_message_that_goes_from_one_connection_to_the_next_holds_the_log_only_for_max_waiting_others()
    {
        await using var server = new MqttServer { MoreMqtt = "max_waiting: 10" };
        var hello = Hello.Lasting();
        var member = await ConnectAsync(await server.GetPortAsync(), hello);
        using var publisher = await ConnectAsync(server.Port);
        await member.SubscribeAsync("$share/g/a", 1);
        for (var number = 0; number <= 50; number++)
        {
            await publisher.PublishAsync("a", $"{number}");
            await (number == 0 ? (Task)member.ReceiveAsync() : member.TakeAsync());
        }

        await using var nats = await server.ConnectNatsAsync();
        var polls = 0;
        await Eventually.HoldsAsync(async () =>
        {
            if (++polls % 100 == 0)
            {
                using var former = member;
                member = await ConnectAsync(server.Port, hello);
            }

            return await CountAsync(nats, "$MQTT_log") == 0;
        });
        member.Dispose();
    }

    private static async Task<long> CountAsync(NatsClient nats, string stream) =>
        (await nats.CreateJetStreamContext().GetStreamAsync(stream)).Info.State.Messages;
}
