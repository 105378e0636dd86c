using Bayou.Grains.Interfaces.Identity;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

public sealed class RecreationTests
{
    [Theory]
    [InlineData(1, true)]
    [InlineData(3, true)]
    [InlineData(3, false)]
    public async Task StreamThatBeginsEmpty_KeepsItsSettings_IfTheServersEndAfterItsDeletion(int size, bool isKilled)
    {
        var channel = new ChannelName("*S");
        await using var cluster = await MemoryCluster.StartAsync(size);
        await cluster.CreateAsync("S", static stream => stream with { MaxMessages = 7 });
        var host = cluster.Servers.First().Host;
        var lost = host.Registry.PlacementOf(channel)!;
        await MemoryCluster.InsistAsync(async () =>
        {
            await host.Metadata.BeginRecreationAsync(channel.Value, lost);
            return (await host.Metadata.DeleteChannelAsync(lost.Group)).Error is null;
        });

        await cluster.EndAsync(isKilled, cluster.Servers);
        await cluster.RestoreAsync();
        host = cluster.Servers.First().Host;
        await MemoryCluster.InsistAsync(() => host.Metadata.QueryAsync(static machine => machine.Recreations.Count == 0));
        var placement = host.Registry.PlacementOf(channel)!;
        Assert.Equal((true, 7, size), (placement.Group > lost.Group, placement.Stream!.MaxMessages, placement.Replicas.Count));
    }
}
