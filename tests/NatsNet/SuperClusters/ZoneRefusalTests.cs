using Bayou.TestKit;
using Xunit;
using static Bayou.NatsNet.SuperClusters.RegionClient;

namespace Bayou.NatsNet.SuperClusters;

[Trait("Stage", "long")]
public sealed class ZoneRefusalTests
{
    private const string InWest = """{"name":"S","num_replicas":2,"placement":{"tags":["in-west"]}}""";

    [Fact]
    public async Task A_region_that_has_the_tags_but_lacks_the_zones_refuses_to_create_restore_and_move_a_stream()
    {
        await using var regions = await Regions.StartAsync(Plan("east", size: 2), Plan("west", size: 2, jetStream: "unique_tag: 'az:'"));
        await using var east = new RegionClient(regions["east", 0]);

        List<string> taken = [];
        await AskAsync("CREATE", InWest);
        await AskAsync("RESTORE", $$"""{"config":{{InWest}},"state":{} }""");
        await Eventually.HoldsAsync(() => east.SucceedsAsync("$JS.API.STREAM.CREATE.S", """{"name":"S","num_replicas":2}"""));
        await AskAsync("UPDATE", InWest);
        await AskAsync("UPDATE", """{"name":"S","num_replicas":2,"placement":{"cluster":"west"}}""");

        Assert.Empty(taken);

        // Other refusals come until the regions know each other's servers.
        Task AskAsync(string verb, string body) => taken.Contains(verb) ? Task.CompletedTask : Eventually.HoldsAsync(async () =>
        {
            if ((await east.AskAsync($"$JS.API.STREAM.{verb}.S", body)).TryGetProperty("error", out var error))
            {
                return error.GetProperty("description").GetString()!.EndsWith("server tag not unique", StringComparison.Ordinal);
            }

            taken.Add(verb);
            return true;
        });
    }
}
