using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A hub and its leaf, with an account for each test.</summary>
public sealed class HubWithEdge : IAsyncDisposable
{
    private static readonly string[] Mapped =
        ["expiring", "replaced", "refused", "retrying", "silent", "failing", "failed", "unshared", "claimed", "fenced"];

    private static readonly string[] Names =
    [
        "sessions", "rmsgs", "sizes", "shares", "full", "burst", "crowd", "order", "bare", "narrow", "small", "capped", "stale", "greedy", "sealed", "once",
        .. Mapped,
    ];

    public HubWithEdge()
    {
        var leafPort = FreePort.Find();
        Hub = new Hub(leafPort)
        {
            More = AccountsWith(static name => name switch
            {
                "full" => "jetstream { max_file: 200KB }",
                "small" or "stale" or "greedy" => "jetstream { max_file: 50KB }",
                "narrow" => "jetstream: enabled, limits { max_payload: 10000 }",
                _ when Mapped.Contains(name) => "jetstream: enabled, mappings { \"as-server.>\": \">\" }",
                _ => "jetstream: enabled",
            }),
        };
        Edge = new Edge(leafPort) { More = $"max_pending: 8MB\n{AccountsWith(static _ => "")}", Accounts = Names };
    }

    internal Hub Hub { get; }

    internal Edge Edge { get; }

    public async ValueTask DisposeAsync()
    {
        await Edge.DisposeAsync();
        await Hub.DisposeAsync();
    }

    internal async Task<Wire> ConnectAsync(string account, Hello hello)
    {
        await Hub.GetAsync();
        return await Edge.ConnectAsync(hello with { Login = (account, account) });
    }

    internal async Task<NatsClient> ConnectToHubAsync(string account) => PatientNats.Open((await Hub.GetAsync()).Port, $"{account}:{account}@");

    private static string AccountsWith(Func<string, string> more) => "authorization { timeout: 120 }\n"
        + $"accounts {{\n{string.Concat(Names.Select(name => $"{name} {{ users: [ {{ user: {name}, password: {name} }} ]\n{more(name)} }}\n"))}}}";
}

/// <summary>The hub of a leaf without JetStream is full, is sent too much, or loses a stream.</summary>
[Trait("Stage", "extended")]
public sealed class HubLimitTests(HubWithEdge pair) : IClassFixture<HubWithEdge>
{
    private const int MaxPayloadBytes = 1 << 20;

    [Theory, InlineData("sessions"), InlineData("rmsgs")]
    public async Task A_stream_that_is_deleted_at_the_hub_is_created_again(string kind)
    {
        using var idle = await pair.ConnectAsync(kind, new Hello());
        await using var nats = await pair.ConnectToHubAsync(kind);
        await nats.CreateJetStreamContext().DeleteStreamAsync($"$MQTT_{kind}_shop%2E1");
        await idle.ExpectEndAsync();
        using var next = await pair.ConnectAsync(kind, new Hello(5));
        Assert.Equal(0, await next.PublishAsync("state", "on", retain: true));
    }

    [Fact]
    public async Task A_packet_of_the_size_that_the_client_is_told_is_stored()
    {
        using var device = await pair.ConnectAsync("sizes", Hello.Lasting(5));

        // With No Local its messages also name their origin.
        await device.SubscribeAsync("other", 4);
        var told = device.ConnAck[^4..].Aggregate(0, static (number, part) => (number << 8) | part);
        Assert.Equal(0, await device.PublishAsync("t", new string('x', told - 10), qos: 2, retain: true));
    }

    /// <summary>Such a client cannot be told a limit that leaves room for further headers.</summary>
    [Theory, InlineData(1), InlineData(2)]
    public async Task The_largest_message_of_version_3_is_stored(int qos)
    {
        var (topic, payload) = ($"largest/{qos}", new string('x', MaxPayloadBytes - "NATS/1.0\r\nNmqtt-Pub:1\r\nNmqtt-Retain: 1\r\n\r\n".Length));
        using var watcher = await pair.ConnectAsync("sizes", new Hello());
        await watcher.SubscribeAsync(topic, 1);
        using var device = await pair.ConnectAsync("sizes", Hello.Lasting());
        await device.PublishAsync(topic, payload, qos, retain: true);
        await device.PublishAsync(topic, "next");
        Assert.Equal((payload.Length, "next"), ((await watcher.TakeAsync()).Length, await watcher.TakeAsync()));
        await device.PublishAsync($"{topic}/next", "next", retain: true);
        await watcher.SubscribeAsync($"{topic}/#");
        Assert.Equal(payload.Length, (await watcher.TakeAsync()).Length);
    }

    [Fact]
    public async Task The_largest_message_of_qos_2_is_stored_with_the_id_that_tells_its_repetition()
    {
        var payload = new string('x', MaxPayloadBytes - "NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n".Length);
        using var device = await pair.ConnectAsync("once", Hello.Lasting());
        await device.SubscribeAsync("t", 1);
        await device.SendAsync(device.EncodePublish("t", payload, qos: 2, id: 1));
        await using var nats = await pair.ConnectToHubAsync("once");
        var streams = nats.CreateJetStreamContext();
        await Eventually.HoldsAsync(async () => (await streams.GetStreamAsync("$MQTT_log_shop%2E1")).Info.State.Messages == 1);

        var stored = await (await streams.GetStreamAsync("$MQTT_log_shop%2E1")).GetDirectAsync<byte[]>(new() { Seq = 1 });
        Assert.StartsWith("mqtt:", stored.Headers!["Nats-Msg-Id"], StringComparison.Ordinal);
    }

    /// <summary>The fence is what a takeover at another server of the leaf stores.</summary>
    [Fact]
    public async Task The_largest_message_of_a_replaced_connection_is_not_retained()
    {
        var payload = new string('x', MaxPayloadBytes - "NATS/1.0\r\nNmqtt-Pub:1\r\nNmqtt-Retain: 1\r\n\r\n".Length);
        using var device = await pair.ConnectAsync("fenced", Hello.Lasting());
        await device.PublishAsync("state", "on", retain: true);
        await using var nats = await pair.ConnectToHubAsync("fenced");
        var retained = await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_rmsgs_shop%2E1");
        var first = await retained.GetDirectAsync<string>(new() { Seq = 1 });
        var fence = first.Headers!["Nats-Expected-Last-Subject-Sequence-Subject"];
        await nats.RequestAsync<string>($"as-server.{fence}");

        await device.SendAsync(device.EncodePublish("state", payload, qos: 1, id: 2, flags: 1));
        await device.ExpectEndAsync();
        Assert.Equal("on", (await retained.GetDirectAsync<string>(new() { LastBySubj = first.Headers["Nats-Subject"] })).Data);
    }

    [Fact]
    public async Task A_message_beyond_a_lower_limit_of_the_hub_is_refused_and_its_connection_stays()
    {
        using var device = await pair.ConnectAsync("narrow", new Hello(5));
        Assert.Equal(0x83, await device.PublishAsync("reading", new string('x', 20_000)));
        Assert.Equal(0, await device.PublishAsync("reading", "2"));
    }

    [Fact]
    public async Task The_largest_will_that_a_session_at_the_hub_takes_is_published()
    {
        using var watcher = await pair.ConnectAsync("narrow", new Hello());
        await watcher.SubscribeAsync("state", 1);
        var hello = Hello.Lasting(5) with { Login = ("narrow", "narrow"), WillTopic = "state", WillQos = 1, IsWillRetained = true };
        for (var (size, isAccepted) = (7500, false); !isAccepted; size -= 10)
        {
            using var device = await ConnectAsync(pair.Edge.Port, hello with { WillProperties = [0x03, .. Text(new string('x', size))] }, code: null);
            isAccepted = device.ConnAck[1] == 0;
        }

        Assert.Equal("gone", await watcher.TakeAsync());
    }

    [Fact]
    public async Task A_connect_whose_will_is_too_large_does_not_publish_the_one_before()
    {
        using var watcher = await pair.ConnectAsync("narrow", new Hello());
        await watcher.SubscribeAsync("delayed", 1);
        var hello = Hello.Lasting(5) with { Login = ("narrow", "narrow"), WillTopic = "delayed", WillQos = 1, WillProperties = [0x18, .. Four(3600)] };
        (await pair.ConnectAsync("narrow", hello)).Dispose();
        using var refused = await ConnectAsync(pair.Edge.Port, hello with { IsClean = true, WillProperties = [0x03, .. Text(new string('x', 7500))] }, 0x97);
        using var publisher = await pair.ConnectAsync("narrow", new Hello());
        await publisher.PublishAsync("delayed", "last");
        Assert.Equal("last", await watcher.TakeAsync());
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_will_that_the_hub_keeps_refusing_is_repeated_until_only_its_copy_is_owed()
    {
        using var watcher = await pair.ConnectAsync("sealed", new Hello());
        await watcher.SubscribeAsync("state");
        await using var nats = await pair.ConnectToHubAsync("sealed");
        var streams = nats.CreateJetStreamContext();
        var (log, sessions) = (await streams.GetStreamAsync("$MQTT_log_shop%2E1"), await streams.GetStreamAsync("$MQTT_sessions_shop%2E1"));
        await log.UpdateAsync(log.Info.Config with { Sealed = true });
        var subject = sessions.Info.Config.Subjects!.First()[..^1] + OwnStreamTests.SessionSubjectOf("plug");
        (await pair.ConnectAsync("sealed", new Hello { Id = "plug", WillTopic = "state", WillQos = 1 })).Dispose();
        Assert.Equal(("gone", "gone", "gone"), (await watcher.TakeAsync(), await watcher.TakeAsync(), await watcher.TakeAsync()));
        await Eventually.HoldsAsync(async () => (await sessions.GetAsync(new() { LastBySubj = subject })).Message.Data.Span.IndexOf("\"to_log\""u8) > 0);
    }

    [Theory, InlineData("small"), InlineData("capped")]
    public async Task A_message_beyond_the_whole_limit_of_an_account_or_stream_at_the_hub_is_refused_for_good(string account)
    {
        using var device = await pair.ConnectAsync(account, new Hello(5));
        await using var nats = await pair.ConnectToHubAsync(account);
        await OwnStreamTests.AssertTooLargeAsync(device, account == "small" ? null : await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log_shop%2E1"));
    }

    [Fact]
    public async Task Retained_values_are_replaced_and_cleared_at_a_full_hub()
    {
        using var device = await pair.ConnectAsync("stale", new Hello());
        await using var nats = await pair.ConnectToHubAsync("stale");
        await OwnStreamTests.AssertReplacedWithoutRoomAsync(device, nats);
    }

    [Fact]
    public async Task Sessions_get_new_filters_at_a_full_hub_only_within_a_reserve()
    {
        await using var nats = await pair.ConnectToHubAsync("greedy");
        await OwnStreamTests.AssertGrowthIsBoundAsync(hello => pair.ConnectAsync("greedy", hello), nats, "$MQTT_log_shop%2E1", together: 0);
    }

    [Fact]
    public async Task A_message_that_fits_does_not_overtake_one_that_waits_for_the_hub()
    {
        await using var nats = await pair.ConnectToHubAsync("order");
        await OwnStreamTests.AssertOrderAtFullLogAsync(hello => pair.ConnectAsync("order", hello), nats, "$MQTT_log_shop%2E1");
    }

    /// <summary>The header by which the hub keeps the order does not fit into the large messages. The log has room for small ones only.</summary>
    [Fact]
    public async Task Messages_at_the_size_limit_keep_their_order_at_a_full_hub()
    {
        var (hello, size) = (Hello.Lasting(), MaxPayloadBytes - "NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n".Length);
        using var first = await pair.ConnectAsync("bare", hello);
        await first.SubscribeAsync("t", 1);
        await first.DisconnectAsync();
        using var device = await pair.ConnectAsync("bare", new Hello());
        await device.PublishAsync("t", "0".PadRight(size));
        await using var nats = await pair.ConnectToHubAsync("bare");
        var log = await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log_shop%2E1");
        await OwnStreamTests.LimitAsync(log, log.Info.State.Bytes + 10_000);
        var edge = await pair.Edge.GetAsync();
        var before = await CountRefusedAsync();

        string[] payloads = ["1", "2".PadRight(size), "3", "4".PadRight(size), "5"];
        await device.SendAsync([.. payloads.SelectMany((payload, place) => device.EncodePublish("t", payload, qos: 1, place + 1))]);
        await Eventually.HoldsAsync(async () => await CountRefusedAsync() > before);
        await OwnStreamTests.LimitAsync(log, -1);
        for (var id = 1; id <= payloads.Length; id++)
        {
            Assert.Equal(0, await device.ExpectAckAsync(PubAck, id));
        }

        using var second = await pair.ConnectAsync("bare", hello);
        foreach (var payload in payloads.Prepend("0"))
        {
            Assert.Equal(payload[0], (await second.TakeAsync())[0]);
        }

        Task<double> CountRefusedAsync() => edge.ReadMetricAsync("bayou_gateway_publishes_refused_total");
    }

    [Fact]
    public async Task A_message_whose_headers_the_hub_never_takes_is_refused_and_its_connection_stays()
    {
        using var device = await pair.ConnectAsync("sizes", new Hello(5));
        Assert.Equal(0x83, await device.PublishAsync("reading", "1", properties: [0x09, .. Binary(new byte[60_000])]));
        Assert.Equal(0, await device.PublishAsync("reading", "2"));
    }

    [Fact]
    public async Task A_shared_message_at_the_size_limit_keeps_its_qos_2()
    {
        using var member = await pair.ConnectAsync("shares", Hello.Lasting());
        await member.SubscribeAsync("$share/workers/jobs", 2);
        using var publisher = await pair.ConnectAsync("shares", new Hello());
        await publisher.PublishAsync("jobs", new string('x', MaxPayloadBytes - 64), qos: 2);
        Assert.True(await member.ReceiveAsync() is { Qos: 2, Topic: "jobs", Payload.Length: MaxPayloadBytes - 64 });
    }

    [Fact]
    public async Task Devices_connect_to_a_full_hub_and_their_messages_and_wills_wait_for_room()
    {
        var (hello, payload) = (Hello.Lasting(), new string('x', 90_000));
        using var first = await pair.ConnectAsync("full", hello);
        await first.SubscribeAsync([("command", 1), ("state", 1)]);
        await first.DisconnectAsync();
        using var publisher = await pair.ConnectAsync("full", new Hello());
        await publisher.SubscribeAsync("$MQTT/events/disconnected");
        await publisher.PublishAsync("command", payload);
        await publisher.PublishAsync("command", payload);
        await using var nats = await pair.ConnectToHubAsync("full");
        await OwnStreamTests.FillAsync(nats);
        (await pair.ConnectAsync("full", new Hello { WillTopic = "state", WillQos = 1 })).Dispose();
        await publisher.TakeAsync();
        await publisher.SendAsync([.. publisher.EncodePublish("command", "1" + payload, qos: 1, id: 1), .. publisher.EncodePublish("command", "2", 1, id: 2)]);
        await publisher.PingAsync();

        using var second = await pair.ConnectAsync("full", hello);
        List<string> taken = [];
        while (taken.Count < 5)
        {
            taken.Add((await second.TakeAsync()).TrimEnd('x'));
        }

        Assert.True(taken.Remove("gone"));
        Assert.Equal(["", "", "1", "2"], taken);
        Assert.Equal((0, 0), (await publisher.ExpectAckAsync(PubAck, 1), await publisher.ExpectAckAsync(PubAck, 2)));
    }

    /// <summary>The hub's acks wait behind all these copies, which are five times the leaf's <c>max_pending</c>.</summary>
    [Fact]
    public async Task A_burst_of_copies_from_the_hub_is_stored_whole()
    {
        const int Count = 400;
        using var device = await pair.ConnectAsync("burst", Hello.Lasting());
        await device.SubscribeAsync("update", 1);
        await device.DisconnectAsync();
        await using var nats = await pair.ConnectToHubAsync("burst");
        var (edge, payload) = (await pair.Edge.GetAsync(), new byte[100_000]);
        edge.Freeze();
        try
        {
            for (var i = 0; i < Count; i++)
            {
                await nats.PublishAsync("$MQTT.msgs.update", payload, new NatsHeaders { ["Nmqtt-Pub"] = "1" });
            }

            await nats.PingAsync();
        }
        finally
        {
            edge.Thaw();
        }

        await Eventually.HoldsAsync(async () => (await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log_shop%2E1")).Info.State.Messages == Count);
    }

    [Fact]
    public async Task Many_sessions_that_return_at_once_get_what_waits_for_them()
    {
        var hellos = Enumerable.Range(0, 200).Select(static _ => Hello.Lasting()).ToArray();
        using var publisher = await pair.ConnectAsync("crowd", new Hello());
        await Task.WhenAll(hellos.Select(async hello =>
        {
            using var device = await pair.ConnectAsync("crowd", hello);
            await device.SubscribeAsync("update", 1);
            await device.DisconnectAsync();
        }));
        await publisher.PublishAsync("update", new string('x', 1_000_000));
        await Task.WhenAll(hellos.Select(async hello =>
        {
            using var device = await pair.ConnectAsync("crowd", hello);
            await device.ExpectAsync(0x32);
        }));
    }
}
