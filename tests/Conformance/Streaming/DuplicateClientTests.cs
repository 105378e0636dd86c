using System.Diagnostics;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.Conformance.Streaming;

public sealed class DuplicateClientTests(StreamingServer server) : StreamingTests(server)
{
    [Fact]
    [Trait("Features", "O4")]
    public async Task W23_Second_client_of_an_id_is_refused_while_the_first_lives()
    {
        var first = await NewClientAsync();
        (_, var response) = await StanClient.TryConnectAsync(await ConnectAsync(), first.Id);
        Assert.Equal("stan: clientID already registered", response.Error);
        await first.PublishAsync(NewChannel(), "still here");
        Assert.Single(first.Heartbeats);
        Assert.Empty(first.Heartbeats.First().Payload);
    }

    /// <summary>The client answers heartbeats, so that its session would keep the id.</summary>
    [Fact]
    public async Task Connect_request_whose_reply_inbox_has_no_subscriber_leaves_no_session()
    {
        var nats = await ConnectAsync();
        var heartbeats = nats.Subscribe(UniqueName.Inbox());
        heartbeats.Drain(message => nats.Publish(message.ReplyTo, []));
        var id = UniqueName.Next("client");
        var abandoned = new ConnectRequest { ClientId = id, HeartbeatInbox = heartbeats.Subject, Protocol = 1, ConnId = ByteString.CopyFromUtf8(id) };
        nats.Publish(StanClient.Discover, abandoned.ToByteArray(), UniqueName.Inbox());

        // The server handles the requests of one connection one after the other.
        await ServesAsync(await StanClient.ConnectAsync(nats, id));
    }

    [Fact]
    public Task W24_Client_whose_connection_is_gone_is_replaced_at_once() => Punctual.WithinAsync(TimeSpan.FromSeconds(0.45), async () =>
    {
        var doomed = await ConnectAsync();
        var first = await StanClient.ConnectAsync(doomed);
        var second = await ConnectAsync();
        await doomed.AbortAsync();
        await WaitForNoRespondersAsync(second, first.HeartbeatInbox);
        var watch = Stopwatch.StartNew();
        var successor = await StanClient.ConnectAsync(second, first.Id);
        watch.Stop();
        await ServesAsync(successor);
        return watch.Elapsed;
    });

    [Fact]
    public Task W24_Mute_client_is_replaced_after_half_a_second() => Punctual.WithinAsync(TimeSpan.FromSeconds(1.5), async () =>
    {
        var first = await NewClientAsync();
        first.IsMute = true;
        var channel = NewChannel();
        var subscription = await first.SubscribeAsync(channel);
        var watch = Stopwatch.StartNew();
        var successor = await NewClientAsync(first.Id);
        watch.Stop();
        Assert.InRange(watch.Elapsed, TimeSpan.FromSeconds(0.45), Timeouts.Long);
        Assert.Single(first.Heartbeats);
        await ServesAsync(successor);

        // The subscriptions of the first one have ended with it.
        await successor.PublishAsync(channel, "for nobody");
        Assert.True(await subscription.IsQuietAsync());
        return watch.Elapsed;
    });

    [Fact]
    public async Task W25_Replaced_client_learns_it_from_publish_and_ping()
    {
        var zombie = await NewClientAsync();
        zombie.IsMute = true;
        await NewClientAsync(zombie.Id);
        Assert.Equal("stan: invalid publish request", (await zombie.TryPublishAsync(NewChannel(), "x"u8)).Error);
        Assert.Equal("client has been replaced or is no longer registered", PingResponse.Parser.ParseFrom((await zombie.PingAsync()).Payload).Error);
    }

    [Fact]
    public async Task W26_Close_of_a_replaced_client_leaves_its_successor_alone()
    {
        var zombie = await NewClientAsync();
        zombie.IsMute = true;
        var successor = await NewClientAsync(zombie.Id);
        var channel = NewChannel();
        var subscription = await successor.SubscribeAsync(channel);
        await zombie.RequestCloseAsync();
        await successor.PublishAsync(channel, "alive");
        Assert.Equal("alive", TextOf(await subscription.NextAsync()));
        Assert.Empty((await successor.PingAsync()).Payload);
    }

    /// <summary>Waits until the server has noticed that an inbox has no subscriber any more.</summary>
    private static async Task WaitForNoRespondersAsync(NatsConnection connection, string inbox)
    {
        for (var isGone = false; !isGone;)
        {
            try
            {
                isGone = (await connection.RequestAsync(inbox, [], Timeouts.Silence)).IsNoResponders;
            }
            catch (TimeoutException)
            {
                // The message went to the connection that was cut.
            }
        }
    }

    /// <summary>Checks that the successor has a session of its own: it may publish, subscribe and ping.</summary>
    private static async Task ServesAsync(StanClient successor)
    {
        var channel = NewChannel();
        var subscription = await successor.SubscribeAsync(channel);
        await successor.PublishAsync(channel, "mine");
        Assert.Equal("mine", TextOf(await subscription.NextAsync()));
        Assert.Empty((await successor.PingAsync()).Payload);
    }

    [Fact]
    public async Task D16_Takeover_keeps_durables_and_drops_other_subscriptions()
    {
        var zombie = await NewClientAsync();
        var channel = NewChannel();
        var durable = await zombie.SubscribeAsync(channel, static request => request.DurableName = "d");
        var plain = await zombie.SubscribeAsync(channel);
        await zombie.PublishAsync(channel, 1, 2);
        await durable.TakeAsync(2);
        await plain.TakeAsync(2);
        zombie.IsMute = true;
        var successor = await NewClientAsync(zombie.Id);
        var resumed = await successor.SubscribeAsync(channel, static request => request.DurableName = "d");
        var pending = await resumed.TakeAsync(2);
        Assert.All(pending, static message => Assert.True(message.Redelivered));
        await successor.PublishAsync(channel, "3");
        Assert.Equal(3ul, (await resumed.NextAsync()).Sequence);
        Assert.True(await plain.IsQuietAsync());
        Assert.True(await durable.IsQuietAsync());
    }
}
