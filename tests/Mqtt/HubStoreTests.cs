using Bayou.TestKit;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A leaf without JetStream keeps its sessions at a hub, which serves no MQTT itself.</summary>
[Trait("Stage", "extended")]
public sealed class HubStoreTests
{
    private readonly int _leafPort = FreePort.Find();

    [Fact]
    public async Task A_log_that_allows_no_ttl_takes_messages_that_expire()
    {
        await using var hub = new Hub(_leafPort);
        await using var nats = PatientNats.Open((await hub.GetAsync()).Port);
        await nats.CreateJetStreamContext().CreateStreamAsync(new("$MQTT_log_shop", ["$MQTT.at.shop.log.>"]) { AllowDirect = true });
        await using var edge = new Edge(_leafPort) { Name = "shop" };
        using var device = await edge.ConnectAsync(new Hello(5));
        await device.SubscribeAsync("valve", 1);
        using var publisher = await edge.ConnectAsync(new Hello(5));
        Assert.Equal(0, await publisher.PublishAsync("valve", "open", properties: [0x02, .. Four(3600)]));
        Assert.Equal("open", await device.TakeAsync());
    }

    [Fact]
    public async Task A_second_account_of_a_leaf_does_not_get_the_streams_of_the_first()
    {
        const string A = "{ user: a, password: a }", B = "{ user: b, password: b }";
        await using var hub = new Hub(_leafPort) { More = $"accounts {{ both {{ jetstream: enabled, users: [ {A}, {B} ] }} }}" };
        await using var edge = new Edge(_leafPort) { More = $"accounts {{ a {{ users: [ {A} ] }}, b {{ users: [ {B} ] }} }}", Accounts = ["a", "b"] };
        await hub.GetAsync();
        using var first = await edge.ConnectAsync(new Hello { Login = ("a", "a") });
        var server = await edge.GetAsync();
        await Eventually.HoldsAsync(async () =>
        {
            using var second = await ConnectAsync(edge.Port, new Hello { Login = ("b", "b") }, code: 3);
            return server.Log.Contains("for the account a of this leaf", StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task A_topic_that_is_too_long_for_the_hub_is_refused_and_its_connection_stays()
    {
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort) { More = "max_control_line: 50000" };
        await hub.GetAsync();
        using var device = await edge.ConnectAsync(new Hello(5));
        Assert.Equal(0x83, await device.PublishAsync(new string('t', 40_000), "1"));
        Assert.Equal(0, await device.PublishAsync(new string('t', 30_000), "2"));
    }

    /// <summary>The hub's answer has further headers, so it is larger than the leaf's <c>max_payload</c>.</summary>
    [Fact]
    public async Task The_largest_message_is_read_back_from_a_hub_that_dials()
    {
        await using var edge = new Edge(_leafPort) { IsDialed = true, MoreLeaves = $"remotes: [ {{ url: \"nats://127.0.0.1:{FreePort.Find()}\" }} ]" };
        await using var hub = new Hub(_leafPort) { Dials = true, More = "max_payload: 2MB" };
        await edge.GetAsync();
        await hub.GetAsync();
        var payload = new string('x', (1 << 20) - "NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n".Length);
        using var watcher = await edge.ConnectAsync(new Hello());
        await watcher.SubscribeAsync("t", 1);
        using var device = await edge.ConnectAsync(new Hello());
        await device.PublishAsync("t", payload);
        Assert.Equal(payload.Length, (await watcher.TakeAsync()).Length);

        // The limit holds for all else.
        await using var nats = PatientNats.Open((await hub.GetAsync()).Port);
        await nats.PublishAsync("t", new byte[(1 << 20) + 1]);
        await nats.PublishAsync("t", "small");
        Assert.Equal("small", await watcher.TakeAsync());
    }

    [Fact]
    public async Task A_new_leaf_with_the_same_name_has_the_sessions_shares_retained_messages_and_wills()
    {
        await using var hub = new Hub(_leafPort);
        await hub.GetAsync();
        var (valve, worker, watcher, large) = (Hello.Lasting(5), Hello.Lasting(), Hello.Lasting(), new string('x', 1_048_400));
        await using (var first = new Edge(_leafPort))
        {
            using var device = await first.ConnectAsync(valve);
            await device.SubscribeAsync([("valve/#", 2), ("+/7", 1)]);
            await device.DisconnectAsync();
            using var member = await first.ConnectAsync(worker);
            await member.SubscribeAsync("$share/workers/jobs", 2);
            await member.DisconnectAsync();
            using var watching = await first.ConnectAsync(watcher);
            await watching.SubscribeAsync("state/plug", 1);
            await watching.DisconnectAsync();
            using var plug = await first.ConnectAsync(Hello.Lasting(5) with { WillTopic = "state/plug", WillQos = 1 });
            await plug.PublishAsync("valve/7", "open", qos: 2, properties: [0x03, .. Text("text/plain")]);
            await plug.PublishAsync("unwanted", "");
            await plug.PublishAsync("lamp/7", large);
            await plug.PublishAsync("jobs", "job", qos: 2);
            await plug.PublishAsync("state/lamp", "on", retain: true);
            await (await first.GetAsync()).KillAsync();
        }

        await using var second = new Edge(_leafPort);
        using var display = await second.ConnectAsync(new Hello());
        await display.SubscribeAsync("state/lamp", 1);
        Assert.Equal("on", await display.TakeAsync());
        using var back = await second.ConnectAsync(valve);
        var command = await back.ReceiveAsync();
        Assert.Equal(("open", 2, large), (command.Payload, command.Qos, await back.TakeAsync()));
        Assert.Equal([0x03, .. Text("text/plain")], command.Properties);
        using var other = await second.ConnectAsync(worker);
        Assert.True(await other.ReceiveAsync() is { Payload: "job", Qos: 2 });
        using var returned = await second.ConnectAsync(watcher);
        Assert.Equal("gone", await returned.TakeAsync());
        var page = await (await second.GetAsync()).GetPageAsync("/mqttz?limit=2");
        Assert.Equal(2, page.GetProperty("sessions").GetArrayLength());

        // The two open deliveries of QoS 2 stay, and the message behind one of them.
        await using var nats = PatientNats.Open((await hub.GetAsync()).Port);
        await Eventually.HoldsAsync(async () => (await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log_shop%2E1")).Info.State.Messages == 3);
    }

    [Fact]
    public async Task Nothing_is_acknowledged_while_the_hub_is_away_and_idle_devices_stay()
    {
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort);
        var process = await hub.GetAsync();
        using var display = await edge.ConnectAsync(new Hello());
        await display.SubscribeAsync("reading", 1);
        using var lamp = await edge.ConnectAsync(new Hello { WillTopic = "reading", WillQos = 1 });
        using var sensor = await edge.ConnectAsync(new Hello(5));
        await sensor.PublishAsync("reading", "before", qos: 0);
        Assert.Equal("before", await display.TakeAsync());
        await process.KillAsync();
        await sensor.PublishAsync("reading", "passes", qos: 0);
        Assert.Equal("passes", await display.TakeAsync());
        await sensor.SendAsync(sensor.EncodePublish("reading", "unanswered", qos: 1, id: 1));

        // The server is busy, and not out of quota, if the message has left before the leaf saw its connection end.
        Assert.True(await sensor.ExpectEndAsync() is 0x97 or 0x89);
        (await ConnectAsync(edge.Port, new Hello(), code: 3)).Dispose();
        await lamp.PublishAsync("reading", "on the topic of a will", qos: 0);
        Assert.Equal("on the topic of a will", await display.TakeAsync());

        await using var restarted = await process.StartAgainAsync();
        using var back = await edge.ConnectAsync(new Hello());
        await back.PublishAsync("reading", "stored");
        Assert.Equal("stored", await display.TakeAsync());

        // Devices are told that their sessions are gone, and get new streams.
        await using var nats = PatientNats.Open(restarted.Port);
        await nats.CreateJetStreamContext().DeleteStreamAsync("$MQTT_log_shop%2E1");
        await display.ExpectEndAsync();
        using var last = await edge.ConnectAsync(new Hello());
        await last.SubscribeAsync("reading", 1);
        using var publisher = await edge.ConnectAsync(new Hello());
        await publisher.PublishAsync("reading", "new");
        Assert.Equal("new", await last.TakeAsync());
    }

    [Fact]
    public async Task A_device_that_subscribes_to_everything_gets_no_answers_of_the_hub()
    {
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort);
        await hub.GetAsync();
        using var display = await edge.ConnectAsync(new Hello());
        await display.SubscribeAsync("#", 1);
        using var sensor = await edge.ConnectAsync(new Hello());
        await sensor.PublishAsync("reading", "1");
        Assert.Equal("reading", (await display.ReceiveAsync()).Topic);
    }

    /// <summary>The leaf's notices are among these subjects. On one without its name, each message would make all other leaves read their logs.</summary>
    [Fact]
    public async Task Nats_users_cannot_get_round_their_permissions_by_the_subjects_of_the_streams()
    {
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort)
        {
            More = """
                no_auth_user: device
                authorization {
                  timeout: 120
                  users: [ { user: device }, { user: guest, password: g, permissions { publish { deny: "door.>" }, subscribe { deny: "door.>" } } } ]
                }
                """,
        };
        await hub.GetAsync();
        using var door = await edge.ConnectAsync(new Hello());
        await door.SubscribeAsync("door/open", 1);
        await using var guest = PatientNats.Open((await edge.GetAsync()).Port, "guest:g@");
        await using var seen = await guest.Connection.SubscribeCoreAsync<string>("$MQTT.>");
        await guest.PublishAsync("$MQTT.at.shop%2E1.log.door.open", "forged", new() { ["Nmqtt-Pub"] = "1" });
        await guest.PingAsync();
        using var owner = await edge.ConnectAsync(new Hello());
        await owner.PublishAsync("door/open", "1234");
        var command = await door.TakeAsync();

        await guest.PublishAsync("$MQTT.end", "");
        var subjects = await seen.Msgs.ReadAllAsync().Select(static message => message.Subject).TakeWhile(static one => one != "$MQTT.end").ToListAsync();
        Assert.Equal(("1234", "$MQTT.events.connected"), (command, string.Join(' ', subjects.Distinct())));
    }

    [Fact]
    public async Task Filters_that_do_not_fit_the_session_are_refused_and_the_others_are_served_in_order()
    {
        await using var hub = new Hub(_leafPort) { More = "max_payload: 20000" };
        await using var edge = new Edge(_leafPort) { More = hub.More };
        await hub.GetAsync();
        var (hello, topics) = (Hello.Lasting(5), Enumerable.Range(0, 120).Select(static number => new string('t', 150) + number).ToArray());
        using var first = await edge.ConnectAsync(hello);
        var results = await first.SubscribeAsync([.. topics.Select(static topic => ($"{topic}/#", 1))]);
        Assert.Equal([1, 0x97], results.Distinct());
        await first.DisconnectAsync();

        // The patterns of these filters are too long for one request.
        string[] payloads = ["0", "1", "2", "3"];
        using var publisher = await edge.ConnectAsync(new Hello());
        foreach (var (number, payload) in payloads.Index())
        {
            await publisher.PublishAsync(topics[number % 2 * Array.LastIndexOf(results, (byte)1)], payload);
        }

        using var back = await edge.ConnectAsync(hello);
        foreach (var payload in payloads)
        {
            Assert.Equal(payload, await back.TakeAsync());
        }
    }

    /// <summary>The session lists each open delivery, and each that a new denial withholds.</summary>
    [Theory, InlineData("device", 301), InlineData("guest", 1)]
    public async Task A_backlog_is_delivered_in_parts_that_fit_the_session(string user, int count)
    {
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort)
        {
            More = """
                max_payload: 8000
                authorization {
                  timeout: 120
                  users: [ { user: device, password: p }, { user: guest, password: p, permissions { subscribe { deny: "command.secret" } } } ]
                }
                """,
        };
        await hub.GetAsync();
        var hello = Hello.Lasting() with { Login = ("device", "p") };
        using var first = await edge.ConnectAsync(hello);
        await first.SubscribeAsync("command/+", 2);
        await first.DisconnectAsync();
        using var publisher = await edge.ConnectAsync(new Hello { Login = hello.Login });
        foreach (var topic in Enumerable.Repeat("command/secret", 300).Append("command/last"))
        {
            await publisher.PublishAsync(topic, "", qos: 2);
        }

        using var back = await edge.ConnectAsync(hello with { Login = (user, "p") });
        for (var completed = 0; completed < count;)
        {
            var (kind, body) = await back.ReadAsync() ?? throw new IOException($"The connection has ended after {completed} messages.");
            await (kind == PubRel ? back.SendAsync(Packet(PubComp, body)) : back.AckAsync(PubRec, back.Decode(kind, body).Id));
            completed += kind == PubRel ? 1 : 0;
        }
    }

    /// <summary>A client of version 5 is told how many it may have open. Any other is disconnected, and gets further with each connection.</summary>
    [Theory, InlineData(4), InlineData(5)]
    public async Task A_burst_of_qos_2_is_taken_in_parts_that_fit_the_session(int version)
    {
        const int Burst = 1000, Enough = 45;
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort) { More = "max_payload: 8000" };
        await hub.GetAsync();
        using var watcher = await edge.ConnectAsync(new Hello());
        await watcher.SubscribeAsync("t", 1);
        var (hello, open, next, completed) = (Hello.Lasting(version), new OrderedDictionary<int, byte[]>(), 0, 0);
        for (var connections = 1; completed < Enough; connections++)
        {
            Assert.True(connections <= (version == 5 ? 1 : 20), $"{completed} messages are complete after {connections - 1} connections.");
            using var device = await edge.ConnectAsync(hello);
            var window = version == 5 ? Math.Min(Burst, (device.ConnAck[4] << 8) + device.ConnAck[5]) : Burst;
            try
            {
                await device.SendAsync([.. open.Values.SelectMany(static packet => packet), .. TopUp()]);
                while (completed < Enough && await device.ReadAsync() is (PubRec or PubComp, _) and var (kind, body))
                {
                    var id = (body[0] << 8) + body[1];
                    completed += kind == PubComp && open.Remove(id) ? 1 : 0;
                    await device.SendAsync(kind == PubRec ? open[id] = Packet(PubRel, Two(id)) : TopUp());
                }
            }
            catch (IOException)
            {
                // The next connection sends again what is open.
            }

            byte[] TopUp() =>
                [.. Enumerable.Range(0, window - open.Count).SelectMany(_ => open[++next] = device.EncodePublish("t", $"{next}", qos: 2, id: next))];
        }

        for (var number = 1; number <= Enough; number++)
        {
            Assert.Equal($"{number}", await watcher.TakeAsync());
        }
    }

    [Fact]
    public async Task A_client_at_its_limit_of_qos_2_gets_further_although_its_releases_come_behind_a_message_too_many()
    {
        const int Limit = 8000 / 1152;
        await using var hub = new Hub(_leafPort);
        await using var edge = new Edge(_leafPort) { More = "max_payload: 8000" };
        await hub.GetAsync();
        var hello = Hello.Lasting();
        using var first = await edge.ConnectAsync(hello);
        for (var id = 1; id <= Limit; id++)
        {
            await first.SendAsync(first.EncodePublish("t", "x", qos: 2, id));
            await first.ExpectAckAsync(PubRec, id);
        }

        var connections = 0;
        for (var isTaken = false; !isTaken;)
        {
            Assert.True(++connections <= 5, "The message is never taken.");
            using var device = await edge.ConnectAsync(hello);
            await device.SendAsync([.. device.EncodePublish("t", "x", qos: 2, Limit + 1), .. Packet(PubRel, Two(1))]);
            isTaken = await device.ReadAsync() is (PubRec, _);
        }

        Assert.True(connections > 1, "The session was not at its limit.");
    }

    /// <summary>The record and its list of filters would fit one by one. But a connection and a sweep write the session whole.</summary>
    [Fact]
    public async Task No_session_is_stored_that_is_too_large_to_be_written_again()
    {
        await using var hub = new Hub(_leafPort) { More = "max_payload: 100000" };
        await using var edge = new Edge(_leafPort) { More = hub.More };
        await hub.GetAsync();
        var hello = Hello.Lasting(5) with { WillTopic = "state", WillProperties = [0x18, .. Four(600), 0x03, .. Text(new string('w', 35_000))] };
        using var first = await edge.ConnectAsync(hello);
        var filters = Enumerable.Range(0, 1100).SelectMany(static number => (byte[])[.. Text(new string('t', 35) + number), 1]);
        await first.SendAsync(Packet(0x82, [.. Two(1), 0, .. filters]));
        await first.ReadAsync();
        (await ConnectAsync(edge.Port, hello)).Dispose();
    }

    /// <summary>Otherwise it would store nothing of its NATS clients, and publish no will after a crash of the other.</summary>
    [Fact]
    public async Task A_server_without_devices_learns_of_the_streams_that_another_of_its_cluster_has_created()
    {
        var routePort = FreePort.Find();
        await using var hub = new Hub(_leafPort);
        await using var idle = new Edge(_leafPort) { Name = "idle", More = $"cluster {{ name: shop, listen: \"127.0.0.1:{routePort}\" }}" };
        await using var busy = new Edge(_leafPort)
        {
            More = $"cluster {{ name: shop, listen: \"127.0.0.1:{FreePort.Find()}\", routes: [ \"nats://127.0.0.1:{routePort}\" ] }}",
        };
        await using var nats = PatientNats.Open((await hub.GetAsync()).Port);
        await using var asked = await nats.Connection.SubscribeCoreAsync<string>("$JS.hub.API.STREAM.INFO.*");
        await nats.PingAsync();
        var server = await idle.GetAsync();
        await asked.Msgs.ReadAsync().AsTask().WaitAsync(Timeouts.Long);

        using var device = await busy.ConnectAsync(Hello.Lasting());
        await device.DisconnectAsync();
        await Eventually.HoldsAsync(async () => await server.ReadMetricAsync("bayou_mqtt_sessions_away") == 1);
    }

    [Fact, Trait("Stage", "long")]
    public async Task Servers_without_a_route_leave_each_others_devices_alone_while_they_reach_the_hub()
    {
        await using var hub = new Hub(_leafPort);
        await using var one = new Edge(_leafPort) { Name = "one", More = $"cluster {{ name: shop, listen: \"127.0.0.1:{FreePort.Find()}\" }}" };
        await using var other = new Edge(_leafPort) { Name = "other", More = $"cluster {{ name: shop, listen: \"127.0.0.1:{FreePort.Find()}\" }}" };
        await using var third = new Edge(_leafPort) { Name = "third", More = $"cluster {{ name: shop, listen: \"127.0.0.1:{FreePort.Find()}\" }}" };
        await hub.GetAsync();
        using var lamp = await third.ConnectAsync(new Hello { WillTopic = "will/lamp", WillQos = 1 });
        using var watcher = await one.ConnectAsync(new Hello());
        await watcher.SubscribeAsync("will/+", 1);
        using var plug = await other.ConnectAsync(new Hello { WillTopic = "will/plug", WillQos = 1 });

        // The delayed will is the clock of this test.
        (await one.ConnectAsync(Hello.Lasting(5) with { WillTopic = "will/late", WillQos = 1, WillProperties = [0x18, .. Four(15)] })).Dispose();
        Assert.Equal("will/late", (await watcher.ReceiveAsync()).Topic);
        await plug.PingAsync();
        await lamp.PingAsync();

        await (await other.GetAsync()).KillAsync();
        Assert.Equal("will/plug", (await watcher.ReceiveAsync()).Topic);
    }

    [Fact]
    public async Task The_log_is_created_at_a_hub_that_allows_only_a_short_duplicate_window()
    {
        await using var hub = new Hub(_leafPort) { MoreJetStream = "limits { duplicate_window: \"1m\" }" };
        await using var edge = new Edge(_leafPort);
        await hub.GetAsync();
        using var sensor = await edge.ConnectAsync(new Hello(5));
        Assert.Equal(0, await sensor.PublishAsync("reading", "1", qos: 2));
    }
}
