using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>A user gets at no stream by naming where the server is to send, or by a pattern of channels.</summary>
public sealed class StreamRightsTests(StreamRightsTests.Server server) : IClassFixture<StreamRightsTests.Server>
{
    [Theory]
    [InlineData("eve", "$JS.API.STREAM.DELETE.ANY", false)]
    [InlineData("ann", "$JS.hub.API.STREAM.DELETE.ANY", false)]
    [InlineData("eve", "other.API.STREAM.DELETE.ANY", false)]
    [InlineData("eve", "captured.inbox", false)]
    [InlineData("ann", "captured.inbox", true)]
    [InlineData("eve", "_INBOX.captured", true)]
    [InlineData("eve", "own.inbox", true)]
    [InlineData("eve", "captured.eve.inbox", true)]
    [InlineData("ann", "$APP.inbox", true)]
    public async Task Inbox_is_refused_if_the_server_would_act_on_what_it_sends_there(string user, string inbox, bool isTaken)
    {
        await using var ann = await ConnectAsync("ann");
        await ann.AskJetStreamAsync("STREAM.CREATE.CAPTURED", """{"name":"CAPTURED","subjects":["captured.>","_INBOX.captured"]}""");
        await AssertInboxAsync(user, inbox, isTaken);
    }

    [Theory]
    [InlineData(4000, true)]
    [InlineData(4001, false)]
    public Task Inbox_must_fit_into_a_line_to_a_NATS_server(int length, bool isTaken) => AssertInboxAsync("ann", "_INBOX.".PadRight(length, 'x'), isTaken);

    [Fact]
    public async Task Wildcard_subscription_gets_only_the_streams_that_are_channels()
    {
        await using var ann = await ConnectAsync("ann");
        await using var eve = await ConnectAsync("eve");
        await FillAsync(ann, "EARLY");
        var client = await StanClient.ConnectAsync(eve);
        var subscription = await client.SubscribeAsync(">");
        await FillAsync(ann, "LATE");
        await ann.AskJetStreamAsync("STREAM.CREATE.shared", """{"name":"shared","subjects":["shared"],"metadata":{"bayou.stan":"on"}}""");
        await ann.RequestAsync("shared", "open"u8);

        Assert.Equal("shared", (await subscription.TakeAndAckAsync(1))[0].Subject);
        Assert.True(await subscription.IsQuietAsync());
        Assert.Equal("", await subscription.UnsubscribeAsync());
    }

    [Theory]
    [InlineData("$JS.API.STREAM.PURGE.{0}")]
    [InlineData("$JS.ACK.{0}.worker.1.1.1.1.0")]
    public async Task Delivery_of_a_consumer_is_neither_a_request_nor_an_ack(string form)
    {
        await using var ann = await ConnectAsync("ann");
        await using var eve = await ConnectAsync("eve");
        var (own, queue) = (UniqueName.Next("OWN"), UniqueName.Next("QUEUE"));
        await FillAsync(ann, own);
        await FillAsync(ann, queue, "workqueue");
        await ann.AskJetStreamAsync(
            $"CONSUMER.CREATE.{queue}.worker", $$$"""{"stream_name":"{{{queue}}}","config":{"durable_name":"worker","ack_policy":"explicit"}}""");
        var jobs = ann.Subscribe(UniqueName.Inbox());
        ann.Publish($"$JS.API.CONSUMER.MSG.NEXT.{queue}.worker", [], jobs.Subject);
        var job = await jobs.NextAsync();

        var target = form.Replace("{0}", queue, StringComparison.Ordinal);
        var deliveries = eve.Subscribe(target);
        await eve.AskJetStreamAsync(
            $"CONSUMER.CREATE.{own}", $$$"""{"stream_name":"{{{own}}}","config":{"deliver_subject":"{{{target}}}","idle_heartbeat":100000000}}""");

        // The message, and then heartbeats for as long as a removal could take.
        for (var i = 0; i < 5; i++)
        {
            await deliveries.NextAsync();
        }

        // Acks are sent on when a client's read ends.
        await ann.RequestAsync(job.ReplyTo, "+WPI"u8);
        Assert.Equal(1, (await ann.AskJetStreamAsync("STREAM.INFO." + queue)).GetProperty("state").GetProperty("messages").GetInt32());
    }

    private static async Task FillAsync(NatsConnection connection, string stream, string retention = "limits")
    {
        await connection.AskJetStreamAsync("STREAM.CREATE." + stream, $$"""{"name":"{{stream}}","retention":"{{retention}}"}""");
        Assert.Contains("\"seq\":1", (await connection.RequestAsync(stream, [])).Text, StringComparison.Ordinal);
    }

    private async Task AssertInboxAsync(string user, string inbox, bool isTaken)
    {
        await using var connection = await ConnectAsync(user);
        var (_, connected) = await StanClient.TryConnectAsync(connection, UniqueName.Next("client"), request => request.HeartbeatInbox = inbox);
        Assert.Equal(isTaken ? "" : "stan: invalid connection request", connected.Error);
        var (_, subscribed) = await (await StanClient.ConnectAsync(connection)).TrySubscribeAsync("empty", request => request.Inbox = inbox);
        Assert.Equal(isTaken ? "" : "stan: invalid subscription request", subscribed.Error);
    }

    private async Task<NatsConnection> ConnectAsync(string user) => await NatsConnection.ConnectAsync((await server.GetAsync()).Port, user: user);

    /// <summary>A server where <c>eve</c> may use NATS Streaming and make consumers, and <c>ann</c> may do everything.</summary>
    public sealed class Server : RunningServer
    {
        protected override string Configuration =>
            """
            jetstream: enabled
            bayou { wildcard_subscriptions: true }
            accounts {
              OTHER { jetstream: enabled, exports: [ { service: "$JS.API.>" } ] }
              SHOP {
                jetstream: enabled
                imports: [ { service: { account: OTHER, subject: "$JS.API.>" }, to: "other.API.>" } ]
                users: [
                  { user: ann, password: ann }
                  { user: eve, password: eve, permissions { publish: [ "_STAN.>", "_INBOX.>", "captured.eve.>", "$JS.API.CONSUMER.CREATE.*" ] } }
                ]
              }
            }
            """;
    }
}
