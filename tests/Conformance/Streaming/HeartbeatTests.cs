using System.Diagnostics;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>Heartbeats, on a server that sends one each second, gives half a second to answer, and allows two failures.</summary>
public sealed class HeartbeatTests(ImpatientServer server) : StreamingTests(server)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(150);

    [Fact]
    public Task W21_Heartbeats_are_empty_requests_the_first_after_one_interval() => Punctual.WithinAsync(5 * Tolerance, async () =>
    {
        var nats = await ConnectAsync();
        var heartbeats = nats.Subscribe(UniqueName.Inbox());
        var (watch, lateness) = (Stopwatch.StartNew(), new List<TimeSpan>());
        (_, var response) = await StanClient.TryConnectAsync(nats, UniqueName.Next("client"), request => request.HeartbeatInbox = heartbeats.Subject);
        Assert.Equal("", response.Error);
        for (var i = 1; i <= 3; i++)
        {
            var heartbeat = await heartbeats.NextAsync();
            nats.Publish(heartbeat.ReplyTo, []);
            Assert.Empty(heartbeat.Payload);
            Assert.NotEmpty(heartbeat.ReplyTo);
            lateness.Add(watch.Elapsed - (i * Interval));
        }

        Assert.InRange(lateness.Min(), -Tolerance, Timeouts.Long);
        return lateness.Max();
    });

    [Fact]
    public Task W22_Mute_client_is_evicted_after_three_intervals_and_timeouts() => Punctual.WithinAsync(TimeSpan.FromSeconds(6), async () =>
    {
        var watch = Stopwatch.StartNew();
        var client = await NewClientAsync();
        client.IsMute = true;
        await AwaitEvictionAsync(client);
        Assert.InRange(watch.Elapsed, TimeSpan.FromSeconds(4.5) - Tolerance, Timeouts.Long);
        return watch.Elapsed;
    });

    [Fact]
    public Task W22_Client_without_interest_in_its_inbox_is_evicted_after_three_intervals() => Punctual.WithinAsync(TimeSpan.FromSeconds(4.3), async () =>
    {
        var nats = await ConnectAsync();
        var watch = Stopwatch.StartNew();
        (var client, var response) = await StanClient.TryConnectAsync(
            nats, UniqueName.Next("client"), static request => request.HeartbeatInbox = UniqueName.Inbox());
        Assert.Equal("", response.Error);
        await AwaitEvictionAsync(client);
        Assert.InRange(watch.Elapsed, TimeSpan.FromSeconds(3) - Tolerance, Timeouts.Long);
        return watch.Elapsed;
    });

    [Fact]
    public async Task W22_Client_that_answers_stays()
    {
        var client = await NewClientAsync();
        while (client.Heartbeats.Count < 6)
        {
            await Task.Delay(50);
        }

        await client.PublishAsync(NewChannel(), "still here");
    }

    [Fact]
    public async Task D16_Eviction_keeps_a_durable()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        await client.PublishAsync(channel, 1, 3);
        var durable = await client.SubscribeAsync(channel, static request => request.DurableName = "d");
        await durable.TakeAsync(3);
        durable.Ack(1);
        client.IsMute = true;
        await AwaitEvictionAsync(client);
        var again = await NewClientAsync(client.Id);
        var pending = await (await again.SubscribeAsync(channel, static request => request.DurableName = "d")).TakeAsync(2);
        Assert.Equal([2ul, 3ul], SequencesOf(pending));
        Assert.All(pending, static message => Assert.True(message.Redelivered));
    }

    [Fact]
    public async Task D36_Member_with_failed_heartbeats_gets_nothing()
    {
        var mute = await NewClientAsync();
        var well = await NewClientAsync();
        var channel = NewChannel();
        var first = await mute.SubscribeAsync(channel, static request => request.QGroup = "g");
        var second = await well.SubscribeAsync(channel, static request => request.QGroup = "g");
        mute.IsMute = true;
        var before = mute.Heartbeats.Count;
        while (mute.Heartbeats.Count < before + 2)
        {
            await Task.Delay(20);
        }

        // The second heartbeat comes once the first has failed.
        await well.PublishAsync(channel, 1, 6);
        Assert.Equal(Range(1, 6), SequencesOf(await second.TakeAsync(6)));
        Assert.Null(await first.NextOrNullAsync(TimeSpan.FromMilliseconds(100)));
    }

    [Fact]
    public async Task D21_Replacing_server_lets_a_new_subscription_take_an_active_durable_over()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        var first = await client.SubscribeAsync(channel, static request => request.DurableName = "d");
        await client.PublishAsync(channel, "1");
        Assert.Equal(1ul, (await first.NextAsync()).Sequence);
        var second = await client.SubscribeAsync(channel, static request => request.DurableName = "d");
        var again = await second.NextAsync();
        Assert.Equal((1ul, true), (again.Sequence, again.Redelivered));
        await client.PublishAsync(channel, "2");
        Assert.Equal(2ul, (await second.NextAsync()).Sequence);
        Assert.True(await first.IsQuietAsync());
    }

    /// <summary>Waits until the server refuses a client's publishes. A ping would provoke a heartbeat, so the test publishes.</summary>
    private static async Task AwaitEvictionAsync(StanClient client)
    {
        var watch = Stopwatch.StartNew();
        var channel = NewChannel();
        while ((await client.TryPublishAsync(channel, "x"u8)).Error.Length == 0)
        {
            Assert.True(watch.Elapsed < Timeouts.Long, "The client was never evicted.");
            await Task.Delay(20);
        }
    }
}
