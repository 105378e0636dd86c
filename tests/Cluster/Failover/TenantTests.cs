using System.Net;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>Two tenants with the same names for everything, clients, channels and streams: neither notices the other one, nor a server that dies.</summary>
[Collection(ThreeNodes.Collection)]
[Trait("Stage", "extended")]
public sealed class TenantTests(ThreeNodes nodes)
{
    [Fact]
    public async Task Tenants_go_on_behind_a_gateway_after_the_leader_of_one_was_killed()
    {
        await NodePackages.EnsureAsync();
        var cluster = await nodes.GetAsync();
        await RunAsync("begin", cluster["a"].Endpoint.Port);
        await cluster.LeaderOf("EAST/parcels").KillAsync();

        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("gateway.conf") };
        await File.WriteAllTextAsync(launch.ConfigurationFile!, nodes.ConfigureGateway(launch), TestContext.Current.CancellationToken);
        await using var gateway = new ClusterNode("gateway", new IPEndPoint(IPAddress.Loopback, launch.Port), launch);
        await gateway.StartAsync();
        await RunAsync("go_on", gateway.Endpoint.Port);

        await using var guest = await ServerCluster.ConnectAsync(gateway);
        await StreamApi.CreateAsync(guest, UniqueName.Next("behind_a_gateway"), replicas: 3);
    }

    private static async Task RunAsync(string scenario, int port)
    {
        var (exitCode, output) = await Programs.TryAsync(["env", "BAYOU_REPLICAS=3", "node", "tenants.mjs", scenario, $"{port}"], NodePackages.Folder);
        Assert.True(exitCode == 0, $"{scenario}:\n{output}");
    }
}
