using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ClusterTests.Topology;

/// <summary>Clusters whose servers have different limits.</summary>
public sealed class UnequalServerTests
{
    [Fact]
    public async Task Server_that_is_too_small_for_a_stream_has_it_made_and_enlarged_on_the_others()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, static node => node with
        {
            Folder = node.Name,
            HasNatsFile = true,
            MoreJetStream = $"max_file_store: {(node.Name == "a" ? 1_000_000 : 10_000_000)}",
        });
        await using var connection = await ServerCluster.ConnectAsync(cluster["a"]);

        using var created = await StreamApi.AskAsync(connection, "STREAM.CREATE.S", new { name = "S", num_replicas = 2, max_bytes = 2_000_000 });
        var placed = created.RootElement.GetProperty("cluster");
        Assert.DoesNotContain(
            "a", placed.GetProperty("replicas").EnumerateArray().Select(static peer => peer.GetProperty("name").GetString())
                .Append(placed.GetProperty("leader").GetString()));
        using var updated = await StreamApi.AskAsync(connection, "STREAM.UPDATE.S", new { name = "S", num_replicas = 2, max_bytes = 3_000_000 });

        await AssertRefusedAsync("UPDATE", "S", replicas: 2, bytes: 20_000_000);
        await AssertRefusedAsync("CREATE", "HUGE", replicas: 1, bytes: 20_000_000);
        await AssertRefusedAsync("CREATE", "EVERYWHERE", replicas: 3, bytes: 2_000_000);

        Task AssertRefusedAsync(string verb, string name, int replicas, int bytes) => Eventually.HoldsAsync(async () =>
        {
            using var answer = await StreamApi.TryAskAsync(connection, $"STREAM.{verb}.{name}", new { name, num_replicas = replicas, max_bytes = bytes });
            return answer?.RootElement.ToString().Contains("insufficient storage", StringComparison.Ordinal) == true;
        });
    }
}
