using Bayou.TestKit;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Client.KeyValueStore;
using Xunit;
using static Bayou.NatsNet.SuperClusters.RegionClient;

namespace Bayou.NatsNet.SuperClusters;

/// <summary>Two regions with one JetStream beside a cluster that has another.</summary>
[Trait("Stage", "long")]
public sealed class OtherDomainTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Publishes_cross_both_ways_and_the_domain_is_reached_once(bool isNatsServer)
    {
        var program = isNatsServer ? Programs.NatsServer : ServerProgram.Path;
        Assert.SkipWhen(program is null, "nats-server is missing.");

        // The JetStream of a nats-server with gateways needs a cluster, and would count the addresses of configured gateways as its voters.
        var plan = Plan("other", size: isNatsServer ? 2 : 1, jetStream: "domain: old") with { Program = program!, Dials = [] };
        plan = isNatsServer ? plan with { Settings = plan.Settings.Replace("streaming { cluster_id: other }", "", StringComparison.Ordinal) } : plan;
        await using var regions = await Regions.StartAsync(Plan("east", jetStream: "domain: shop"), Plan("west", jetStream: "domain: shop"), plan);
        await using RegionClient east = new(regions["east", 0]), west = new(regions["west", 0]), other = new(regions["other", 0]);
        await Eventually.HoldsAsync(() => other.SucceedsAsync("$JS.API.STREAM.CREATE.theirs", """{"name":"theirs","subjects":["theirs.>"]}"""));
        await west.CreateAsync(Stream("ours"));

        await Eventually.HoldsAsync(() => east.SucceedsAsync("theirs.a", "x"));
        await Eventually.HoldsAsync(() => other.SucceedsAsync("ours.a", "x"));
        Assert.Equal((2ul, 2ul), ((await west.PublishAsync("theirs.a")).Seq, (await east.PublishAsync("ours.a")).Seq));
        Assert.Equal(["ours"], await east.Js.ListStreamNamesAsync(cancellationToken: Token).ToListAsync(Token));
        Assert.Equal(["theirs"], await other.Js.ListStreamNamesAsync(cancellationToken: Token).ToListAsync(Token));

        var shop = new NatsJSContext(other.Nats, new NatsJSOpts(other.Nats.Opts, domain: "shop"));
        var consumer = await shop.CreateOrUpdateConsumerAsync("ours", new ConsumerConfig { AckPolicy = ConsumerConfigAckPolicy.Explicit }, Token);
        await foreach (var message in consumer.FetchAsync<string>(new NatsJSFetchOpts { MaxMsgs = 2 }, cancellationToken: Token))
        {
            await message.AckAsync(new AckOpts { DoubleAck = true }, Token);
        }

        await consumer.RefreshAsync(Token);
        Assert.Equal((2ul, 1), (consumer.Info.AckFloor.StreamSeq, (await east.InfoAsync("ours")).State.ConsumerCount));

        var bucket = await new NatsKVContext(east.Js).CreateStoreAsync("prices", Token);
        Assert.True(await other.SucceedsAsync("$JS.shop.API.$KV.prices.tea", "3"));
        Assert.Equal(2ul, await bucket.PutAsync("tea", "4", cancellationToken: Token));
    }
}
