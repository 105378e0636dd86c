using Bayou.Client;
using Bayou.TestKit;
using NATS.Client.Core;
using Xunit;

namespace Bayou.NatsNet;

/// <summary>Channels as users of <c>Bayou.Client</c> use them.</summary>
public sealed class ChannelTests(RunningServer server) : IClassFixture<RunningServer>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Durable_goes_on_where_its_client_was()
    {
        const int Count = 1000;
        var channel = UniqueName.Next("orders");
        var options = new ChannelConnectionOptions { ClientId = UniqueName.Next("reader") };
        var durable = new SubscriptionOptions { DurableName = "bills", StartAt = StartPosition.First };
        await using var nats = Connect((await server.GetAsync()).Port);
        await using (var writing = await ChannelConnection.OpenAsync(nats, cancellationToken: Token))
        {
            Assert.False(await writing.ExistsAsync(channel, Token));
            await Task.WhenAll(Enumerable.Range(1, Count).Select(number => writing.PublishAsync(channel, number, cancellationToken: Token)));
            Assert.True(await writing.ExistsAsync(channel, Token));
        }

        for (var first = 1; first <= Count; first += Count / 2)
        {
            await using var reading = await ChannelConnection.OpenAsync(nats, options, Token);
            await using var orders = await reading.SubscribeAsync<int>(channel, durable, cancellationToken: Token);
            var messages = await ReadAsync(orders, Count / 2);
            Assert.Equal(Enumerable.Range(first, Count / 2), messages.Select(static message => message.Data));
            Assert.Equal(messages.Select(static message => (ulong)message.Data), messages.Select(static message => message.Sequence));

            // The first reader had been sent all of them.
            Assert.All(messages, message => Assert.Equal(first > 1, message.RedeliveryCount > 0));
            Assert.InRange(messages[0].Timestamp, DateTimeOffset.UtcNow.AddMinutes(-10), DateTimeOffset.UtcNow.AddMinutes(10));
        }
    }

    [Fact]
    public async Task Durable_that_was_unsubscribed_loses_its_position()
    {
        var channel = UniqueName.Next("orders");
        var durable = new SubscriptionOptions { DurableName = "bills", StartAt = StartPosition.First };
        await using var nats = Connect((await server.GetAsync()).Port);
        await using var channels = await ChannelConnection.OpenAsync(nats, cancellationToken: Token);
        await channels.PublishAsync(channel, "one", cancellationToken: Token);
        for (var time = 0; time < 2; time++)
        {
            await using var orders = await channels.SubscribeAsync<string>(channel, durable, cancellationToken: Token);
            Assert.Equal("one", (await ReadAsync(orders, 1))[0].Data);
            await orders.UnsubscribeAsync(Token);
        }
    }

    [Fact]
    public async Task Members_of_a_queue_group_share_the_messages()
    {
        const int Count = 100;
        var channel = UniqueName.Next("jobs");
        var group = new SubscriptionOptions { QueueGroup = "workers", MaxInFlight = 1 };
        await using var nats = Connect((await server.GetAsync()).Port);
        await using var channels = await ChannelConnection.OpenAsync(nats, cancellationToken: Token);
        await using var first = await channels.SubscribeAsync<int>(channel, group, cancellationToken: Token);
        await using var second = await channels.SubscribeAsync<int>(channel, group, cancellationToken: Token);
        for (var number = 0; number < Count; number++)
        {
            await channels.PublishAsync(channel, number, cancellationToken: Token);
        }

        using var done = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var seen = new List<int>();
        await Task.WhenAll(WorkAsync(first), WorkAsync(second));
        Assert.Equal(Enumerable.Range(0, Count), seen.Order());

        async Task WorkAsync(ChannelSubscription<int> jobs)
        {
            try
            {
                await foreach (var job in jobs.WithCancellation(done.Token))
                {
                    lock (seen)
                    {
                        seen.Add(job.Data);
                        if (seen.Count == Count)
                        {
                            done.Cancel();
                        }
                    }
                }
            }
            catch (OperationCanceledException) when (done.IsCancellationRequested && !Token.IsCancellationRequested)
            {
                // All is done.
            }
        }
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Name_that_is_taken_and_cluster_that_is_not_there_are_said()
    {
        await using var nats = Connect((await server.GetAsync()).Port);
        await using var other = Connect((await server.GetAsync()).Port);
        var options = new ChannelConnectionOptions { ClientId = UniqueName.Next("only"), RequestTimeout = TimeSpan.FromSeconds(2) };
        await using var first = await ChannelConnection.OpenAsync(nats, options, Token);
        var refusal = await Assert.ThrowsAsync<ChannelException>(() => ChannelConnection.OpenAsync(other, options, Token));
        Assert.Equal("stan: clientID already registered", refusal.Message);
        await Assert.ThrowsAsync<TimeoutException>(() => ChannelConnection.OpenAsync(other, options with { ClusterId = "elsewhere" }, Token));
        await Assert.ThrowsAsync<ChannelException>(() => first.PublishAsync("no/channel", "x", cancellationToken: Token));
        await Assert.ThrowsAsync<ArgumentException>(() => first.PublishAsync("no..channel", "x", cancellationToken: Token));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Publishes_and_subscriptions_outlive_a_killed_server()
    {
        using var directory = new TemporaryDirectory();
        await using var killed = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path });
        await using var nats = Connect(killed.Port);
        var patient = new ChannelConnectionOptions { PublishTimeout = 3 * Timeouts.Long, RequestTimeout = Timeouts.Long };
        await using var channels = await ChannelConnection.OpenAsync(nats, patient, Token);
        await using var plain = await channels.SubscribeAsync<string>("orders", cancellationToken: Token);
        await using var durable = await channels.SubscribeAsync<string>("orders", new SubscriptionOptions { DurableName = "bills" }, cancellationToken: Token);
        await channels.PublishAsync("orders", "before", cancellationToken: Token);
        await ReadUntilAsync(plain, "before");
        await ReadUntilAsync(durable, "before");

        await killed.KillAsync();
        var publish = channels.PublishAsync("orders", "meanwhile", cancellationToken: Token);
        await using var again = await killed.StartAgainAsync();
        await publish;
        await channels.PublishAsync("orders", "after", cancellationToken: Token);
        foreach (var subscription in (ChannelSubscription<string>[])[plain, durable])
        {
            await ReadUntilAsync(subscription, "meanwhile");
            await ReadUntilAsync(subscription, "after");
        }
    }

    private static NatsConnection Connect(int port) => new(new NatsOpts
    {
        Url = $"nats://127.0.0.1:{port}",
        ReconnectWaitMin = TimeSpan.FromMilliseconds(100),
        ConnectTimeout = Timeouts.Long,
    });

    /// <summary>Reads and acknowledges all of them.</summary>
    private static async Task<List<ChannelMessage<T>>> ReadAsync<T>(ChannelSubscription<T> subscription, int count)
    {
        var messages = new List<ChannelMessage<T>>();
        await foreach (var message in subscription.WithCancellation(Token))
        {
            messages.Add(message);
            await message.AckAsync(Token);
            if (messages.Count == count)
            {
                break;
            }
        }

        return messages;
    }

    /// <summary>Reads up to a text. An interrupted publish may be stored twice, so other messages may come first.</summary>
    private static async Task ReadUntilAsync(ChannelSubscription<string> subscription, string text)
    {
        while ((await ReadAsync(subscription, 1).WaitAsync(Timeouts.Long, Token))[0].Data != text)
        {
            // That one was seen before.
        }
    }
}
