using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Clients.JetStream;

/// <summary>The clients from the npm registry in a region without room for streams and with another cluster id: all they use is far away.</summary>
[Trait("Stage", "long")]
public sealed class FarRegionTests(FarRegionTests.Servers servers, NodePrograms programs) : IClassFixture<FarRegionTests.Servers>
{
    [Theory]
    [InlineData("publishing")]
    [InlineData("pull")]
    [InlineData("push")]
    [InlineData("kv")]
    [InlineData("objects")]
    [InlineData("old")]
    [InlineData("backups")]
    [InlineData("batches")]
    [InlineData("steering")]
    public Task Client_has_what_it_asks_for(string program) => programs.RunAsync($"JetStream/{program}.mjs", "all", servers.Regions["near", 0].Port);

    [Theory]
    [InlineData("publishes_and_reads_10000")]
    [InlineData("closes_and_resumes_a_durable")]
    [InlineData("shares_a_queue_group")]
    [InlineData("redelivers_what_is_not_acknowledged")]
    [InlineData("refuses_a_second_client_of_the_same_id")]
    public Task Streaming_client_has_what_it_asks_for(string scenario) => programs.RunAsync("streaming.mjs", scenario, servers.Regions["near", 0].Port);

    public sealed class Servers : IAsyncLifetime
    {
        public Regions Regions { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Regions = await Regions.StartAsync(
            new RegionPlan("near") { Settings = """jetstream { store_dir: "js", max_file: 0, max_mem: 0 }, streaming { cluster_id: near }""" },
            new RegionPlan("far") { Settings = """jetstream { store_dir: "js" }""" });

        public ValueTask DisposeAsync() => Regions.DisposeAsync();
    }
}
