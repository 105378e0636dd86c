using Bayou.Grains.Interfaces;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

/// <summary>Gateways gather small batches for a channel that waits for no other server, so a channel has to say that.</summary>
public sealed class OnlyReplicaTests
{
    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public async Task Channel_SaysWhetherItHasOtherReplicas(int servers, bool isOnly)
    {
        await using var cluster = await MemoryCluster.StartAsync(servers);
        await cluster.CreateAsync("S");

        Assert.All(cluster.Servers, server => Assert.Equal(isOnly, ((IChannelPort)server["S"]).IsOnlyReplica));
    }
}
