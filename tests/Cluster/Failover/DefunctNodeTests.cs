using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>A node that stood still for so long that the others have replaced it.</summary>
[Collection(ThreeNodes.Collection)]
public sealed class DefunctNodeTests(ThreeNodes nodes)
{
    /// <summary>Longer than the others wait for a silo that hangs.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(15);

    [Fact]
    [Trait("Stage", "long")]
    public async Task Node_that_was_taken_for_dead_joins_again_and_keeps_its_connections()
    {
        var cluster = await nodes.GetAsync();
        var channel = (await ThreeNodes.OpenChannelsAsync(cluster, 1))[0];
        var node = cluster.Nodes[2];
        var process = node.Process;
        await using var connection = await NatsConnection.ConnectAsync(process.Port);
        process.Freeze();
        await Task.Delay(Silence, TestContext.Current.CancellationToken);
        process.Thaw();
        await process.WaitForLogAsync("Server has joined the other servers again");
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync(channel, "after");
        await client.CloseAsync();
        Assert.Single(process.Log.Split('\n'), static line => line.Contains("Starting bayou", StringComparison.Ordinal));
    }
}
