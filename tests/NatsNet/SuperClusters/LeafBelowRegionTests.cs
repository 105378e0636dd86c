using Bayou.TestKit;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;
using static Bayou.NatsNet.SuperClusters.RegionClient;

namespace Bayou.NatsNet.SuperClusters;

[Trait("Stage", "extended")]
public sealed class LeafBelowRegionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_leaf_of_nats_server_drains_and_mirrors_the_streams_of_a_far_region()
    {
        Assert.SkipWhen(Programs.NatsServer is null, "nats-server is missing.");
        var (hub, leafPort) = (Plan("east", jetStream: "domain: hub"), FreePort.Find());
        await using var regions = await Regions.StartAsync(
            hub with { Settings = $"{hub.Settings}\nleafnodes {{ listen: \"127.0.0.1:{leafPort}\" }}" }, Plan("west", jetStream: "domain: hub"));
        await using var west = new RegionClient(regions["west", 0]);
        await west.CreateAsync(Stream("jobs") with { Retention = StreamConfigRetention.Workqueue });
        await west.CreateAsync(Stream("news"));
        await west.PublishAsync("jobs.a");
        await west.PublishAsync("news.a");

        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch
        {
            Directory = directory.Path,
            ConfigurationFile = directory.File("leaf.conf"),
            Program = Programs.NatsServer!,
            IsStreaming = false,
        };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            listen: "127.0.0.1:{{launch.Port}}"
            jetstream { store_dir: "js", domain: shop }
            leafnodes { remotes: [ { url: "nats-leaf://app:app@127.0.0.1:{{leafPort}}" } ] }
            """, Token);
        await using var leaf = await ServerProcess.StartAsync(launch);
        await using var shop = new RegionClient(leaf);
        await Eventually.HoldsAsync(() => shop.SucceedsAsync("$JS.hub.API.STREAM.INFO.jobs", ""));

        var far = new NatsJSContext(shop.Nats, new NatsJSOpts(shop.Nats.Opts, domain: "hub"));
        var worker = await far.CreateOrUpdateConsumerAsync("jobs", new ConsumerConfig("worker"), Token);
        var job = await worker.NextAsync<string>(cancellationToken: Token);
        await job!.AckAsync(new AckOpts { DoubleAck = true }, Token);
        await west.ReachAsync("jobs", 0);

        await shop.CreateAsync(new StreamConfig { Name = "copy", Mirror = new() { Name = "news", External = new() { Api = "$JS.hub.API" } } });
        await shop.ReachAsync("copy", 1);
    }
}
