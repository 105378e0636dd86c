using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>A JetStream consumer on a channel that keeps messages only until they are acknowledged.</summary>
public sealed class GivenUpTests(PolicyServer server)
{
    [Fact]
    public async Task Message_that_reached_its_last_delivery_is_not_acknowledged_by_that()
    {
        var name = UniqueName.Next("job");
        var (channel, stream) = ("work." + name, "work_" + name);
        await using var nats = await NatsConnection.ConnectAsync((await server.GetAsync()).Port);
        await (await StanClient.ConnectAsync(nats)).PublishAsync(channel, 1, 2);
        var (inbox, advisories) = (nats.Subscribe(UniqueName.Inbox()), nats.Subscribe($"$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.{stream}.c"));
        await nats.AskJetStreamAsync($"CONSUMER.CREATE.{stream}.c", $$"""
            {"stream_name":"{{stream}}","config":{"durable_name":"c","deliver_subject":"{{inbox.Subject}}","ack_policy":"explicit","max_deliver":1} }
            """);
        var (first, second) = (await inbox.NextAsync(), await inbox.NextAsync());
        await nats.RequestAsync(first.ReplyTo, "-NAK"u8);
        await advisories.NextAsync();
        await nats.RequestAsync(second.ReplyTo, "+ACK"u8);

        Assert.Null(await inbox.NextOrNullAsync(Timeouts.Silence));
        Assert.Equal(1, (await nats.AskJetStreamAsync("STREAM.INFO." + stream)).GetProperty("state").GetProperty("first_seq").GetInt32());
    }
}
