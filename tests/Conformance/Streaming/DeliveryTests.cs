using System.Diagnostics;
using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.Conformance.Streaming;

public sealed class DeliveryTests(StreamingServer server) : StreamingTests(server)
{
    [Fact]
    public async Task D6_Messages_of_concurrent_publishers_arrive_in_order_without_a_gap()
    {
        const int Publishers = 4;
        const int Each = 5000;
        const int Burst = 250;
        var channel = NewChannel();
        var reader = await NewClientAsync();
        var subscription = await reader.SubscribeAsync(channel);
        var publishing = Task.WhenAll(Enumerable.Range(0, Publishers).Select(async number =>
        {
            var publisher = await NewClientAsync();
            for (var i = 0; i < Each / Burst; i++)
            {
                Assert.All(await Task.WhenAll(Enumerable.Range(i * Burst, Burst)
                    .Select(place => publisher.TryPublishAsync(channel, Encoding.UTF8.GetBytes($"{number} {place}")))), static ack =>
                        Assert.Equal("", ack.Error));
            }
        }));
        var messages = await subscription.TakeAndAckAsync(Publishers * Each);
        await publishing;
        Assert.Equal(Range(1, Publishers * Each), SequencesOf(messages));
        Assert.All(messages, static message => Assert.False(message.Redelivered));

        // The messages of each publisher are in the order in which it sent them.
        foreach (var publisher in messages.Select(static message => TextOf(message).Split(' ')).GroupBy(static parts => parts[0]))
        {
            Assert.Equal(Enumerable.Range(0, Each).Select(static place => place.ToString()), publisher.Select(static parts => parts[1]));
        }
    }

    /// <summary>Programs that read the bytes themselves rely on it.</summary>
    [Fact]
    [Trait("Features", "O5")]
    public async Task Message_carries_no_field_with_its_default_value()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        Assert.Equal("", (await client.TryPublishAsync(channel, ""u8)).Error);
        var payload = (await (await client.SubscribeAsync(channel)).NextFrameAsync()).Payload;
        var message = MsgProto.Parser.ParseFrom(payload);
        Assert.Equal(new MsgProto { Sequence = 1, Subject = channel, Timestamp = message.Timestamp }.ToByteArray(), payload);
    }

    [Fact]
    public async Task D7_Messages_that_limits_took_are_skipped_silently()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("five.channel");
        await client.PublishAsync(channel, "1");
        var slow = await client.SubscribeAsync(channel, static request => request.MaxInFlight = 1);
        Assert.Equal(1ul, (await slow.NextAsync()).Sequence);
        await client.PublishAsync(channel, 2, 12);
        slow.Ack(1);
        Assert.Equal(8ul, (await slow.NextAsync()).Sequence);
    }

    [Fact]
    public async Task D9_Max_in_flight_is_exact_and_one_ack_frees_one()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        await client.PublishAsync(channel, 1, 10);
        var subscription = await client.SubscribeAsync(channel, static request => request.MaxInFlight = 3);
        Assert.Equal(Range(1, 3), SequencesOf(await subscription.TakeAsync(3)));
        Assert.True(await subscription.IsQuietAsync());
        subscription.Ack(2);
        Assert.Equal(4ul, (await subscription.NextAsync()).Sequence);
        Assert.True(await subscription.IsQuietAsync());
    }

    [Fact]
    public async Task D10_One_in_flight_keeps_the_order_through_redelivery()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        await client.PublishAsync(channel, 1, 2);
        var subscription = await SubscribeAsync(client, channel, maxInFlight: 1);
        var messages = await subscription.TakeAsync(2);
        Assert.Equal([(1ul, false), (1ul, true)], messages.Select(static message => (message.Sequence, message.Redelivered)));
        subscription.Ack(1);
        Assert.Equal(2ul, (await subscription.NextAsync()).Sequence);
    }

    [Fact]
    public Task D11_D12_Redelivery_comes_each_ack_wait_and_counts() => Punctual.WithinAsync(TimeSpan.FromSeconds(0.6), async () =>
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        var subscription = await SubscribeAsync(client, channel, maxInFlight: 10);
        var (watch, lateness) = (Stopwatch.StartNew(), new List<TimeSpan>());
        await client.PublishAsync(channel, "1");
        var first = await subscription.NextAsync();
        Assert.Equal((false, 0u), (first.Redelivered, first.RedeliveryCount));
        for (uint round = 1; round <= 5; round++)
        {
            var again = await subscription.NextAsync();
            Assert.Equal((1ul, true, round, first.Timestamp), (again.Sequence, again.Redelivered, again.RedeliveryCount, again.Timestamp));
            lateness.Add(watch.Elapsed - TimeSpan.FromSeconds(round));
        }

        Assert.InRange(lateness.Min(), TimeSpan.FromSeconds(-0.1), Timeouts.Long);
        return lateness.Max();
    });

    [Fact]
    public async Task D11_Each_message_has_an_ack_wait_of_its_own()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        var subscription = await SubscribeAsync(client, channel, maxInFlight: 10);
        await client.PublishAsync(channel, "1");
        await subscription.NextAsync();
        await Task.Delay(500);
        var watch = Stopwatch.StartNew();
        await client.PublishAsync(channel, "2");
        while (await subscription.NextAsync() is not { Sequence: 2, Redelivered: true })
        {
            // The first one is due half a second earlier, and must not take the second along.
            Assert.InRange(watch.Elapsed, TimeSpan.Zero, Timeouts.Long);
        }

        Assert.InRange(watch.Elapsed, TimeSpan.FromSeconds(0.9), Timeouts.Long);
    }

    [Fact]
    public async Task D13_Late_double_and_unknown_acks_are_harmless()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        await client.PublishAsync(channel, 1, 3);
        var subscription = await client.SubscribeAsync(channel, static request => request.MaxInFlight = 2);
        await subscription.TakeAsync(2);
        subscription.Ack(99);
        subscription.Ack(0);
        subscription.Ack(ulong.MaxValue);
        client.Nats.Publish(subscription.AckInbox, [0xff, 0xff]);
        client.Nats.Publish(subscription.AckInbox, []);
        Assert.True(await subscription.IsQuietAsync());
        subscription.Ack(1);
        subscription.Ack(1);
        Assert.Equal(3ul, (await subscription.NextAsync()).Sequence);
        await client.PublishAsync(channel, "4");
        Assert.True(await subscription.IsQuietAsync());
        subscription.Ack(3);
        Assert.Equal(4ul, (await subscription.NextAsync()).Sequence);
    }

    [Fact]
    public async Task D14_Message_that_limits_took_while_pending_counts_as_acknowledged()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("five.channel");
        await client.PublishAsync(channel, 1, 5);
        var subscription = await SubscribeAsync(client, channel, maxInFlight: 5);
        Assert.Equal(Range(1, 5), SequencesOf(await subscription.TakeAsync(5)));
        await client.PublishAsync(channel, 6, 12);
        Assert.Equal(Range(8, 12), SequencesOf(await subscription.TakeAsync(5)));
    }

    [Fact]
    public async Task D15_Closed_subscription_without_durable_leaves_nothing_behind()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        var first = await SubscribeAsync(client, channel, maxInFlight: 10);
        await client.PublishAsync(channel, 1, 2);
        await first.TakeAsync(2);
        Assert.Equal("", await first.CloseAsync());
        var second = await client.SubscribeAsync(channel, static request => request.StartPosition = StartPosition.NewOnly);
        Assert.Null(await second.NextOrNullAsync(TimeSpan.FromSeconds(1.5)));
        Assert.True(await first.IsQuietAsync());
    }

    [Fact]
    public async Task Two_subscriptions_of_one_client_each_get_everything()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        var first = await client.SubscribeAsync(channel);
        var second = await client.SubscribeAsync(channel);
        await client.PublishAsync(channel, 1, 5);
        Assert.Equal(Range(1, 5), SequencesOf(await first.TakeAsync(5)));
        Assert.Equal(Range(1, 5), SequencesOf(await second.TakeAsync(5)));
    }

    private static Task<StanSubscription> SubscribeAsync(StanClient client, string channel, int maxInFlight) =>
        client.SubscribeAsync(channel, request =>
        {
            request.MaxInFlight = maxInFlight;
            request.AckWaitInSecs = 1;
        });
}
