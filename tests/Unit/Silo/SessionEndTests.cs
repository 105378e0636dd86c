using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Bayou.Hosting;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>When the channels of a session hear of its end.</summary>
public sealed class SessionEndTests : IAsyncLifetime
{
    private readonly EndFilter _ends = new();
    private IHost _application = null!;
    private IServiceProvider _services = null!;

    private IGrainFactory Factory => _services.GetRequiredService<IGrainFactory>();

    private IClientGrain Holder => Factory.GetGrain<IClientGrain>("c");

    /// <summary>The session may next be activated on the older silo, which would drop its leftovers.</summary>
    [Theory]
    [InlineData(4u, true)]
    [InlineData(5u, false)]
    public async Task ChannelsHearBeforeTheEndIsStored_WhileASiloIsOlder(uint level, bool isStillOpen)
    {
        var replicas = _services.GetRequiredService<ReplicaHost>().Services;
        var session = await ConnectAsync("first");
        await Holder.AddChannelAsync(session, new ChannelName("orders"));
        replicas.Level.OnHeartbeat(Assert.Single(replicas.Peers.Current.Silos.Keys), level, required: 1);
        var wasOpen = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var sessions = _services.GetRequiredService<SessionDirectory>();
        _ends.Before = async () => wasOpen.TrySetResult((await sessions.ListAsync()).ContainsKey("c"));

        Assert.True(await Holder.CloseAsync(expected: null));
        Assert.Equal(isStillOpen, await wasOpen.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken));
        Assert.Empty(await sessions.ListAsync());
    }

    /// <summary>A member of the old session would get a part of a queue group's messages.</summary>
    [Fact]
    public async Task WildcardSubscription_JoinsNoChannelThatHasNotHeardOfTheLastEnd()
    {
        var first = await ConnectAsync("first");
        await Holder.AddChannelAsync(first, new ChannelName("orders"));
        Assert.Null((await Factory.GetChannel("orders").SubscribeAsync(Request(first, secret: 3))).Error);
        _ends.Before = static () => throw new InvalidOperationException("Not now.");
        await Holder.CloseAsync(expected: null);
        var second = await ConnectAsync("second");

        await Assert.ThrowsAsync<InvalidOperationException>(() => Holder.SubscribeAsync("*", Request(second, secret: 4)));
        _ends.Before = static () => Task.CompletedTask;
        Assert.Null((await Holder.SubscribeAsync("*", Request(second, secret: 5))).Error);
    }

    /// <summary>Each finds the other still there, and fails after the channel has let it go. New work queues would wait for the durable for ever.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task WildcardDurable_GoesWithTheLastWorker_IfAllFailWhileTheyLeave(bool firstUnsubscribes)
    {
        IClientGrain[] workers = [Holder, Factory.GetGrain<IClientGrain>("d")];
        var subscribed = new List<SubscribeRequest>();
        foreach (var worker in workers)
        {
            var name = worker.GetPrimaryKeyString();
            var request = Request(await ConnectAsync(name, worker), secret: name[0]) with { Client = new ClientId(name) };
            subscribed.Add(request with { QueueGroup = "workers", DurableName = "kept" });
        }

        var replicas = _services.GetRequiredService<ReplicaHost>();
        await replicas.OpenChannelAsync(new ChannelName("orders"), maxChannels: 1);
        await Task.WhenAll(workers.Zip(subscribed, static (worker, request) => worker.SubscribeAsync("*", request)));
        Assert.Single(await replicas.Metadata.ListRowsAsync("wildcard/"));

        _ends.FailsAfterUnsubscribe = true;
        foreach (var (worker, request) in workers.Zip(subscribed))
        {
            var leave = new UnsubscribeRequest { Client = request.Client, Inbox = request.Inbox, Remove = firstUnsubscribes || worker != workers[0] };
            await Assert.ThrowsAsync<InvalidOperationException>(() => worker.UnsubscribeAsync(leave));
        }

        Assert.Empty(await replicas.Metadata.ListRowsAsync("wildcard/"));

        // The server ends both without their clients, who may still ask.
        _ends.FailsAfterUnsubscribe = false;
        var sessions = _services.GetRequiredService<SessionDirectory>();
        await Eventually.HoldsAsync(async () => (await sessions.ListAsync()).Values.All(static session => session.Wildcards.Count == 0));
        Assert.Null(await Holder.UnsubscribeAsync(new UnsubscribeRequest { Client = new ClientId("c"), Inbox = subscribed[0].Inbox, Remove = true }));
    }

    public async ValueTask InitializeAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.AddFeature(new ServerFeature(
            "Ends",
            static (_, _) => { },
            static (_, _) => { },
            AddToSilo: (silo, _, _) => silo.Services.AddSingleton<IOutgoingGrainCallFilter>(services =>
            {
                _services = services;
                return _ends;
            })));
        builder.AddBayou(["-a", "127.0.0.1", "-p", "-1", "-st", "memory"]);
        _application = builder.Build();
        await _application.StartAsync(TestContext.Current.CancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _application.StopAsync(TestContext.Current.CancellationToken);
        _application.Dispose();
    }

    private static SubscribeRequest Request(SessionEpoch session, ulong secret) => new()
    {
        Client = new ClientId("c"),
        Session = session,
        Inbox = $"inbox.{secret}",
        MaxInFlight = 1,
        AckWait = TimeSpan.FromMinutes(1),
        AckSecret = secret,
    };

    private async Task<SessionEpoch> ConnectAsync(string inbox, IClientGrain? client = null) => (await (client ?? Holder).ConnectAsync(
        new ConnectRequest { HeartbeatInbox = inbox, ConnId = ConnId.None, Protocol = 1, PingInterval = 5, PingMaxOut = 3 })).Session;

    private sealed class EndFilter : IOutgoingGrainCallFilter
    {
        /// <summary>Runs before each call that tells a channel of the end of a session.</summary>
        public Func<Task> Before { get; set; } = static () => Task.CompletedTask;

        /// <summary>Whether the answer is lost when a channel has ended a subscription.</summary>
        public bool FailsAfterUnsubscribe { get; set; }

        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            if (context.InterfaceMethod.DeclaringType == typeof(IChannelGrain) && context.MethodName == nameof(IChannelGrain.EndSessionAsync))
            {
                await Before();
            }

            await context.Invoke();
            if (FailsAfterUnsubscribe && context.InterfaceMethod.DeclaringType == typeof(IChannelGrain)
                && context.MethodName == nameof(IChannelGrain.UnsubscribeAsync))
            {
                throw new InvalidOperationException("Lost.");
            }
        }
    }
}
