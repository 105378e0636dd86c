using Bayou.Conformance.Leaves;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Conformance.SuperClusters;

public sealed class MissingBlockTests : Sites
{
    [Theory]
    [InlineData('B')]
    [InlineData('n')]
    public async Task A_member_without_a_gateway_block_says_that_its_clients_reach_no_other_region(char kind)
    {
        var (member, log) = (Add(kind, "east"), new RecordingLog());
        await member.StartAsync(member.Cluster("east", []) + member.Region([]));
        var cluster = new ClusterOptions { Name = "east", Routes = [new RouteUrl("127.0.0.1", member.ClusterPort)] };
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { Cluster = cluster }, log);

        await log.WaitForAsync("Server \"east\" has a gateway block, and this one has none");
    }
}
