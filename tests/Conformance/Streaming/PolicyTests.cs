using System.Diagnostics;
using System.Text.Json;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>Settings that NATS Streaming does not have.</summary>
public sealed class PolicyTests(PolicyServer server) : StreamingTests(server)
{
    [Fact]
    public async Task Redelivery_waits_are_kept_one_after_the_other()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("patient.x");
        var subscription = await client.SubscribeAsync(channel, static request => request.AckWaitInSecs = 1);
        var watch = Stopwatch.StartNew();
        await client.PublishAsync(channel, "slow");
        await subscription.NextAsync();
        foreach (var milliseconds in (int[])[1500, 4500])
        {
            Assert.True((await subscription.NextAsync()).Redelivered);
            Assert.True(watch.ElapsedMilliseconds >= milliseconds, $"It came after {watch.Elapsed} already.");
        }
    }

    /// <summary>Waits of sixty days, which are longer than a timer can be.</summary>
    [Fact]
    public async Task Wait_of_months_ends_no_delivery()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("forever.x");
        var subscription = await client.SubscribeAsync(channel);
        await client.PublishAsync(channel, 1, 3);
        Assert.Equal(Range(1, 3), SequencesOf(await subscription.TakeAsync(3)));
        await client.RequestCloseAsync();
        Assert.DoesNotContain("Delivery to subscription", (await server.GetAsync()).Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Queue_group_gets_one_message_of_each_key_at_a_time()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("keyed.x");
        var first = await client.SubscribeAsync(channel, InGroup);
        foreach (var key in "aabab")
        {
            await client.PublishAsync(channel, $$"""{"id":"{{key}}"}""");
        }

        Assert.Equal([1UL, 3], SequencesOf(await first.TakeAsync(2)));
        first.Ack(3);
        Assert.Equal((5UL, false), await first.NextAsync() is var held ? (held.Sequence, held.Redelivered) : default);
        first.Ack(5);

        var second = await (await NewClientAsync()).SubscribeAsync(channel, InGroup);
        Assert.Equal("", await first.CloseAsync());
        Assert.Equal([1UL, 2, 4], SequencesOf(await second.TakeAndAckAsync(3)));
    }

    [Fact]
    public async Task Consumer_is_ordered_by_policy_and_a_wrong_key_is_refused()
    {
        var (nats, stream) = (await ConnectAsync(), NewChannel("S"));
        await nats.AskJetStreamAsync($"STREAM.CREATE.{stream}", $$"""{"name":"{{stream}}"}""");
        var info = await CreateAsync("{}");
        Assert.Equal(0, info.GetProperty("order").GetProperty("num_held").GetInt32());
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => CreateAsync("""{"bayou.dead_letters":"NOWHERE"}"""));
        Assert.Contains("which does not exist", refusal.Message, StringComparison.Ordinal);

        Task<JsonElement> CreateAsync(string metadata) => nats.AskJetStreamAsync(
            $"CONSUMER.CREATE.{stream}.by_policy",
            $$"""{"stream_name":"{{stream}}","config":{"durable_name":"by_policy","ack_policy":"explicit","metadata":{{metadata}} } }""");
    }

    [Fact]
    public async Task Single_active_member_gets_everything_and_the_next_one_begins_with_what_it_left()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("single.x");
        var first = await client.SubscribeAsync(channel, InGroup);
        var second = await (await NewClientAsync()).SubscribeAsync(channel, InGroup);
        await client.PublishAsync(channel, 1, 10);
        Assert.Equal(Range(1, 10), SequencesOf(await first.TakeAsync(10)));
        Assert.True(await second.IsQuietAsync());

        for (ulong sequence = 1; sequence <= 7; sequence++)
        {
            first.Ack(sequence);
        }

        Assert.Equal("", await first.CloseAsync());
        await client.PublishAsync(channel, "11");
        var rest = await second.TakeAsync(4);
        Assert.Equal(Range(8, 11), SequencesOf(rest));
        Assert.Equal([true, true, true, false], rest.Select(static message => message.Redelivered));
    }

    [Fact]
    public async Task C17_Message_that_is_not_acknowledged_after_so_many_deliveries_is_copied_to_the_dead_letter_channel()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("twice.x");
        var dead = await client.SubscribeAsync("dead", static request => request.StartPosition = StartPosition.NewOnly);
        var subscription = await client.SubscribeAsync(channel, static request => (request.AckWaitInSecs, request.DurableName) = (1, "d"));
        await client.PublishAsync(channel, "bad");
        Assert.Equal([false, true], (await subscription.TakeAsync(2)).Select(static message => message.Redelivered));

        var copy = await dead.NextAsync();
        Assert.Equal(("bad", "dead", $"{channel}?sequence=1&deliveries=2&client={client.Id}&durable=d"), (TextOf(copy), copy.Subject, copy.Reply));
        await client.PublishAsync(channel, "good");
        Assert.Equal("good", TextOf(await subscription.NextAsync()));
    }

    [Fact]
    public async Task C17_Without_a_dead_letter_channel_the_subscription_goes_past_the_message()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("single_try.x");
        var subscription = await client.SubscribeAsync(channel, static request => (request.AckWaitInSecs, request.MaxInFlight) = (1, 1));
        await client.PublishAsync(channel, 1, 3);
        var messages = await subscription.TakeAsync(3);
        Assert.Equal(Range(1, 3), SequencesOf(messages));
        Assert.DoesNotContain(messages, static message => message.Redelivered);
        await (await server.GetAsync()).WaitForLogAsync($"Message 1 of channel {channel} was given up for subscription client={client.Id} after 1 deliveries");
    }

    [Fact]
    public async Task Client_that_comes_back_under_its_id_replaces_the_one_that_still_answers()
    {
        var first = await NewClientAsync();
        var second = await NewClientAsync(first.Id);
        Assert.Empty(first.Heartbeats);
        Assert.Equal("stan: invalid publish request", (await first.TryPublishAsync(NewChannel(), "x"u8)).Error);
        await second.PublishAsync(NewChannel(), "x");
    }

    [Fact]
    public async Task Connect_request_with_a_dead_heartbeat_inbox_does_not_replace_the_registered_client()
    {
        var client = await NewClientAsync();
        (_, var late) = await StanClient.TryConnectAsync(await ConnectAsync(), client.Id, static request => request.HeartbeatInbox += ".gone");
        Assert.Equal("stan: clientID already registered", late.Error);
        await client.PublishAsync(NewChannel(), "x");
    }

    private static void InGroup(SubscriptionRequest request) => request.QGroup = "workers";
}
