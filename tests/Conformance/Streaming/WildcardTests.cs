using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>Subscriptions to all channels that match a pattern.</summary>
public sealed class WildcardTests(PolicyServer server) : StreamingTests(server)
{
    private readonly string _prefix = NewChannel("wild");

    private string All => _prefix + ".*";

    /// <summary>With one in flight, a message comes when the one before it was acknowledged: on one inbox, for each channel separately.</summary>
    [Fact]
    public async Task C13_Each_channel_comes_in_its_order_with_its_own_sequences_and_acks()
    {
        var client = await NewClientAsync();
        await client.PublishAsync(Channel("a"), 1, 3);
        await client.PublishAsync(Channel("b"), 1, 2);
        await client.PublishAsync(Channel("c.d"), "x");
        var subscription = await client.SubscribeAsync(All, static request => request.MaxInFlight = 1);
        var messages = await subscription.TakeAndAckAsync(5);
        Assert.Equal(Range(1, 3), SequencesOf(Of(messages, "a")));
        Assert.Equal(Range(1, 2), SequencesOf(Of(messages, "b")));
        Assert.True(await subscription.IsQuietAsync());
        Assert.Equal("", await subscription.UnsubscribeAsync());
        await client.PublishAsync(Channel("a"), "4");
        Assert.True(await subscription.IsQuietAsync());
    }

    [Fact]
    public async Task C13_Channel_that_comes_later_is_there_from_its_first_message_on()
    {
        var client = await NewClientAsync();
        await client.PublishAsync(Channel("old"), 1, 3);
        var subscription = await client.SubscribeAsync(All, static request => request.StartPosition = StartPosition.NewOnly);
        var publisher = await NewClientAsync();
        await publisher.PublishAsync(Channel("new"), 1, 3);
        await publisher.PublishAsync(Channel("old"), "4");
        var messages = await subscription.TakeAndAckAsync(4);
        Assert.Equal(Range(1, 3), SequencesOf(Of(messages, "new")));
        Assert.Equal([4ul], SequencesOf(Of(messages, "old")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task C13_Durable_goes_on_also_with_channels_that_came_while_it_was_away(bool closesSession)
    {
        var client = await NewClientAsync();
        await client.PublishAsync(Channel("a"), "1");
        var first = await SubscribeNewAsync(client);
        await client.PublishAsync(Channel("a"), "2");
        Assert.Equal(2ul, (await first.TakeAndAckAsync(1))[0].Sequence);
        if (closesSession)
        {
            await client.CloseAsync();
        }
        else
        {
            Assert.Equal("", await first.CloseAsync());
        }

        var publisher = await NewClientAsync();
        await publisher.PublishAsync(Channel("a"), "3");
        await publisher.PublishAsync(Channel("b"), 1, 2);
        var again = closesSession ? await StanClient.ConnectAsync(client.Nats, client.Id) : client;
        var second = await SubscribeNewAsync(again);
        var messages = await second.TakeAndAckAsync(3);
        Assert.Equal([3ul], SequencesOf(Of(messages, "a")));
        Assert.Equal(Range(1, 2), SequencesOf(Of(messages, "b")));

        // Unsubscribing deletes the durable. The next subscription asks for new messages only, so it misses the one published in between.
        Assert.Equal("", await second.UnsubscribeAsync());
        await publisher.PublishAsync(Channel("b"), "3");
        var third = await SubscribeNewAsync(again);
        Assert.True(await third.IsQuietAsync());
    }

    [Fact]
    public async Task C13_Members_of_a_queue_group_share_every_channel()
    {
        StanSubscription[] members = [await JoinAsync(await NewClientAsync()), await JoinAsync(await NewClientAsync())];
        var publisher = await NewClientAsync();
        foreach (var channel in (string[])["a", "b"])
        {
            await publisher.PublishAsync(Channel(channel), 1, 4);
        }

        var taken = await Task.WhenAll(members.Select(static member => member.TakeAsync(4)));
        Assert.Equal(8, taken.SelectMany(static messages => messages).DistinctBy(static message => (message.Subject, message.Sequence)).Count());
        foreach (var member in members)
        {
            Assert.True(await member.IsQuietAsync());
        }

        Task<StanSubscription> JoinAsync(StanClient client) =>
            client.SubscribeAsync(All, static request => (request.QGroup, request.MaxInFlight) = ("workers", 2));
    }

    [Fact]
    public async Task C13_Close_of_the_session_ends_it_on_every_channel()
    {
        var client = await NewClientAsync();
        await client.PublishAsync(Channel("a"), "1");
        var subscription = await client.SubscribeAsync(All);
        await subscription.TakeAndAckAsync(1);
        await client.PublishAsync(Channel("b"), "1");
        await subscription.TakeAndAckAsync(1);
        await client.CloseAsync();
        var publisher = await NewClientAsync();
        foreach (var channel in (string[])["a", "b", "c"])
        {
            await publisher.PublishAsync(Channel(channel), "2");
        }

        Assert.True(await subscription.IsQuietAsync());
    }

    [Theory]
    [InlineData("sequence of many channels", "stan: invalid start position", "x.*", StartPosition.SequenceStart)]
    [InlineData("wildcard within a token", "stan: invalid subject", "x.a*", StartPosition.First)]
    [InlineData("something behind the rest", "stan: invalid subject", "x.>.b", StartPosition.First)]
    [InlineData("slash", "stan: invalid subject", "x/y.*", StartPosition.First)]
    public async Task C13_What_cannot_be_meant_is_refused(string what, string error, string pattern, StartPosition start)
    {
        var client = await NewClientAsync();
        (_, var response) = await client.TrySubscribeAsync(pattern, request => request.StartPosition = start);
        Assert.True(response.Error == error, $"{what}: {response.Error}");
    }

    [Fact]
    public async Task C13_Durable_that_is_active_on_one_of_the_channels_keeps_it_from_all()
    {
        var client = await NewClientAsync();
        await client.PublishAsync(Channel("a"), "1");
        await client.PublishAsync(Channel("b"), "1");
        var single = await client.SubscribeAsync(Channel("a"), static request => request.DurableName = "d");
        (var refused, var response) = await client.TrySubscribeAsync(All, static request => request.DurableName = "d");
        Assert.Equal("stan: duplicate durable registration", response.Error);
        Assert.True(await refused.IsQuietAsync());
        Assert.Equal("", await single.CloseAsync());
        await (await client.SubscribeAsync(All, static request => request.DurableName = "d")).TakeAndAckAsync(2);
    }

    [Fact]
    public async Task C13_Active_durable_cannot_be_subscribed_twice_also_before_there_is_a_channel()
    {
        var client = await NewClientAsync();
        var first = await SubscribeNewAsync(client);
        (_, var response) = await client.TrySubscribeAsync(All, static request => request.DurableName = "d");
        Assert.Equal("stan: duplicate durable registration", response.Error);
        await client.PublishAsync(Channel("a"), "1");
        await first.TakeAndAckAsync(1);
    }

    [Fact]
    public async Task C13_Only_its_own_client_ends_it_and_once()
    {
        var client = await NewClientAsync();
        var subscription = await client.SubscribeAsync(All);
        var other = await NewClientAsync();
        Assert.Equal("stan: invalid subscription", await other.EndSubscriptionAsync(other.Subjects.UnsubRequests, All, subscription.AckInbox));
        Assert.Equal("", await subscription.UnsubscribeAsync());
        Assert.Equal("stan: invalid subscription", await subscription.UnsubscribeAsync());
        await client.CloseAsync();
        Assert.Equal("stan: unknown clientID", await subscription.UnsubscribeAsync());
    }

    private string Channel(string name) => $"{_prefix}.{name}";

    private IEnumerable<MsgProto> Of(IEnumerable<MsgProto> messages, string name) => messages.Where(message => message.Subject == Channel(name));

    private Task<StanSubscription> SubscribeNewAsync(StanClient client) =>
        client.SubscribeAsync(All, static request => (request.DurableName, request.StartPosition) = ("d", StartPosition.NewOnly));
}
