using System.Diagnostics;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Streaming;

public class QueueTests(StreamingServer server) : StreamingTests(server)
{
    private static readonly TimeSpan AckWait = TimeSpan.FromSeconds(1);

    [Fact]
    public async Task D24_Idle_members_take_turns()
    {
        (var client, var channel) = await StartAsync();
        var one = await JoinAsync(client, channel);
        var two = await JoinAsync(client, channel);
        await client.PublishAsync(channel, 1, 6);
        ulong[][] shares = [SequencesOf(await one.TakeAsync(3)), SequencesOf(await two.TakeAsync(3))];
        Assert.Equal([[1ul, 3ul, 5ul], [2ul, 4ul, 6ul]], shares.OrderBy(static share => share[0]));
    }

    [Fact]
    public async Task D25_Member_with_fewest_pending_is_chosen_and_each_has_its_own_max_in_flight()
    {
        (var client, var channel) = await StartAsync();
        var one = await JoinAsync(client, channel, static request => request.MaxInFlight = 1);
        var two = await JoinAsync(client, channel, static request => request.MaxInFlight = 2);
        await client.PublishAsync(channel, 1, 6);
        ulong[] held = [(await one.NextAsync()).Sequence, .. SequencesOf(await two.TakeAsync(2))];
        Assert.Equal(Range(1, 3), held.Order());
        Assert.True(await one.IsQuietAsync());
        Assert.True(await two.IsQuietAsync());
        one.Ack(held[0]);
        Assert.Equal(4ul, (await one.NextAsync()).Sequence);
        Assert.True(await two.IsQuietAsync());
    }

    /// <summary>The members join one after the other, and the last request has to be answered in time: that needs a machine with little else to do.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Thousand_members_that_join_at_once_all_get_in_and_have_their_turn()
    {
        const int count = 1000;
        (var client, var channel) = await StartAsync();
        var members = await Task.WhenAll(Enumerable.Range(0, count).Select(_ => JoinAsync(client, channel, static request => request.MaxInFlight = 1)));
        await client.PublishAsync(channel, 1, count);
        var messages = await Task.WhenAll(members.Select(static member => member.NextAsync()));
        Assert.Equal(Range(1, count), messages.Select(static message => message.Sequence).Order());
    }

    [Fact]
    public async Task D26_Joining_a_group_ignores_the_start_position()
    {
        (var client, var channel) = await StartAsync();
        await client.PublishAsync(channel, 1, 3);
        var one = await JoinAsync(client, channel);
        await one.TakeAndAckAsync(3);
        var two = await JoinAsync(client, channel);
        Assert.True(await two.IsQuietAsync());
        await client.PublishAsync(channel, 4, 5);
        ulong[] both = [(await one.NextAsync()).Sequence, (await two.NextAsync()).Sequence];
        Assert.Equal([4ul, 5ul], both.Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task D27_Plain_group_is_forgotten_with_its_last_member(bool unsubscribe)
    {
        (var client, var channel) = await StartAsync();
        await client.PublishAsync(channel, 1, 3);
        var only = await JoinAsync(client, channel);
        await only.TakeAndAckAsync(3);
        Assert.Equal("", unsubscribe ? await only.UnsubscribeAsync() : await only.CloseAsync());
        var again = await (await JoinAsync(client, channel)).TakeAsync(3);
        Assert.Equal(Range(1, 3), SequencesOf(again));
        Assert.All(again, static message => Assert.False(message.Redelivered));
    }

    [Fact]
    public async Task D28_Durable_group_is_resumed_by_any_client_pending_messages_first()
    {
        (var one, var channel) = await StartAsync();
        var two = await NewClientAsync();
        await one.PublishAsync(channel, 1, 3);
        var first = await JoinAsync(one, channel, static request => request.DurableName = "d");
        await first.TakeAsync(3);
        first.Ack(2);
        await one.CloseAsync();
        await two.PublishAsync(channel, 4, 5);
        var resumed = await (await JoinAsync(two, channel, static request => request.DurableName = "d")).TakeAsync(4);
        Assert.Equal([1ul, 3ul, 4ul, 5ul], SequencesOf(resumed));
        Assert.Equal([true, true, false, false], resumed.Select(static message => message.Redelivered));
    }

    [Fact]
    public async Task D30_Durable_and_plain_group_of_one_name_are_independent()
    {
        (var client, var channel) = await StartAsync();
        var durable = await JoinAsync(client, channel, static request => request.DurableName = "d");
        var plain = await JoinAsync(client, channel);
        await client.PublishAsync(channel, 1, 4);
        Assert.Equal(Range(1, 4), SequencesOf(await durable.TakeAsync(4)));
        Assert.Equal(Range(1, 4), SequencesOf(await plain.TakeAsync(4)));
    }

    [Fact]
    public async Task D31_Plain_group_named_like_a_durable_one_is_separate()
    {
        (var client, var channel) = await StartAsync();
        var durable = await JoinAsync(client, channel, static request => (request.DurableName, request.QGroup) = ("d", "g"));
        var plain = await JoinAsync(client, channel, static request => request.QGroup = "d:g");
        await client.PublishAsync(channel, 1, 4);
        Assert.Equal(Range(1, 4), SequencesOf(await durable.TakeAsync(4)));
        Assert.Equal(Range(1, 4), SequencesOf(await plain.TakeAsync(4)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Features", "O3")]
    public Task D32_Pending_messages_of_a_member_that_leaves_go_to_the_others_soon_and_beyond_max_in_flight(bool crash) =>
        Punctual.WithinAsync(TimeSpan.FromSeconds(0.5), async () =>
        {
            (var client, var channel) = await StartAsync();
            var leaving = await NewClientAsync();
            var stays = await JoinAsync(client, channel, static request => request.MaxInFlight = 2);
            var leaves = await JoinAsync(leaving, channel, static request => request.MaxInFlight = 2);
            await client.PublishAsync(channel, 1, 4);
            var left = SequencesOf(await leaves.TakeAsync(2));
            await stays.TakeAsync(2);
            var watch = Stopwatch.StartNew();
            if (crash)
            {
                await leaving.CloseAsync();
            }
            else
            {
                Assert.Equal("", await leaves.CloseAsync());
            }

            var taken = await stays.TakeAsync(2);
            watch.Stop();
            Assert.Equal(left, SequencesOf(taken));
            Assert.All(taken, static message => Assert.True(message.Redelivered));
            return watch.Elapsed;
        });

    [Fact]
    public async Task D33_Unsubscribe_of_a_durable_group_deletes_it_only_with_the_last_member()
    {
        (var client, var channel) = await StartAsync();
        await client.PublishAsync(channel, 1, 3);
        var one = await JoinAsync(client, channel, static request => request.DurableName = "d");
        await one.TakeAndAckAsync(3);
        var two = await JoinAsync(client, channel, static request => request.DurableName = "d");
        Assert.Equal("", await one.UnsubscribeAsync());
        await client.PublishAsync(channel, "4");
        var next = await two.NextAsync();
        Assert.Equal(4ul, next.Sequence);
        two.Ack(4);
        Assert.Equal("", await two.UnsubscribeAsync());
        var fresh = await JoinAsync(client, channel, static request => request.DurableName = "d");
        Assert.Equal(Range(1, 4), SequencesOf(await fresh.TakeAsync(4)));
    }

    [Fact]
    public async Task D34_Expired_messages_go_to_some_member_until_they_are_acknowledged()
    {
        (var client, var channel) = await StartAsync();
        var one = await JoinAsync(client, channel, AckWaitOfASecond);
        var two = await JoinAsync(client, channel, AckWaitOfASecond);
        await client.PublishAsync(channel, 1, 4);
        await one.TakeAsync(2);
        await two.TakeAsync(2);
        var again = new List<MsgProto>();
        while (again.Count < 4)
        {
            if (await one.NextOrNullAsync(TimeSpan.FromMilliseconds(20)) is { } first)
            {
                again.Add(first);
            }

            if (await two.NextOrNullAsync(TimeSpan.FromMilliseconds(20)) is { } second)
            {
                again.Add(second);
            }
        }

        Assert.Equal(Range(1, 4), SequencesOf(again).Order());
        Assert.All(again, static message => Assert.Equal((true, 1u), (message.Redelivered, message.RedeliveryCount)));
    }

    [Fact]
    public async Task D34_What_a_crashed_member_did_not_get_reaches_another_one_after_the_ack_wait()
    {
        (var client, var channel) = await StartAsync();
        var crashing = await ConnectAsync();
        await JoinAsync(await StanClient.ConnectAsync(crashing), channel, AckWaitOfASecond);
        var stays = await JoinAsync(client, channel, AckWaitOfASecond);
        await crashing.AbortAsync();
        await client.PublishAsync(channel, 1, 20);
        var seen = new HashSet<ulong>();
        while (seen.Count < 20)
        {
            var message = await stays.NextAsync();
            stays.Ack(message.Sequence);
            Assert.True(seen.Add(message.Sequence), $"{message.Sequence} came twice.");
        }
    }

    [Fact]
    public async Task D35_Ack_of_a_former_owner_counts()
    {
        (var client, var channel) = await StartAsync();
        var former = await JoinAsync(client, channel, AckWaitOfASecond);
        await client.PublishAsync(channel, 1, 3);
        await former.TakeAsync(3);
        var present = await JoinAsync(client, channel, AckWaitOfASecond);
        var moved = await present.NextAsync();
        Assert.True(moved.Redelivered);
        for (ulong i = 1; i <= 3; i++)
        {
            former.Ack(i);
        }

        await client.Nats.RoundTripAsync();
        await DrainAsync(former);
        await DrainAsync(present);
        Assert.Null(await former.NextOrNullAsync(AckWait * 1.5));
        Assert.Null(await present.NextOrNullAsync(TimeSpan.FromMilliseconds(50)));
    }

    [Fact]
    public async Task D37_Position_stands_while_all_members_are_stalled()
    {
        (var client, var channel) = await StartAsync();
        var one = await JoinAsync(client, channel, static request => request.MaxInFlight = 1);
        var two = await JoinAsync(client, channel, static request => request.MaxInFlight = 1);
        await client.PublishAsync(channel, 1, 5);
        var first = await one.NextAsync();
        await two.NextAsync();
        Assert.True(await one.IsQuietAsync());
        Assert.True(await two.IsQuietAsync());
        one.Ack(first.Sequence);
        var next = await one.NextAsync();
        Assert.Equal((3ul, false), (next.Sequence, next.Redelivered));
    }

    private static void AckWaitOfASecond(SubscriptionRequest request) => request.AckWaitInSecs = 1;

    private static Task<StanSubscription> JoinAsync(StanClient client, string channel, Action<SubscriptionRequest>? change = null) =>
        client.SubscribeAsync(channel, request =>
        {
            request.QGroup = "g";
            change?.Invoke(request);
        });

    /// <summary>Takes the messages that are already on their way.</summary>
    private static async Task DrainAsync(StanSubscription subscription)
    {
        while (await subscription.NextOrNullAsync(TimeSpan.FromMilliseconds(200)) is not null)
        {
        }
    }

    private async Task<(StanClient Client, string Channel)> StartAsync() => (await NewClientAsync(), NewChannel());
}
