using System.Diagnostics;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream.Models;
using Xunit;
using static Bayou.NatsNet.SuperClusters.RegionClient;

namespace Bayou.NatsNet.SuperClusters;

/// <summary>Regions that reach each other while something is wrong in one of them.</summary>
[Trait("Stage", "extended")]
public sealed class TroubledRegionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_ack_goes_to_the_stream_that_delivered_and_never_to_its_namesake()
    {
        await using var regions = await Regions.StartAsync(Plan("east"), Plan("west"));
        await regions["west", 0].StopAsync();
        await FillAsync("east");
        await regions["east", 0].StopAsync();
        regions["west", 0] = await regions["west", 0].StartAgainAsync();
        await FillAsync("west");
        regions["east", 0] = await regions["east", 0].StartAgainAsync();
        await regions.JoinedAsync();
        await regions["west", 0].WaitForLogAsync("both have a stream APP/twin");

        await using RegionClient east = new(regions["east", 0]), west = new(regions["west", 0]);
        await using var work = await east.Nats.SubscribeCoreAsync<string>("work", cancellationToken: Token);
        var acks = new Dictionary<string, string>();
        while (acks.Count < 4)
        {
            var message = await work.Msgs.ReadAsync(Token);
            acks[message.Data!] = message.ReplyTo!;
        }

        await AckAsync(east, "west-1");
        await west.ReachAsync("twin", 1);
        Assert.Equal(2, (await east.InfoAsync("twin")).State.Messages);

        await west.Js.DeleteStreamAsync("twin", Token);
        await Assert.ThrowsAsync<NatsNoRespondersException>(() => AckAsync(west, "west-2"));
        await Assert.ThrowsAsync<NatsNoRespondersException>(() => AckAsync(east, "west-2"));
        await AckAsync(west, "east-1");
        await east.ReachAsync("twin", 1);
        Assert.Equal(2ul, (await east.InfoAsync("twin")).State.FirstSeq);

        async Task AckAsync(RegionClient client, string message) =>
            await client.Nats.RequestAsync<string, string>(acks[message], "+ACK", cancellationToken: Token);

        async Task FillAsync(string region)
        {
            await using var client = new RegionClient(regions[region, 0]);
            await client.CreateAsync(Stream("twin") with { Retention = StreamConfigRetention.Workqueue });
            await client.Js.CreateOrUpdateConsumerAsync("twin", new ConsumerConfig("c") { DeliverSubject = "work" }, Token);
            await client.PublishAsync("twin.a", $"{region}-1");
            await client.PublishAsync("twin.a", $"{region}-2");
        }
    }

    [Fact]
    public async Task A_region_that_cannot_store_lists_reaches_far_streams()
    {
        await using var regions = await Regions.StartAsync(Plan("east", size: 3), Plan("west"));
        await regions["east", 2].KillAsync();
        await using RegionClient east = new(regions["east", 0]), west = new(regions["west", 0]);
        await Eventually.HoldsAsync(() => east.SucceedsAsync("$JS.API.STREAM.NAMES", ""));

        // The west may have been connected to the killed server. Each change waits up to 3.5 seconds for the east, and a client's library only 5.
        await east.BeKnownToAsync(west);
        await Eventually.HoldsAsync(async () => await west.ErrorOfAsync("$JS.API.STREAM.CREATE.far", """{"name":"far","subjects":["far.>"]}""") == 0);

        await Eventually.HoldsAsync(() => east.SucceedsAsync("$JS.API.STREAM.INFO.far", ""));
        await regions["east", 0].WaitForLogAsync("The list of the streams of cluster west cannot be stored");
        Assert.Equal(1, (await east.AskAsync("far.a", "x")).GetProperty("seq").GetInt32());
        Assert.Equal(0, await west.ErrorOfAsync("$JS.API.STREAM.DELETE.far"));
        await Eventually.HoldsAsync(async () => (await east.AskAsync("$JS.API.STREAM.NAMES")) is var names
            && !names.TryGetProperty("error", out _) && names.GetProperty("total").GetInt32() == 0);
    }

    [Fact]
    public async Task A_stream_without_a_majority_does_not_keep_the_line_from_others()
    {
        await using var regions = await Regions.StartAsync(Plan("east"), Plan("west", size: 2));
        await using RegionClient east = new(regions["east", 0]), west = new(regions["west", 0]);
        await Eventually.HoldsAsync(() => west.SucceedsAsync("$JS.API.STREAM.CREATE.far", """{"name":"far","num_replicas":2}"""));
        await using var end = await west.Nats.SubscribeCoreAsync<string>("end", cancellationToken: Token);
        await regions["west", 1].KillAsync();
        await Eventually.HoldsAsync(async () =>
        {
            await east.Nats.PublishAsync("end", "early", cancellationToken: Token);
            return end.Msgs.TryRead(out _);
        });

        var (payload, begun) = (new byte[100_000], Stopwatch.GetTimestamp());
        for (var i = 0; i < 300; i++)
        {
            await east.Nats.PublishAsync("far", payload, cancellationToken: Token);
        }

        await east.Nats.PublishAsync("end", "late", cancellationToken: Token);
        await end.Msgs.ReadAllAsync(Token).FirstAsync(static message => message.Data == "late", Token);
        Assert.InRange(Stopwatch.GetElapsedTime(begun).TotalSeconds, 0, 7);
    }
}
