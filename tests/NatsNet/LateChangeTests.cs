using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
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
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        IServiceProvider? services = null;
        builder.AddFeature(new ServerFeature("Grains", static (_, _) => { }, (server, _) => services = server.Services));
        builder.AddBayou("-a", "127.0.0.1", "-p", "-1", "-st", "memory", "-js");
        using var application = builder.Build();
        await application.StartAsync(Token);
        await using var client = new NatsConnection(application.Services.GetRequiredService<BayouServer>().ClientOptions);
        await client.RequestAsync<string, string>("$JS.API.STREAM.CREATE.S", """{"name":"S","subjects":["s"]}""", cancellationToken: Token);
        await client.RequestAsync<string, string>(
            "$JS.API.CONSUMER.CREATE.S.C", """{"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}}""", cancellationToken: Token);
        await client.RequestAsync<string, string>("s", "kept", cancellationToken: Token);
        var grains = services!.GetRequiredService<IGrainFactory>();
        var streams = grains.GetGrain<IStreamsGrain>(0);
        var settings = (await streams.FindAsync("S"))!;
        var stream = grains.GetStream(settings.Channel);
        var consumer = Assert.Single((await stream.InspectConsumersAsync(name: null))!).Settings;
        var subscription = new SubscribeRequest
        {
            Client = new ClientId("late"), Session = new SessionEpoch(1), Inbox = "inbox", MaxInFlight = 1, AckWait = Enough, AckSecret = default,
        };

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
        Assert.Equal(["s"], (await streams.FindAsync("S"))?.Subjects ?? []);
        Assert.Equal("C", Assert.Single((await stream.InspectConsumersAsync(name: null))!).Settings.Name);
        Assert.Equal(1ul, await stream.PurgeAsync(new StreamPurge(), timeLeft: Enough));
        Assert.Equal(StreamOutcome.Done, (await streams.DeleteAsync("S", timeLeft: Enough)).Outcome);
        await application.StopAsync(Token);
    }
}
