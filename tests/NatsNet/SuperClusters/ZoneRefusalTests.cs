using Bayou.TestKit;
using Xunit;
using static Bayou.NatsNet.SuperClusters.RegionClient;

namespace Bayou.NatsNet.SuperClusters;

[Trait("Stage", "long")]
public sealed class ZoneRefusalTests
{
    [Fact]
    public async Task A_region_that_has_the_tags_but_lacks_the_zones_is_heard_by_clients_of_another()
    {
        await using var regions = await Regions.StartAsync(Plan("east"), Plan("west", size: 2, jetStream: "unique_tag: 'az:'"));
        await using var east = new RegionClient(regions["east", 0]);

        // Other refusals come until the regions know each other's servers.
        await Eventually.HoldsAsync(async () =>
            (await east.AskAsync("$JS.API.STREAM.CREATE.S", """{"name":"S","num_replicas":2,"placement":{"tags":["in-west"]}}"""))
                .GetProperty("error").GetProperty("description").GetString()!.EndsWith("server tag not unique", StringComparison.Ordinal));
    }
}
