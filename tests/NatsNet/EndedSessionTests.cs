using Bayou.Client;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using NATS.Client.Core;
using Xunit;

namespace Bayou.NatsNet;

/// <summary>A session can end while one of its requests is on the way, as when its client is started again during a change of leader.</summary>
public sealed class EndedSessionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Subscription_that_reaches_its_channel_after_the_end_of_its_session_leaves_no_member()
    {
        var delay = new SubscribeDelay();
        await using var server = await GrainServer.StartAsync(services => services.AddSingleton<IOutgoingGrainCallFilter>(delay));
        await using var nats = new NatsConnection(server.ClientOptions);
        var options = new ChannelConnectionOptions { ClientId = "c", RequestTimeout = Timeouts.Long };
        var durable = new SubscriptionOptions { DurableName = "bills" };
        await using var ended = await ChannelConnection.OpenAsync(nats, options, Token);

        delay.Meanwhile = () => server.Grains.GetGrain<IClientGrain>("c").CloseAsync(expected: null);
        var refusal = await Record.ExceptionAsync(async () => await ended.SubscribeAsync<string>("orders", durable, cancellationToken: Token));

        await using var next = await ChannelConnection.OpenAsync(nats, options, Token);
        await using var resumed = await next.SubscribeAsync<string>("orders", durable, cancellationToken: Token);
        Assert.NotNull(refusal);
    }

    /// <summary>Sessions vanish without a word to their channels when the cluster's metadata move, and a request may outlast its session.</summary>
    [Theory]
    [InlineData(false, 1, 2, null)]
    [InlineData(false, 2, 2, Refusals.DuplicateDurable)]
    [InlineData(true, 2, 1, Refusals.DuplicateDurable)]
    public async Task Durable_belongs_to_the_later_session(bool replacesDurables, ulong first, ulong second, string? error)
    {
        await using var server = await GrainServer.StartAsync(replacesDurables ? ["--replace_durable"] : []);
        var channel = server.Grains.GetChannel("orders");
        var request = new SubscribeRequest
        {
            Client = new ClientId("c"),
            Session = new SessionEpoch(first),
            DurableName = "bills",
            Inbox = "inbox",
            MaxInFlight = 1,
            AckWait = TimeSpan.FromMinutes(1),
            AckSecret = 3,
        };
        Assert.Null((await channel.SubscribeAsync(request)).Error);
        Assert.Equal(error, (await channel.SubscribeAsync(request with { Session = new SessionEpoch(second), AckSecret = 4 })).Error);
    }

    [Fact]
    public async Task Channel_without_a_majority_holds_up_no_new_session_and_hears_of_the_end_when_it_is_back()
    {
        var outage = new Outage { IsDown = true };
        await using var server = await GrainServer.StartAsync(outage.AddTo);
        var client = server.Grains.GetGrain<IClientGrain>("c");
        await SubscribeAsync(server, "first");

        Assert.Null((await client.ConnectAsync(Hello("second"))).Error);
        Assert.True(await client.CloseAsync(expected: null));

        outage.IsDown = false;
        await outage.Told.Task.WaitAsync(Timeouts.Long, Token);
        var closing = new UnsubscribeRequest { Client = new ClientId("c"), Inbox = "first.down", Remove = false };
        Assert.Equal(Refusals.InvalidSubscription, await server.Grains.GetChannel("down").UnsubscribeAsync(closing));
    }

    /// <summary>A member of the old session would get a part of a queue group's messages, and keep the group from its end.</summary>
    [Fact]
    public async Task Channel_that_is_back_hears_of_the_end_before_the_next_session_subscribes()
    {
        var outage = new Outage { IsDown = true };
        await using var server = await GrainServer.StartAsync(outage.AddTo);
        var client = server.Grains.GetGrain<IClientGrain>("c");
        await SubscribeAsync(server, "first");
        var next = (await client.ConnectAsync(Hello("second"))).Session;

        outage.IsDown = false;
        Assert.True(await client.AddChannelAsync(next, new ChannelName("down")));
        Assert.True(outage.Told.Task.IsCompleted);
    }

    /// <summary>One of its subscriptions is gone. A client that found the session open would wait for those messages for ever.</summary>
    [Fact]
    public async Task Session_that_has_ended_on_some_channels_stays_ended_after_a_restart_and_ends_on_the_others()
    {
        using var directory = new TemporaryDirectory();
        string[] store = ["-st", "file", "-dir", directory.Path];
        await using (var first = await GrainServer.StartAsync(new Outage { IsDown = true }.AddTo, store))
        {
            await SubscribeAsync(first, "first");
            await Record.ExceptionAsync(() => first.Grains.GetGrain<IClientGrain>("c").CloseAsync(expected: null));
        }

        var outage = new Outage();
        await using var server = await GrainServer.StartAsync(outage.AddTo, store);
        await outage.Told.Task.WaitAsync(Timeouts.Long, Token);
        Assert.Null(await server.Grains.GetGrain<IClientGrain>("c").FindAsync());
    }

    private static ConnectRequest Hello(string inbox) =>
        new() { HeartbeatInbox = inbox, ConnId = ConnId.None, Protocol = 1, PingInterval = 5, PingMaxOut = 3 };

    /// <summary>Opens a session that subscribes to two channels, and answers no heartbeats.</summary>
    private static async Task SubscribeAsync(GrainServer server, string inbox)
    {
        var client = server.Grains.GetGrain<IClientGrain>("c");
        var session = (await client.ConnectAsync(Hello(inbox))).Session;
        foreach (var channel in (string[])["up", "down"])
        {
            await client.AddChannelAsync(session, new ChannelName(channel));
            var request = new SubscribeRequest
            {
                Client = new ClientId("c"),
                Session = session,
                Inbox = $"{inbox}.{channel}",
                MaxInFlight = 1,
                AckWait = TimeSpan.FromMinutes(1),
                AckSecret = 3,
            };
            Assert.Null((await server.Grains.GetChannel(channel).SubscribeAsync(request)).Error);
        }
    }

    /// <summary>Fails the ends of sessions on the channel <c>down</c>, as if most of its servers were away.</summary>
    private sealed class Outage : IOutgoingGrainCallFilter
    {
        public bool IsDown { get; set; }

        public TaskCompletionSource Told { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void AddTo(IServiceCollection services) => services.AddSingleton<IOutgoingGrainCallFilter>(this);

        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            var isEnd = context.MethodName == nameof(IChannelGrain.EndSessionAsync) && context.TargetId.Key.ToString() == "down";
            if (isEnd && IsDown)
            {
                throw LeaderMovedException.Absent();
            }

            await context.Invoke();
            if (isEnd)
            {
                Told.TrySetResult();
            }
        }
    }

    private sealed class SubscribeDelay : IOutgoingGrainCallFilter
    {
        /// <summary>Runs once, before the next call that subscribes on a channel.</summary>
        public Func<Task>? Meanwhile { get; set; }

        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            if (context.MethodName == nameof(IChannelGrain.SubscribeAsync) && Meanwhile is { } meanwhile)
            {
                Meanwhile = null;
                await meanwhile();
            }

            await context.Invoke();
        }
    }
}
