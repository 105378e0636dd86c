using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>Delayed messages and letters that were sent again are stored where others read, and are not for all of them.</summary>
[Trait("Stage", "extended")]
public sealed class WithheldMessageTests : ChannelTests
{
    [Fact]
    public async Task Last_received_is_the_last_message_that_is_due()
    {
        var client = await DelayAsync();
        await client.PublishAsync("orders/1h", "later still");
        var subscription = await client.SubscribeAsync("orders", static request => request.StartPosition = StartPosition.LastReceived);
        await client.PublishAsync("orders", "next");
        Assert.Equal("now", (await subscription.NextAsync()).Data.ToStringUtf8());
    }

    [Theory, InlineData("all"), InlineData("last")]
    public async Task Consumer_gets_no_message_before_it_is_due(string policy)
    {
        var client = await DelayAsync();
        await client.PublishAsync("orders/1h", "later still");
        await Streams.PutConsumerAsync("orders", $"\"deliver_policy\":\"{policy}\",");
        await client.PublishAsync("orders", "next");
        Assert.Equal("now", (await Streams.PullAsync("orders")).Text);
    }

    /// <summary>A mirror in another domain needs it, to deliver it after a promotion.</summary>
    [Fact]
    public async Task Consumer_of_a_copy_gets_a_delayed_message_and_republishing_does_not()
    {
        await CreateAsync();
        await Server.AdministerAsync("""stream edit orders --set republish={"src":">","dest":"again.>"}""");
        var (republished, copied) = (Nats.Subscribe("again.>"), Nats.Subscribe("unused"));
        await Streams.PutCopierAsync("orders");
        var client = await StanClient.ConnectAsync(Nats, "writer");
        await client.PublishAsync("orders/1h", "later");
        await client.PublishAsync("orders", "now");
        Assert.Equal("now", (await republished.NextAsync()).Text);
        NatsMessage first;
        do
        {
            first = await copied.NextAsync();
        }
        while (first.Payload.Length == 0);

        Assert.Equal("later", first.Text);
    }

    [Theory]
    [InlineData(""" "mirror":{"name":"orders"},"retention":"interest", """)]
    [InlineData(""" "sources":[{"name":"orders"}],"retention":"workqueue", """)]
    [InlineData(""" "sources":[{"name":"orders","subject_transforms":[{"src":">","dest":"copied.>"}]}],"retention":"workqueue", """)]
    public async Task Copy_neither_delivers_nor_keeps_a_delayed_message(string settings)
    {
        await CreateAsync();
        await Streams.PutCopyAsync("COPY", settings);
        await Streams.PutConsumerAsync("COPY");
        await DelayAsync();
        var message = await Streams.PullAsync("COPY");
        Assert.Equal("now", message.Text);
        await Nats.RequestAsync(message.ReplyTo, "+ACK"u8);
        await Streams.ExpectAsync("COPY", "");
    }

    [Fact]
    public async Task Retention_of_acknowledged_messages_keeps_a_delayed_one()
    {
        await CreateAsync();
        await (await StanClient.ConnectAsync(Nats, "writer")).PublishAsync("orders", "first");
        var client = await DelayAsync();
        var subscription = await client.SubscribeAsync(
            "orders", static request => (request.DurableName, request.StartPosition) = ("work", StartPosition.First));
        await subscription.TakeAndAckAsync(2);
        await subscription.CloseAsync();

        await RestartAsync("""bayou { channels { "orders": { retention: acknowledged } } }""");
        await Streams.ExpectAsync("orders", "later now");
    }

    [Theory, InlineData("interest"), InlineData("workqueue")]
    public async Task Letter_that_is_sent_again_reaches_no_subscriber(string retention)
    {
        await Streams.CreateAsync("DEAD");
        await Nats.AskJetStreamAsync("STREAM.CREATE.jobs", $$$"""{"name":"jobs","retention":"{{{retention}}}","metadata":{"bayou.stan":"on"}}""");
        await Streams.PutConsumerAsync("jobs", """ "metadata":{"bayou.dead_letters":"DEAD"}, """);
        var client = await StanClient.ConnectAsync(Nats, "reader");
        var subscription = await client.SubscribeAsync("jobs", static request => request.DurableName = "work");
        await client.PublishAsync("jobs", "fails");
        await subscription.TakeAndAckAsync(1);
        await Nats.RequestAsync((await Streams.PullAsync("jobs")).ReplyTo, "+TERM"u8);
        await Streams.ExpectAsync("jobs", "");

        await Server.AdministerAsync("consumer resend jobs c --all");
        await client.PublishAsync("jobs", "next");
        Assert.Equal("next", (await subscription.TakeAndAckAsync(1))[0].Data.ToStringUtf8());
        if (retention == "workqueue")
        {
            // The subscriber has passed over the job, which leaves it to the next consumer.
            await subscription.CloseAsync();
            await Nats.AskJetStreamAsync("CONSUMER.DELETE.jobs.c");
            await Streams.PutConsumerAsync("jobs");
            await client.PublishAsync("jobs", "last");
        }

        Assert.Equal("fails", (await Streams.PullAsync("jobs")).Text);
    }

    private Task<JsonElement> CreateAsync() =>
        Nats.AskJetStreamAsync("STREAM.CREATE.orders", """{"name":"orders","allow_msg_schedules":true,"metadata":{"bayou.stan":"on"}}""");

    private async Task<StanClient> DelayAsync()
    {
        await CreateAsync();
        var client = await StanClient.ConnectAsync(Nats, "reader");
        await client.PublishAsync("orders/1h", "later");
        await client.PublishAsync("orders", "now");
        return client;
    }
}
