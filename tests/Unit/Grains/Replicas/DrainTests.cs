using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

public sealed class DrainTests
{
    [Fact]
    public async Task DrainedServer_GetsReplicasOfNewStreamsOnlyIfTheOthersAreTooFew()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var host = cluster.Servers.First().Host;
        var drained = host.Services.Peers.Current.Own;
        await MemoryCluster.InsistAsync(async () => await host.RequireLevelAsync(FormatLevels.Resizing) is null
            && (await host.Metadata.ChangeSiloAsync(new MetadataCommand { DrainSilo = new DrainSilo { Silo = drained.Value } })).Error is null);
        await MemoryCluster.UntilAsync(() => host.Metadata.HasDrained);

        int[] counts = [1, 1, 1, 2, 3];
        foreach (var (number, replicas) in counts.Index())
        {
            var stream = new StreamSettings { Name = $"S{number}", Channel = $"*S{number}", Subjects = [$"S{number}"], Replicas = replicas };
            await MemoryCluster.InsistAsync(async () => (await host.CreateStreamAsync(stream)).Error is null);
        }

        await host.Metadata.PassBarrierAsync();
        var there = await host.Metadata.QueryAsync(machine => machine.Channels.Values.Where(placement => placement.On(drained) is not null).ToList());
        Assert.Equal(3, Assert.Single(there).Replicas.Count);
    }
}
