using System.Text.Json.Nodes;
using Bayou.TestKit;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;

namespace Bayou.MqttTests;

/// <summary>A device comes back after a crash of its server, and things change while the log at the hub has not answered for its will.</summary>
[Trait("Stage", "extended")]
public sealed class SlowWillTests(HubWithEdge pair) : IClassFixture<HubWithEdge>
{
    private const string Log = "$MQTT_log_shop%2E1";
    private const string Sessions = "$MQTT_sessions_shop%2E1";
    private const string Id = "plug";

    /// <summary>Clients may not publish to the subjects of a leaf's streams, so the hub of these tests has a mapping that removes this prefix.</summary>
    private const string AsServer = "as-server.";

    private const string Failure = """{"error":{"code":500,"err_code":10077,"description":"broken"}}""";

    private string _subject = "";
    private string _answer = $$"""{"stream":"{{Log}}","seq":1}""";

    [Fact]
    public async Task A_session_does_not_expire_while_its_client_waits_for_connack()
    {
        using var device = await ComeBackAsync("expiring", static _ => Task.Delay(TimeSpan.FromSeconds(1.1)));
        Assert.Equal([1, 0], device.ConnAck[..2]);
    }

    [Fact]
    public async Task A_connect_that_has_waited_does_not_replace_a_later_one()
    {
        using var device = await ComeBackAsync("replaced", streams => WriteSessionAsync(streams, Connected()));
        Assert.Equal(0x89, device.ConnAck[1]);
    }

    [Fact]
    public async Task A_connect_that_is_refused_leaves_no_will()
    {
        using var device = await ComeBackAsync("refused", static streams => streams.DeleteStreamAsync(Log).AsTask());
        Assert.NotEqual(0, device.ConnAck[1]);
        await using var nats = await pair.ConnectToHubAsync("refused");
        await Eventually.HoldsAsync(async () => (await ReadSessionAsync(nats.CreateJetStreamContext()))["will"] is null);
    }

    [Fact]
    public async Task Each_try_of_a_client_renews_its_session()
    {
        var left = TimeProvider.System.GetUtcNow().AddMinutes(-1).ToUnixTimeMilliseconds();
        using var device = await ComeBackAsync(
            "retrying",
            async streams => Assert.NotEqual(left, (long)(await ReadSessionAsync(streams))["left"]!),
            record =>
            {
                (record["server"], record["left"], record["expiry"]) = (null, left, 3600);
                TakeLongAgo(record);
            });
    }

    [Fact]
    public async Task A_log_that_stays_silent_does_not_lock_the_client_out()
    {
        using var device = await ComeBackAsync("silent", meanwhile: null, TakeLongAgo);
        Assert.Equal(0, device.ConnAck[1]);
    }

    [Fact]
    public async Task A_log_that_has_just_failed_refuses_the_client_and_the_will_is_kept()
    {
        _answer = Failure;
        using var device = await ComeBackAsync("failing", static _ => Task.CompletedTask);
        Assert.Equal(0x88, device.ConnAck[1]);
        await using var nats = await pair.ConnectToHubAsync("failing");
        Assert.NotNull((await ReadSessionAsync(nats.CreateJetStreamContext()))["owed_will"]);
    }

    [Fact]
    public async Task A_will_that_is_dropped_is_logged_and_cannot_be_retained_later()
    {
        (_answer, var epoch) = (Failure, 0L);
        using var device = await ComeBackAsync(
            "failed",
            async streams => epoch = (long)(await ReadSessionAsync(streams))["epoch"]!,
            static record =>
            {
                record["will"]!["headers"] = Convert.ToBase64String("NATS/1.0\r\nNmqtt-Pub:1\r\nNmqtt-Retain: 1\r\n\r\n"u8);
                TakeLongAgo(record);
            });
        Assert.Equal(0, device.ConnAck[1]);
        await using var nats = await pair.ConnectToHubAsync("failed");
        var retained = await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_rmsgs_shop%2E1", new StreamInfoRequest { SubjectsFilter = ">" });
        Assert.Contains(retained.Info.State.Subjects!.Keys, subject => subject.EndsWith($"fence.{epoch:x}", StringComparison.Ordinal));
        await (await pair.Edge.GetAsync()).WaitForLogAsync("in account failed is dropped");
    }

    /// <summary>Joining a shared subscription is the last step before CONNACK. It fails here, since the stream only takes the session itself.</summary>
    [Fact]
    public async Task A_connect_that_is_refused_at_its_last_step_leaves_no_will()
    {
        using var device = await ComeBackAsync(
            "unshared",
            async streams => await streams.UpdateStreamAsync((await streams.GetStreamAsync(Sessions)).Info.Config with { Subjects = [_subject] }),
            static record => record["subscriptions"]![0]!["filter"] = "$share/all/command");
        Assert.NotEqual(0, device.ConnAck[1]);
        await using var nats = await pair.ConnectToHubAsync("unshared");
        await Eventually.HoldsAsync(async () => (await ReadSessionAsync(nats.CreateJetStreamContext()))["server"] is null);
        Assert.Null((await ReadSessionAsync(nats.CreateJetStreamContext()))["will"]);
    }

    [Fact]
    public async Task A_server_that_gets_the_session_while_a_connect_waits_for_its_will_is_asked_to_let_go()
    {
        using var first = await pair.ConnectAsync("claimed", new Hello());
        await using var nats = await pair.ConnectToHubAsync("claimed");
        await using var other = PatientNats.Open((await pair.Edge.GetAsync()).Port, "claimed:claimed@");
        await using var alive = await other.Connection.SubscribeCoreAsync<string>("$MQTT.server.other");
        await using var asked = await other.Connection.SubscribeCoreAsync<string>("$MQTT.server.other.release.>");
        await other.PingAsync();
        var streams = nats.CreateJetStreamContext();
        var record = await PrepareAsync(streams);
        (record["server"], record["expiry"]) = (null, uint.MaxValue);
        TakeLongAgo(record);

        // On a slow machine the connect may stop waiting before the session changes, and the test then begins again.
        await Eventually.HoldsAsync(async () =>
        {
            var version = await WriteSessionAsync(streams, record);
            await using var reads = await other.Connection.SubscribeCoreAsync<string>($"$JS.hub.API.DIRECT.GET.{Sessions}");
            await other.PingAsync();
            var connecting = Wire.ConnectAsync(pair.Edge.Port, new Hello { Id = Id, Login = ("claimed", "claimed") });
            await reads.Msgs.ReadAllAsync().Where(read => read.Data!.Contains(OwnStreamTests.SessionSubjectOf(Id), StringComparison.Ordinal))
                .ElementAtAsync(1).AsTask().WaitAsync(Timeouts.Long);
            var ack = await streams.PublishAsync(AsServer + _subject, Connected().ToJsonString(), opts: new() { ExpectedLastSubjectSequence = version });
            using var device = await connecting;
            await device.DisconnectAsync();
            return ack.Error is null;
        });
        await other.PingAsync();
        Assert.True(asked.Msgs.TryRead(out _));
    }

    private static void TakeLongAgo(JsonObject record) => (record["will"]!["is_taken"], record["will"]!["taken_at"], record["will"]!["id"]) = (true, 1, 1);

    private static JsonObject Connected() => new()
    {
        ["client_id"] = Id,
        ["server"] = "other",
        ["expiry"] = 1,
        ["subscriptions"] = new JsonArray(new JsonObject { ["filter"] = "command", ["qos"] = 1 }),
    };

    /// <summary>The log gets <c>no_ack</c>, and the test answers in its place after <paramref name="meanwhile"/>, or never if that is null.</summary>
    private async Task<Wire> ComeBackAsync(string account, Func<INatsJSContext, Task>? meanwhile, Action<JsonObject>? change = null)
    {
        using var first = await pair.ConnectAsync(account, new Hello());
        await using var nats = await pair.ConnectToHubAsync(account);
        var streams = nats.CreateJetStreamContext();
        var log = await streams.GetStreamAsync(Log);
        await log.UpdateAsync(log.Info.Config with { NoAck = true });
        await using var copies = await nats.Connection.SubscribeCoreAsync<string>(log.Info.Config.Subjects!.First());
        var record = await PrepareAsync(streams);
        change?.Invoke(record);
        await WriteSessionAsync(streams, record);

        var hello = Hello.Lasting(5) with { Id = Id, Login = (account, account), WillTopic = "state", WillProperties = [0x18, .. Wire.Four(3600)] };
        var connecting = Wire.ConnectAsync(pair.Edge.Port, hello, code: null);
        var copy = await copies.Msgs.ReadAsync().AsTask().WaitAsync(Timeouts.Long);
        if (meanwhile is not null)
        {
            await meanwhile(streams);
            await nats.PublishAsync(AsServer + copy.ReplyTo, _answer);
        }

        return await connecting;
    }

    /// <summary>Finds the subject of the session, and returns a record with a will.</summary>
    private async Task<JsonObject> PrepareAsync(INatsJSContext streams)
    {
        _subject = (await streams.GetStreamAsync(Sessions)).Info.Config.Subjects!.First()[..^1] + OwnStreamTests.SessionSubjectOf(Id);
        var record = Connected();
        record["will"] = new JsonObject
        {
            ["subject"] = "state",
            ["headers"] = Convert.ToBase64String("NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n"u8),
            ["payload"] = Convert.ToBase64String("gone"u8),
        };
        return record;
    }

    private async Task<ulong> WriteSessionAsync(INatsJSContext streams, JsonObject record)
    {
        var ack = await streams.PublishAsync(AsServer + _subject, record.ToJsonString());
        ack.EnsureSuccess();
        return ack.Seq;
    }

    private async Task<JsonNode> ReadSessionAsync(INatsJSContext streams) =>
        JsonNode.Parse((await (await streams.GetStreamAsync(Sessions)).GetAsync(new() { LastBySubj = _subject })).Message.Data.Span)!;
}
