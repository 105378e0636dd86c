using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>A server that is killed and started again on its data; clients notice only that they reconnect.</summary>
public sealed class RestartTests(RestartTests.Server server) : IClassFixture<RestartTests.Server>
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(5);

    [Fact]
    public async Task D38_Sessions_subscriptions_inboxes_and_pending_messages_survive_without_any_action_of_the_client()
    {
        const string Channel = "survivor";
        await using var nats = await ConnectAsync();
        var client = await StanClient.ConnectAsync(nats);
        var plain = await SubscribeAsync(client, Channel, static _ => { });
        var durable = await SubscribeAsync(client, Channel, static request => request.DurableName = "d");
        var member = await SubscribeAsync(client, Channel, static request => request.QGroup = "g");
        var durableMember = await SubscribeAsync(client, Channel, static request => (request.QGroup, request.DurableName) = ("g", "d"));
        StanSubscription[] all = [plain, durable, member, durableMember];
        await client.PublishAsync(Channel, 1, 3);
        foreach (var subscription in all)
        {
            Assert.Equal(3, (await subscription.TakeAsync(3)).Count);
        }

        await KillAndRestartAsync(nats);
        Assert.Empty((await client.PingAsync()).Payload);
        await client.PublishAsync(Channel, "4");
        foreach (var subscription in all)
        {
            var messages = await subscription.TakeAsync(4);
            Assert.Equal([1ul, 2ul, 3ul, 4ul], messages.Select(static message => message.Sequence).Order());
        }

        foreach (var subscription in all)
        {
            Assert.Equal("", await subscription.UnsubscribeAsync());
        }

        await client.CloseAsync();
    }

    [Fact]
    public async Task D40_Messages_delivered_before_a_kill_come_again_flagged_as_redelivered()
    {
        const string Channel = "flagged";
        await using var nats = await ConnectAsync();
        var client = await StanClient.ConnectAsync(nats);
        var durable = await SubscribeAsync(client, Channel, static request => request.DurableName = "d");
        await client.PublishAsync(Channel, 1, 3);
        await durable.TakeAsync(3);
        await KillAndRestartAsync(nats);
        Assert.All(await durable.TakeAsync(3), static message => Assert.True(message.Redelivered));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task D39_Acks_that_had_time_to_be_stored_survive()
    {
        const string Channel = "acknowledged";
        await using var nats = await ConnectAsync();
        var client = await StanClient.ConnectAsync(nats);
        var durable = await SubscribeAsync(client, Channel, static request => request.DurableName = "d");
        await client.PublishAsync(Channel, 1, 10);
        await durable.TakeAndAckAsync(10);
        await Task.Delay(TimeSpan.FromSeconds(1));
        await KillAndRestartAsync(nats);
        await client.PublishAsync(Channel, "11");
        Assert.Equal(11ul, (await durable.NextAsync()).Sequence);
    }

    [Fact]
    [Trait("Features", "D5")]
    [Trait("Stage", "extended")]
    public async Task Timestamps_and_sequences_go_on_after_a_restart()
    {
        const string Channel = "goes-on";
        await using var nats = await ConnectAsync();
        var client = await StanClient.ConnectAsync(nats);
        await client.PublishAsync(Channel, 1, 5);
        await KillAndRestartAsync(nats);
        await client.PublishAsync(Channel, 6, 10);
        var messages = await (await client.SubscribeAsync(Channel)).TakeAsync(10);
        Assert.Equal(Enumerable.Range(1, 10).Select(static i => (ulong)i), messages.Select(static message => message.Sequence));
        Assert.Equal(messages.Select(static message => message.Timestamp).Order(), messages.Select(static message => message.Timestamp));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task C13_Wildcard_subscriptions_survive_and_take_in_what_comes_after_the_restart()
    {
        await using var nats = await ConnectAsync();
        var client = await StanClient.ConnectAsync(nats);
        var durable = await SubscribeAsync(client, "orders.*", static request => (request.DurableName, request.StartPosition) = ("d", StartPosition.NewOnly));
        var plain = await SubscribeAsync(client, "orders.>", static request => request.StartPosition = StartPosition.NewOnly);
        var idle = await SubscribeAsync(client, "bills.*", static _ => { });
        await client.PublishAsync("orders.old", 1, 2);
        await durable.TakeAndAckAsync(2);
        await plain.TakeAndAckAsync(2);

        await KillAndRestartAsync(nats);
        await client.PublishAsync("orders.old", "3");
        await client.PublishAsync("orders.new", "1");
        foreach (var subscription in (StanSubscription[])[durable, plain])
        {
            await WaitForAsync(subscription, ("orders.old", 3), ("orders.new", 1));
            Assert.Equal("", await subscription.UnsubscribeAsync());
        }

        await client.PublishAsync("bills.first", "1");
        await WaitForAsync(idle, ("bills.first", 1));
        await client.CloseAsync();
    }

    /// <summary>Takes messages until these have come. Acks of the last moment before a kill may be lost, so that others come again.</summary>
    private static async Task WaitForAsync(StanSubscription subscription, params (string Channel, ulong Sequence)[] wanted)
    {
        HashSet<(string, ulong)> missing = [.. wanted];
        while (missing.Count > 0)
        {
            var message = await subscription.NextAsync();
            missing.Remove((message.Subject, message.Sequence));
            subscription.Ack(message);
        }
    }

    /// <summary>The first of three deliveries without an ack is in the log for certain when the third one comes; the next two may be forgotten.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task C17_Deliveries_before_a_kill_count_towards_the_limit()
    {
        await using var nats = await ConnectAsync();
        var client = await StanClient.ConnectAsync(nats);
        var dead = await client.SubscribeAsync("dead");
        var subscription = await client.SubscribeAsync("poison", static request => request.AckWaitInSecs = 2);
        await client.PublishAsync("poison", "bad");
        await subscription.TakeAsync(3);
        await KillAndRestartAsync(nats);
        Assert.StartsWith("poison?sequence=1&deliveries=3&", (await dead.NextAsync()).Reply, StringComparison.Ordinal);

        await client.PublishAsync("poison", "good");
        var again = 0;
        while ((await subscription.NextAsync()).Sequence == 1)
        {
            again++;
        }

        Assert.InRange(again, 0, 2);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task D41_C18_Publish_is_recognised_although_its_message_is_acknowledged_and_gone()
    {
        const string Channel = "once";
        await using (var nats = await ConnectAsync())
        {
            var client = await StanClient.ConnectAsync(nats, Channel);
            var durable = await client.SubscribeAsync(Channel, static request => request.DurableName = "d");
            Assert.Equal("", (await client.TryPublishAsync(Channel, "x"u8, static message => message.Guid = "guid-1")).Error);
            await durable.TakeAndAckAsync(1);
            await StreamingPage.WaitAsync(await server.GetAsync(), $"channelsz?channel={Channel}", static page => page.GetProperty("msgs").GetInt32() == 0);
        }

        await server.KillAndRestartAsync();
        await using var again = await ConnectAsync();
        var successor = await StanClient.ConnectAsync(again, Channel);
        Assert.Equal("", (await successor.TryPublishAsync(Channel, "x"u8, static message => message.Guid = "guid-1")).Error);
        await successor.PublishAsync(Channel, "y");
        var back = await successor.SubscribeAsync(Channel, static request => request.DurableName = "d");
        var message = await back.NextAsync();
        Assert.Equal((2ul, "y"), (message.Sequence, message.Data.ToStringUtf8()));
    }

    /// <summary>No client can have got a message that is not due when the server is back, so it is no redelivery.</summary>
    [Fact]
    [Trait("Stage", "extended")]
    public async Task C16_Message_that_was_not_due_comes_as_new()
    {
        const string Channel = "late";
        await using (var nats = await ConnectAsync())
        {
            var client = await StanClient.ConnectAsync(nats, Channel);
            await client.SubscribeAsync(Channel, static request => request.DurableName = "d");
            await client.PublishAsync(Channel, 1, 3);
        }

        await server.KillAndRestartAsync();
        await using var again = await ConnectAsync();
        var successor = await StanClient.ConnectAsync(again, Channel);
        var back = await successor.SubscribeAsync(Channel, static request => request.DurableName = "d");
        var begun = DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch;
        foreach (var message in await back.TakeAsync(3))
        {
            var due = TimeSpan.FromTicks(message.Timestamp / 100) + Delay;
            Assert.True(DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch >= due);
            Assert.False(message.Redelivered && begun < due, $"Message {message.Sequence} is flagged.");
        }
    }

    private static Task<StanSubscription> SubscribeAsync(StanClient client, string channel, Action<SubscriptionRequest> change) =>
        client.SubscribeAsync(channel, request =>
        {
            request.AckWaitInSecs = 2;
            change(request);
        });

    private async Task<NatsConnection> ConnectAsync() => await NatsConnection.ConnectAsync((await server.GetAsync()).Port, reconnects: true);

    private async Task KillAndRestartAsync(NatsConnection nats)
    {
        var back = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        nats.Reconnected += () => back.TrySetResult();
        await server.KillAndRestartAsync();
        await back.Task.WaitAsync(Timeouts.Long);
    }

    /// <summary>One server for all of these tests, one after the other: each has channels of its own.</summary>
    public sealed class Server : RunningServer
    {
        protected override string Configuration =>
            """
            bayou {
              wildcard_subscriptions: true
              channels {
                "poison": { max_deliveries: 3, dead_letters: "dead" }
                "once": { deduplication_window: "10m", retention: acknowledged }
                "late": { delivery_delay: "5s" }
              }
            }
            """;
    }
}
