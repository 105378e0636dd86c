using System.Collections.Concurrent;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;
using static Bayou.NatsNet.SuperClusters.RegionClient;

namespace Bayou.NatsNet.SuperClusters;

/// <summary>Regions that lose each other, or some of their servers.</summary>
[Trait("Stage", "long")]
public sealed class SplitTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_region_outlives_the_other_and_says_what_is_absent()
    {
        await using var regions = await Regions.StartAsync(Plan("east"), Plan("west"));
        await using RegionClient east = new(regions["east", 0]), system = new(regions["east", 0], "sys");
        await east.CreateAsync(Stream("far", "west") with { AllowDirect = true });
        await east.CreateAsync(new StreamConfig { Name = "copy", Mirror = new StreamSource { Name = "far" } });
        await east.PublishAsync("far.a");
        await east.ReachAsync("copy", 1);
        Assert.Equal(10003, await system.ErrorOfAsync("$JS.API.META.FORGET.west"));

        // A silent region first, whose line is still open.
        regions["west", 0].Freeze();
        var absent = east.ErrorOfAsync("$JS.API.STREAM.INFO.far");
        Assert.Equal("east", await east.CreateAsync(Stream("near")));
        Assert.Equal(10008, await absent);
        await regions["west", 0].KillAsync();
        await regions["east", 0].KillAsync();
        regions["east", 0] = await regions["east", 0].StartAgainAsync();

        await using RegionClient again = new(regions["east", 0]), admin = new(regions["east", 0], "sys");
        foreach (var request in (string[])["far.a", "$JS.API.STREAM.INFO.far", "$JS.API.STREAM.DELETE.far", "$JS.API.CONSUMER.INFO.far.c"])
        {
            Assert.Equal(10008, await again.ErrorOfAsync(request));
        }

        var pull = await again.Nats.RequestAsync<string, string>(
            "$JS.API.CONSUMER.MSG.NEXT.far.c", "1", replyOpts: new() { ThrowIfNoResponders = false }, cancellationToken: Token);
        Assert.Equal((true, "Cluster west Is Out Of Reach"), (pull.HasNoResponders, pull.Headers?.MessageText));
        Assert.Equal(10008, await again.RefusalOfAsync(Stream("far")));
        Assert.Equal(10008, await again.RefusalOfAsync(Stream("new", "west")));
        Assert.Equal(10065, await again.RefusalOfAsync(new StreamConfig("new", ["far.a"])));
        Assert.Equal(10058, await again.RefusalOfAsync(Stream("NEAR")));
        Assert.Equal(10059, await again.ErrorOfAsync("$JS.API.STREAM.INFO.new"));
        var list = await again.AskAsync("$JS.API.STREAM.LIST");
        Assert.Equal((3, 2), (list.GetProperty("total").GetInt32(), list.GetProperty("streams").GetArrayLength()));
        Assert.Equal("far", Assert.Single(list.GetProperty("missing").EnumerateArray()).GetString());
        Assert.Equal("x", (await again.Nats.RequestAsync<string, string>("$JS.API.DIRECT.GET.far.far.a", "", cancellationToken: Token)).Data);
        await again.Js.CreateOrUpdateConsumerAsync("near", new ConsumerConfig("c"), Token);

        Assert.Equal(0, await admin.ErrorOfAsync("$JS.API.META.FORGET.west"));
        Assert.Equal(10059, await again.ErrorOfAsync("$JS.API.STREAM.INFO.far"));

        regions["west", 0] = await regions["west", 0].StartAgainAsync();
        await Eventually.HoldsAsync(async () => await again.ErrorOfAsync("$JS.API.STREAM.INFO.far") == 0);
        await again.PublishAsync("far.b");
        await again.ReachAsync("copy", 2);
    }

    [Fact]
    public async Task Names_that_two_sides_took_are_reported_and_each_publish_is_stored_once()
    {
        await using var regions = await Regions.StartAsync(Plan("east", clusterId: "same"), Plan("west", clusterId: "same"), Plan("north"));
        await regions["north", 0].StopAsync();
        await regions["west", 0].StopAsync();
        await using (var first = new RegionClient(regions["east", 0]))
        {
            await first.CreateAsync(Stream("twin"));
            await first.CreateAsync(new StreamConfig("wide", ["o.*.x"]));
        }

        await regions["east", 0].StopAsync();
        regions["west", 0] = await regions["west", 0].StartAgainAsync();
        await using var west = new RegionClient(regions["west", 0]);
        await west.CreateAsync(Stream("twin"));
        await west.CreateAsync(new StreamConfig("other", ["o.a.*"]));
        await using var advisories = await west.Nats.SubscribeCoreAsync<string>("$JS.EVENT.ADVISORY.STREAM.CONFLICT.twin", cancellationToken: Token);
        await west.Nats.PingAsync(Token);
        regions["east", 0] = await regions["east", 0].StartAgainAsync();
        regions["north", 0] = await regions["north", 0].StartAgainAsync();
        await regions.JoinedAsync();
        Assert.Equal("west", JsonElement.Parse((await advisories.Msgs.ReadAsync(Token)).Data!).GetProperty("cluster").GetString());
        await regions["east", 0].WaitForLogAsync("stream APP/wide in cluster east and stream APP/other in cluster west have subjects in common");

        await using RegionClient east = new(regions["east", 0]), north = new(regions["north", 0]);
        await Eventually.HoldsAsync(async () => await north.Js.ListStreamNamesAsync(cancellationToken: Token).CountAsync(Token) == 3);
        foreach (var (client, stream) in new[] { (east, "wide"), (west, "other"), (north, "wide") })
        {
            await client.PublishAsync("twin.a");
            Assert.Equal(stream, (await client.PublishAsync("o.a.x")).Stream);
            Assert.Equal("other", (await client.PublishAsync("o.a.y")).Stream);
        }

        Assert.Equal((2, 1), ((await east.InfoAsync("twin")).State.Messages, (await west.InfoAsync("twin")).State.Messages));
        Assert.Equal((2, 4), ((await north.InfoAsync("wide")).State.Messages, (await north.InfoAsync("other")).State.Messages));

        await east.Js.DeleteStreamAsync("twin", Token);
        Assert.Equal(2ul, (await east.PublishAsync("twin.a")).Seq);
        Assert.Equal(3ul, (await north.PublishAsync("twin.a")).Seq);

        await using var far = await TestKit.Nats.NatsConnection.ConnectAsync(regions["north", 0].Port);
        var (_, refusal) = await StanClient.TryConnectAsync(far, "far", cluster: "same");
        Assert.Contains("both have the cluster id same", refusal.Error, StringComparison.Ordinal);
        await using var near = await TestKit.Nats.NatsConnection.ConnectAsync(regions["west", 0].Port);
        await (await StanClient.ConnectAsync(near, cluster: "same")).PublishAsync("channel", "one");
        Assert.Equal(10059, await east.ErrorOfAsync("$JS.API.STREAM.INFO.channel"));
    }

    [Fact]
    public async Task A_publisher_without_acks_is_held_back_by_a_far_stream()
    {
        const int Count = 300_000;
        await using var regions = await Regions.StartAsync(Plan("east") with { Settings = Plan("east").Settings + "\nmax_pending: 8MB" }, Plan("west"));
        await using var east = new RegionClient(regions["east", 0]);
        await east.CreateAsync(Stream("far", "west"));
        var payload = new byte[1000];
        for (var i = 0; i < Count; i++)
        {
            await east.Nats.PublishAsync("far.a", payload, cancellationToken: Token);
        }

        Assert.Equal(Count + 1ul, (await east.PublishAsync("far.a")).Seq);
    }

    [Fact]
    public async Task Regions_of_three_servers_lose_nothing_when_a_server_of_the_home_is_killed()
    {
        const int Count = 100;
        await using var regions = await Regions.StartAsync(Plan("east", size: 3), Plan("west", size: 3));
        await using RegionClient one = new(regions["east", 0]), two = new(regions["east", 1]), three = new(regions["east", 2]);
        await Eventually.HoldsAsync(() => one.SucceedsAsync(
            "$JS.API.STREAM.CREATE.far", """{"name":"far","subjects":["far.>"],"num_replicas":3,"placement":{"cluster":"west"}}"""));
        await Eventually.HoldsAsync(() => two.SucceedsAsync("$JS.API.STREAM.CREATE.copy", """{"name":"copy","num_replicas":3,"mirror":{"name":"far"}}"""));
        await Eventually.HoldsAsync(() => three.SucceedsAsync(
            "$JS.API.CONSUMER.CREATE.far.c", """{"stream_name":"far","config":{"durable_name":"c","ack_policy":"explicit","ack_wait":2000000000}}"""));
        var consumer = await three.Js.GetConsumerAsync("far", "c", Token);
        var got = new ConcurrentDictionary<int, bool>();
        using var done = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var consuming = ConsumeAsync();

        foreach (var number in Enumerable.Range(1, Count))
        {
            if (number == Count / 2)
            {
                var leader = (await one.InfoAsync("far")).Cluster!.Leader!;
                await regions["west", leader[^1] - '0'].KillAsync();
            }

            await Eventually.HoldsAsync(() => TryPublishAsync(number % 2 == 0 ? one : two, number));
        }

        await Eventually.HoldsAsync(() => Task.FromResult(got.Count == Count));
        await Eventually.HoldsAsync(async () => (await one.Js.GetConsumerAsync("far", "c", Token)).Info.AckFloor.StreamSeq == Count);
        await done.CancelAsync();
        await consuming;
        Assert.Equal(Count, (await three.InfoAsync("far")).State.Messages);
        await one.ReachAsync("copy", Count);

        async Task ConsumeAsync()
        {
            var options = new NatsJSConsumeOpts { MaxMsgs = 20, Expires = TimeSpan.FromSeconds(2), IdleHeartbeat = TimeSpan.FromSeconds(1) };
            await foreach (var message in consumer.ConsumeAsync<int>(opts: options, cancellationToken: done.Token))
            {
                got[message.Data] = true;
                await message.AckAsync(cancellationToken: Token);
            }
        }

        static async Task<bool> TryPublishAsync(RegionClient client, int number)
        {
            try
            {
                return (await client.Js.PublishAsync("far.a", number, opts: new() { MsgId = $"{number}" }, cancellationToken: Token)).Error is null;
            }
            catch (NatsException)
            {
                return false;
            }
        }
    }
}
