using System.Text;
using System.Text.Json.Nodes;
using Bayou.TestKit;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Sessions as a server leaves them that crashes while it publishes their wills.</summary>
[Trait("Stage", "extended")]
public sealed class InterruptedWillTests(InterruptedWillTests.Server server) : IClassFixture<InterruptedWillTests.Server>
{
    private readonly string _name = UniqueName.Next("device");

    [Fact]
    public async Task A_client_that_comes_back_has_its_will_published_and_a_stream_stores_one_of_qos_2_once()
    {
        using var watcher = await WatchAsync();
        await using var nats = await server.ConnectNatsAsync();
        var streams = nats.CreateJetStreamContext();
        await streams.CreateStreamAsync(new StreamConfig(_name, [_name]));
        for (var crashes = 0; crashes < 2; crashes++)
        {
            await LeaveAsync(Will(id: 1, "Nmqtt-Pub:2"));
            using var back = await ConnectAsync(server.Port, new Hello { Id = _name });
            await back.DisconnectAsync();
        }

        await AssertComesAsync(watcher, "gone");
        Assert.Equal(2, (await streams.GetStreamAsync(_name)).Info.State.Messages);
    }

    [Theory, InlineData(2, false, "gone"), InlineData(3, true, "gone"), InlineData(4, false, "online"), InlineData(5, true, "online")]
    public async Task Only_another_value_than_its_own_makes_a_will_outdated(int id, bool isOwed, string value)
    {
        using var watcher = await WatchAsync();
        await watcher.PublishAsync(_name, value, retain: true, qos: 0);
        Assert.Equal(value, await watcher.TakeAsync());
        var will = Will(id, "Nmqtt-Pub:1\r\nNmqtt-Retain: 1");
        will["owed"] = isOwed ? new JsonObject { ["to_log"] = true, ["to_retain"] = true } : null;
        await LeaveAsync(will);

        using var back = await ConnectAsync(server.Port, new Hello { Id = _name });
        await AssertComesAsync(watcher, value == "gone" ? [value] : []);
    }

    [Fact]
    public async Task A_newer_value_behind_a_chain_of_mappings_makes_a_will_outdated()
    {
        using var watcher = await WatchAsync();
        await watcher.PublishAsync($"first/{_name}", "online", retain: true);
        var will = Will(id: 7, "Nmqtt-Pub:1\r\nNmqtt-Retain: 1");
        will["subject"] = $"first.{_name}";
        await LeaveAsync(will);

        using var back = await ConnectAsync(server.Port, new Hello { Id = _name });
        await back.SubscribeAsync($"+/{_name}");
        Assert.Equal("online", await back.TakeAsync());
    }

    [Fact]
    public async Task A_session_that_keeps_passing_its_limit_has_its_will_published()
    {
        using var watcher = await WatchAsync();
        using var publisher = await ConnectAsync(server.Port);
        await LeaveAsync(Will(id: 6, "Nmqtt-Pub:1"));
        var taking = watcher.TakeAsync();
        await Eventually.HoldsAsync(async () => await publisher.PublishAsync($"{_name}/command", "on") == 0 && taking.IsCompleted);
        Assert.Equal("gone", await taking);
    }

    /// <summary>The purge stands for another server that has stored the will, and for the session's expiry before the next sweep.</summary>
    [Fact]
    public async Task A_session_that_vanishes_with_its_will_lets_go_of_its_messages()
    {
        using var publisher = await ConnectAsync(await server.GetPortAsync());
        await LeaveAsync(Will(id: 8, "Nmqtt-Pub:1"), expiry: 15);
        await publisher.PublishAsync($"{_name}/command", "on");
        await publisher.PublishAsync($"{_name}/unwanted", "on");
        await using var nats = await server.ConnectNatsAsync();
        var streams = nats.CreateJetStreamContext();
        await SweptAsync("unwanted");

        // The sweeper's rare recount of all sessions must not notice that one is missing.
        (await streams.PublishAsync("padding", "x")).EnsureSuccess();
        await streams.PurgeStreamAsync("$MQTT_sessions", new() { Filter = OwnStreamTests.SessionSubjectOf(_name) });
        await SweptAsync("command");

        Task SweptAsync(string level) => Eventually.HoldsAsync(async () =>
            (await streams.GetStreamAsync("$MQTT_log", new StreamInfoRequest { SubjectsFilter = ">" })).Info.State.Subjects?.Keys
                .Any(subject => subject.EndsWith($"{_name}.{level}", StringComparison.Ordinal)) != true);
    }

    private JsonObject Will(int id, string headers) => new()
    {
        ["subject"] = _name,
        ["headers"] = Convert.ToBase64String(Encoding.ASCII.GetBytes($"NATS/1.0\r\n{headers}\r\n\r\n")),
        ["payload"] = Convert.ToBase64String("gone"u8),
        ["is_taken"] = true,
        ["taken_at"] = 1,
        ["id"] = id,
    };

    private async Task<Wire> WatchAsync()
    {
        var watcher = await ConnectAsync(await server.GetPortAsync());
        await watcher.SubscribeAsync(_name, 1);
        return watcher;
    }

    private async Task LeaveAsync(JsonObject will, uint expiry = uint.MaxValue)
    {
        await using var nats = await server.ConnectNatsAsync();
        var streams = nats.CreateJetStreamContext();
        var sessions = await streams.GetStreamAsync("$MQTT_sessions");
        await sessions.UpdateAsync(sessions.Info.Config with { Subjects = ["session.*", "padding"] });
        var record = new JsonObject
        {
            ["client_id"] = _name,
            ["expiry"] = expiry,
            ["left"] = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(),
            ["subscriptions"] = new JsonArray(new JsonObject { ["filter"] = $"{_name}/command", ["qos"] = 1 }),
            ["owed_will"] = will,
        };
        (await streams.PublishAsync(OwnStreamTests.SessionSubjectOf(_name), record.ToJsonString())).EnsureSuccess();
    }

    /// <summary>A last message shows that no other has come.</summary>
    private async Task AssertComesAsync(Wire watcher, params string[] payloads)
    {
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(_name, "last");
        foreach (var payload in payloads.Append("last"))
        {
            Assert.Equal(payload, await watcher.TakeAsync());
        }
    }

    public sealed class Server : MqttServer
    {
        public Server()
        {
            MoreMqtt = "max_waiting: 10";
            More = """mappings { "first.*": "second.{{wildcard(1)}}", "second.*": "third.{{wildcard(1)}}" }""";
        }
    }
}
