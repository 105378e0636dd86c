using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests;

public sealed class StopTests
{
    /// <summary>Orleans would try for minutes to record that the silo has left.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task Server_that_is_told_to_stop_at_the_end_of_its_start_does_so_without_a_quorum()
    {
        await using var servers = new ConfiguredServers();
        var cluster = await Task.WhenAll(ConfiguredServers.Members("c", 3).Select(member => servers.StartAsync(ConfiguredServers.BayouServer, member)));
        await cluster[0].StopAsync();
        var starting = servers.Own(ServerProcess.Begin(cluster[0].Launch));
        await starting.WaitForLogAsync("Store is FILE");

        cluster[1].BeginToFreeze();
        cluster[2].BeginToFreeze();

        Assert.Equal(0, await starting.StopAsync().WaitAsync(Timeouts.Long / 2, TestContext.Current.CancellationToken));
    }
}
