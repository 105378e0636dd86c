using System.Diagnostics;
using Bayou.TestKit;
using NATS.Client.JetStream;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

public sealed class LargeSessionTests
{
    /// <summary>The option of a subscription that wants no retained messages. Its place among these would be a further change of the session.</summary>
    private const int NoRetained = 0x20;

    [Fact]
    public async Task A_session_with_thousands_of_filters_is_written_in_small_parts_and_survives_a_kill()
    {
        await using var server = new MqttServer();
        var hello = Hello.Lasting(5) with { Id = "home" };
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        foreach (var filters in Enumerable.Range(0, 3000).Select(static number => ($"entity/{number}", 1 | NoRetained)).Chunk(500))
        {
            await first.SubscribeAsync(filters);
        }

        await first.SubscribeAsync("added", 1);
        await first.SubscribeAsync("entity/1", 2);
        await first.UnsubscribeAsync("entity/2");
        await first.UnsubscribeAsync("entity/3");
        await first.SubscribeAsync("entity/3", 1);
        await using (var before = await server.ConnectNatsAsync())
        {
            var stream = await OpenSessionsAsync(before);
            var record = await stream.GetAsync(new() { LastBySubj = "session.*" });
            Assert.InRange(record.Message.Data.Length, 1, 1000);
        }

        await server.KillAndRestartAsync();

        using var publisher = await ConnectAsync(server.Port);
        foreach (var topic in (string[])["entity/0", "entity/2", "entity/3", "entity/2999", "added", "entity/1"])
        {
            await publisher.PublishAsync(topic, topic, qos: 2);
        }

        // The sweeper ends the lost connection, and then removes the lists.
        await using var nats = await server.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () => (await OpenSessionsAsync(nats)).Info.State.Messages == 2);
        using var second = await ConnectAsync(server.Port, hello);
        foreach (var (topic, qos) in (ValueTuple<string, int>[])[("entity/0", 1), ("entity/3", 1), ("entity/2999", 1), ("added", 1), ("entity/1", 2)])
        {
            var message = await second.ReceiveAsync();
            Assert.Equal((topic, qos), (message.Payload, message.Qos));
        }
    }

    /// <summary>Memory stands for work here, since it does not depend on the machine. The cheapest of some rounds is one without a sweep.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task A_subscribe_costs_the_same_among_many_filters_while_messages_arrive()
    {
        const string Allocated = "dotnet_gc_heap_total_allocated";
        await using var server = new MqttServer();
        using var client = await ConnectAsync(await server.GetPortAsync(), Hello.Lasting(5));
        using var publisher = await ConnectAsync(server.Port);
        var count = 0;
        var (few, many) = (await MeasureAsync(1500), await MeasureAsync(20_000));
        Assert.True(many < 1.5 * few, $"{many} bytes among many filters, and {few} among few");

        async Task<double> MeasureAsync(int filterCount)
        {
            while (count < filterCount)
            {
                await client.SubscribeAsync([.. Enumerable.Range(0, 500).Select(_ => ($"entity/{count++}", 1 | NoRetained))]);
            }

            var least = double.MaxValue;
            for (var round = 0; round < 10; round++)
            {
                var before = await server.ReadMetricAsync(Allocated);
                for (var number = 0; number < 20; number++)
                {
                    await publisher.SendAsync(publisher.EncodePublish("entity/0", "", qos: 1, id: 1));
                    await client.SendAsync(Packet(0x82, [.. Two(1), 0, .. Text($"entity/{count++}"), 1]));
                    await publisher.ExpectAckAsync(PubAck, 1);

                    // Each save lists the open deliveries, so later rounds would cost more without the ack.
                    var (first, body) = new[] { await client.ReadAsync(), await client.ReadAsync() }.Single(static packet => packet?.First != 0x90)!.Value;
                    await client.AckAsync(PubAck, client.Decode(first, body).Id);
                }

                least = Math.Min(least, await server.ReadMetricAsync(Allocated) - before);
            }

            return least;
        }
    }

    /// <inheritdoc cref="A_subscribe_costs_the_same_among_many_filters_while_messages_arrive"/>
    [Fact, Trait("Stage", "extended")]
    public async Task A_subscribe_costs_the_same_among_many_shared_filters()
    {
        const string Allocated = "dotnet_gc_heap_total_allocated";
        await using var server = new MqttServer();
        using var client = await ConnectAsync(await server.GetPortAsync(), Hello.Lasting(5));
        var count = 0;
        var (few, many) = (await MeasureAsync(1500), await MeasureAsync(6000));
        Assert.True(many < 1.5 * few, $"{many} bytes among many filters, and {few} among few");

        async Task<double> MeasureAsync(int filterCount)
        {
            while (count < filterCount)
            {
                await client.SubscribeAsync([.. Enumerable.Range(0, 500).Select(_ => ($"$share/g/{count++}", 1))]);
            }

            var least = double.MaxValue;
            for (var round = 0; round < 20; round++)
            {
                var before = await server.ReadMetricAsync(Allocated);
                for (var number = 0; number < 10; number++)
                {
                    await client.SubscribeAsync($"$share/g/{count++}", 1);
                }

                least = Math.Min(least, await server.ReadMetricAsync(Allocated) - before);
            }

            return least;
        }
    }

    /// <summary>MQTT.js sends one such packet when it has connected again.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task All_filters_of_a_session_fit_into_one_packet()
    {
        await using var server = new MqttServer();
        var filters = Enumerable.Range(0, 10_000).Select(static number => $"homeassistant/sensor/living-room-{number}/temperature/state").ToList();
        using var client = await ConnectAsync(await server.GetPortAsync());
        Assert.All(await client.SubscribeAsync([.. filters.Select(static filter => (filter, 1))]), static granted => Assert.Equal(1, granted));
        await client.SendAsync(Packet(0xA2, [.. Two(1), .. filters.Skip(1).SelectMany(Text)]));
        await client.ExpectAsync(0xB0);

        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync(filters[1], "ended");
        await publisher.PublishAsync(filters[0], "kept");
        Assert.Equal("kept", await client.TakeAsync());
    }

    /// <summary>The time of a processor stands for work here, since other programs change it little. A round in which code is compiled may take more.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task The_work_until_the_first_message_grows_no_faster_than_the_filters_of_a_packet()
    {
        await using var server = new MqttServer { MoreMqtt = "max_subscriptions: 64000" };
        using var publisher = await ConnectAsync(await server.GetPortAsync());
        await publisher.PublishAsync("other", "retained", retain: true);
        using var process = Process.GetProcessById((await server.GetAsync()).ProcessId);
        await MeasureAsync(4000);
        var (few, many) = (await MeasureAsync(8000), double.MaxValue);
        for (var round = 0; round < 3 && many > 24 * few; round++)
        {
            many = await MeasureAsync(64_000);
        }

        Assert.True(many <= 24 * few, $"{many} s for eight times as many filters as took {few} s");

        async Task<double> MeasureAsync(int count)
        {
            var (name, before) = (UniqueName.Inbox(), process.TotalProcessorTime);
            using var client = await ConnectAsync(server.Port);
            await client.SubscribeAsync([.. Enumerable.Range(0, count).Select(number => ($"{name}/{number}", 0))]);
            await publisher.PublishAsync($"{name}/0", "new");
            Assert.Equal("new", await client.TakeAsync());
            return (process.TotalProcessorTime - before).TotalSeconds;
        }
    }

    [Fact]
    public async Task A_pattern_that_two_filters_have_stays_until_both_have_ended()
    {
        await using var server = new MqttServer();
        using var client = await ConnectAsync(await server.GetPortAsync());
        await client.SubscribeAsync([("a", 1), ("a/#", 1)]);
        using var publisher = await ConnectAsync(server.Port);
        await publisher.PublishAsync("a", "both");
        Assert.Equal("both", await client.TakeAsync());
        await client.UnsubscribeAsync("a/#");
        await publisher.PublishAsync("a/b", "none");
        await publisher.PublishAsync("a", "one");
        Assert.Equal("one", await client.TakeAsync());
    }

    private static async Task<INatsJSStream> OpenSessionsAsync(NatsClient nats) => await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_sessions");
}
