using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using NATS.Client.Core;
using Xunit;

namespace Bayou.NatsNet;

/// <summary>A grain that gets to a change only after its caller has given up must leave it undone: the client has had an error.</summary>
public sealed class LateChangeTests
{
    private static readonly TimeSpan None = TimeSpan.Zero;
    private static readonly TimeSpan Enough = TimeSpan.FromMinutes(1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Changes_without_time_left_are_not_made()
    {
        await using var server = await GrainServer.StartAsync("-js");
        await using var client = new NatsConnection(server.ClientOptions);
        await client.RequestAsync<string, string>("$JS.API.STREAM.CREATE.S", """{"name":"S","subjects":["s"]}""", cancellationToken: Token);
        await client.RequestAsync<string, string>(
            "$JS.API.CONSUMER.CREATE.S.C", """{"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}}""", cancellationToken: Token);
        await client.RequestAsync<string, string>("s", "kept", cancellationToken: Token);
        var grains = server.Grains;
        var streams = grains.GetGrain<IStreamsGrain>(0);
        var settings = (await streams.FindAsync("S"))!;
        var stream = grains.GetStream(settings.Channel);
        var consumer = Assert.Single((await stream.InspectConsumersAsync(name: null))!).Settings;
        var subscription = RequestOf(new SessionEpoch(1));

        await Assert.ThrowsAsync<TimeoutException>(() => stream.PurgeAsync(new StreamPurge(), timeLeft: None));
        await Assert.ThrowsAsync<TimeoutException>(() => stream.RemoveAsync(1, isErasure: false, None));
        await Assert.ThrowsAsync<TimeoutException>(() => stream.PutConsumerAsync(consumer with { Name = "D" }, ConsumerIntent.Create, timeLeft: None));
        await Assert.ThrowsAsync<TimeoutException>(() => stream.ResetConsumerAsync("C", 0, None));
        await Assert.ThrowsAsync<TimeoutException>(() => stream.UnpinAsync("C", None));
        await Assert.ThrowsAsync<TimeoutException>(() => stream.DeleteConsumerAsync("C", None));
        await Assert.ThrowsAsync<TimeoutException>(() => grains.GetChannel("songs").SubscribeAsync(subscription, None));
        await Assert.ThrowsAsync<TimeoutException>(() => streams.DeleteAsync("S", timeLeft: None));
        Assert.Equal(StreamOutcome.Unavailable, (await streams.UpdateAsync(settings with { Subjects = ["other"] }, timeLeft: None)).Outcome);
        Assert.Equal(StreamOutcome.Unavailable, (await streams.CreateAsync(new StreamSettings { Name = "T", Subjects = ["t"], Replicas = 1 }, None)).Outcome);

        Assert.Null(await streams.FindAsync("T"));
        Assert.Null(await stream.ResetConsumerAsync("C", 0, Enough, group: ulong.MaxValue));
        Assert.Equal(["s"], (await streams.FindAsync("S"))?.Subjects ?? []);
        Assert.Equal("C", Assert.Single((await stream.InspectConsumersAsync(name: null))!).Settings.Name);
        Assert.Equal(1ul, await stream.PurgeAsync(new StreamPurge(), timeLeft: Enough));
        Assert.Equal(StreamOutcome.Done, (await streams.DeleteAsync("S", timeLeft: Enough)).Outcome);
    }

    /// <summary>A server alone has no place for the replica, but says so only if it gets to the change.</summary>
    [Fact]
    public async Task A_move_without_time_left_is_not_begun()
    {
        await using var server = await GrainServer.StartAsync("-js");
        var streams = server.Grains.GetGrain<IStreamsGrain>(0);
        await streams.CreateAsync(new StreamSettings { Name = "S", Subjects = ["s"], Replicas = 1 });
        var name = Assert.Single(await streams.ListServersAsync());

        Assert.Equal(StreamOutcome.NoServers, (await streams.MoveReplicaAsync("S", name, Enough)).Outcome);
        Assert.Equal(StreamOutcome.Unavailable, (await streams.MoveReplicaAsync("S", name, None)).Outcome);
        Assert.Contains("as long as it may", (await streams.CancelMoveAsync("S", None)).Reason, StringComparison.Ordinal);
    }

    /// <summary>The time is over at once, or while the subscription joins its channels: no server joins a hundred in a millisecond.</summary>
    [Fact]
    public async Task A_wildcard_subscription_that_is_late_leaves_nothing()
    {
        await using var server = await GrainServer.StartAsync();
        var client = server.Grains.GetGrain<IClientGrain>("late");
        var hello = new ConnectRequest { HeartbeatInbox = "beats", ConnId = default, Protocol = 0, PingInterval = 0, PingMaxOut = 0 };
        var request = RequestOf((await client.ConnectAsync(hello)).Session);
        var channels = Enumerable.Range(0, 100).Select(number => server.Grains.GetChannel($"songs.{number}")).ToList();
        await Task.WhenAll(channels.Select(channel => channel.SubscribeAsync(request with { Inbox = "first", AckSecret = 1 })));
        Assert.Null((await client.SubscribeAsync("songs.*", request with { Inbox = "in time", AckSecret = 2 }, Enough)).Error);

        var closing = new UnsubscribeRequest { Client = request.Client, Inbox = request.Inbox, Remove = false };
        foreach (var timeLeft in (TimeSpan[])[None, TimeSpan.FromMilliseconds(1)])
        {
            await Assert.ThrowsAsync<TimeoutException>(() => client.SubscribeAsync("songs.*", request, timeLeft));
            Assert.Equal(Refusals.InvalidSubscription, await client.UnsubscribeAsync(closing));
            Assert.Equal(Refusals.InvalidSubscription, await channels[0].UnsubscribeAsync(closing));
        }

        Assert.Null(await client.UnsubscribeAsync(closing with { Inbox = "in time" }));
    }

    private static SubscribeRequest RequestOf(SessionEpoch session) =>
        new() { Client = new ClientId("late"), Session = session, Inbox = "inbox", MaxInFlight = 1, AckWait = Enough, AckSecret = 3 };
}
