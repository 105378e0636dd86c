using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Streaming;

public class DurableTests(StreamingServer server) : StreamingTests(server)
{
    /// <summary>Ways in which a durable goes offline.</summary>
    public enum Ending
    {
        SubscriptionClose,
        ConnectionClose,
        Crash,
    }

    [Theory]
    [InlineData(Ending.SubscriptionClose)]
    [InlineData(Ending.ConnectionClose)]
    [InlineData(Ending.Crash)]
    [Trait("Features", "D8")]
    public async Task D16_Resumed_durable_gets_its_pending_messages_then_new_ones(Ending ending)
    {
        var nats = await ConnectAsync();
        var client = await StanClient.ConnectAsync(nats);
        var channel = NewChannel();
        await client.PublishAsync(channel, 1, 4);
        var first = await SubscribeAsync(client, channel);
        await first.TakeAsync(4);
        first.Ack(1);
        first.Ack(3);
        await nats.RoundTripAsync();
        client = await EndAsync(client, first, ending);
        await client.PublishAsync(channel, 5, 6);
        var resumed = await (await SubscribeAsync(client, channel)).TakeAsync(4);
        Assert.Equal([2ul, 4ul, 5ul, 6ul], SequencesOf(resumed));
        Assert.Equal([true, true, false, false], resumed.Select(static message => message.Redelivered));
    }

    [Fact]
    public async Task D17_Resume_ignores_the_start_and_takes_inboxes_and_max_in_flight_from_the_new_request()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        await client.PublishAsync(channel, 1, 6);
        var first = await SubscribeAsync(client, channel);
        await first.TakeAsync(6);
        for (ulong i = 1; i <= 3; i++)
        {
            first.Ack(i);
        }

        Assert.Equal("", await first.CloseAsync());
        await client.PublishAsync(channel, 7, 9);
        var second = await SubscribeAsync(client, channel, request =>
        {
            request.MaxInFlight = 1;
            request.StartPosition = StartPosition.First;
        });
        Assert.NotEqual(first.AckInbox, second.AckInbox);
        foreach (var pending in await second.TakeAsync(3))
        {
            second.Ack(pending.Sequence);
        }

        Assert.Equal(7ul, (await second.NextAsync()).Sequence);
        Assert.True(await second.IsQuietAsync());
        Assert.True(await first.IsQuietAsync());
        second.Ack(7);
        Assert.Equal(8ul, (await second.NextAsync()).Sequence);
    }

    [Fact]
    public async Task D17_Resume_takes_the_ack_wait_from_the_new_request()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        var first = await SubscribeAsync(client, channel);
        Assert.Equal("", await first.CloseAsync());
        var second = await SubscribeAsync(client, channel, static request => request.AckWaitInSecs = 1);
        await client.PublishAsync(channel, "1");
        var messages = await second.TakeAsync(2);
        Assert.Equal([false, true], messages.Select(static message => message.Redelivered));
    }

    [Fact]
    [Trait("Features", "O3")]
    public async Task D18_Resume_sends_all_pending_messages_even_beyond_max_in_flight()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        await client.PublishAsync(channel, 1, 5);
        var first = await SubscribeAsync(client, channel, static request => request.MaxInFlight = 3);
        await first.TakeAsync(3);
        Assert.Equal("", await first.CloseAsync());
        var second = await SubscribeAsync(client, channel, static request => request.MaxInFlight = 1);
        var pending = await second.TakeAsync(3);
        Assert.Equal([(1ul, true, 1u), (2ul, true, 1u), (3ul, true, 1u)], pending.Select(static m => (m.Sequence, m.Redelivered, m.RedeliveryCount)));
        Assert.True(await second.IsQuietAsync());
        for (ulong i = 1; i <= 3; i++)
        {
            second.Ack(i);
        }

        var next = await second.NextAsync();
        Assert.Equal((4ul, false), (next.Sequence, next.Redelivered));
        Assert.True(await second.IsQuietAsync());
    }

    [Fact]
    public async Task D19_Durable_of_the_same_name_is_another_one_for_another_client()
    {
        var channel = NewChannel();
        var one = await NewClientAsync();
        var two = await NewClientAsync();
        await one.PublishAsync(channel, 1, 3);
        Assert.Equal(Range(1, 3), SequencesOf(await (await SubscribeAsync(one, channel)).TakeAndAckAsync(3)));
        Assert.Equal(Range(1, 3), SequencesOf(await (await SubscribeAsync(two, channel)).TakeAndAckAsync(3)));
    }

    [Fact]
    public async Task D20_Names_that_only_look_alike_when_joined_are_two_durables()
    {
        var unique = UniqueName.Next("c");
        const string Channel = "k";
        var one = await NewClientAsync(unique);
        var two = await NewClientAsync(unique + "-" + Channel);
        await one.PublishAsync(Channel, "x");
        var first = await one.SubscribeAsync(Channel, static request => request.DurableName = "k-x");
        var second = await two.SubscribeAsync(Channel, static request => request.DurableName = "x");
        Assert.Equal(1ul, (await first.NextAsync()).Sequence);
        Assert.Equal(1ul, (await second.NextAsync()).Sequence);
        Assert.Equal("", await first.UnsubscribeAsync());
        Assert.Equal("", await second.UnsubscribeAsync());
    }

    [Fact]
    public async Task D21_Active_durable_cannot_be_subscribed_twice()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        await SubscribeAsync(client, channel);
        (_, var response) = await client.TrySubscribeAsync(channel, static request => request.DurableName = "d");
        Assert.Equal("stan: duplicate durable registration", response.Error);
    }

    [Fact]
    public async Task D22_Unsubscribed_durable_loses_its_position()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        await client.PublishAsync(channel, 1, 3);
        var first = await SubscribeAsync(client, channel);
        await first.TakeAndAckAsync(3);
        Assert.Equal("", await first.UnsubscribeAsync());
        var again = await (await SubscribeAsync(client, channel)).TakeAsync(3);
        Assert.Equal(Range(1, 3), SequencesOf(again));
        Assert.All(again, static message => Assert.False(message.Redelivered));
    }

    [Fact]
    public async Task D23_Offline_durable_cannot_be_unsubscribed()
    {
        var client = await NewClientAsync();
        var durable = await SubscribeAsync(client, NewChannel());
        Assert.Equal("", await durable.CloseAsync());
        Assert.Equal("stan: invalid subscription", await durable.UnsubscribeAsync());
    }

    private static Task<StanSubscription> SubscribeAsync(StanClient client, string channel, Action<SubscriptionRequest>? change = null) =>
        client.SubscribeAsync(channel, request =>
        {
            request.DurableName = "d";
            change?.Invoke(request);
        });

    private async Task<StanClient> EndAsync(StanClient client, StanSubscription subscription, Ending ending)
    {
        switch (ending)
        {
            case Ending.SubscriptionClose:
                Assert.Equal("", await subscription.CloseAsync());
                return client;
            case Ending.ConnectionClose:
                await client.CloseAsync();
                return await StanClient.ConnectAsync(client.Nats, client.Id);
            default:
                await client.Nats.AbortAsync();
                return await NewClientAsync(client.Id);
        }
    }
}
