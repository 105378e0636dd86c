using Bayou.TestKit;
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

    private static async Task<long> CountAsync(NatsClient nats, string stream) =>
        (await nats.CreateJetStreamContext().GetStreamAsync(stream)).Info.State.Messages;
}
