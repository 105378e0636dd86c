using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Replication.Peers;
using Bayou.Unit.Grains.Replicas;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

/// <summary>The metadata learn the zones of servers without an operator who asks for that.</summary>
public sealed class ZoneTagTests
{
    [Fact]
    public async Task ZoneThatAReloadCorrects_CountsForNewStreams()
    {
        var zone = "az:s1";
        await using var cluster = await MemoryCluster.StartAsync(3, tagsOf: name => [name == "s2" ? Volatile.Read(ref zone) : $"az:{name}"], zoneTag: "az:");
        await cluster.RaiseAsync(FormatLevels.Zones);
        await MemoryCluster.InsistAsync(async () =>
        {
            await Task.WhenAll(cluster.Servers.Select(static server => server.Host.TellTagsAsync()));
            return true;
        });

        Volatile.Write(ref zone, "az:s2");
        Assert.Equal(3, (await cluster.PlaceAsync("S", replicas: 3)).Count);
    }

    [Fact]
    public async Task ChannelThatAnOperatorCreates_PutsZonesIntoForce()
    {
        await using var cluster = await MemoryCluster.StartAsync(3, tagsOf: static name => [$"az:{name}"], zoneTag: "az:");
        var host = cluster.Named("s0").Host;
        var channels = new ChannelAdministration(
            host, null!, null!, new StreamingOptions(), TimeProvider.System, NullLogger<ChannelAdministration>.Instance, null!, null!);

        // On a busy machine a server may be taken for away, and then the level stays.
        for (var number = 0; number < 10 && host.Level < FormatLevels.Zones; number++)
        {
            await MemoryCluster.UntilAsync(() => host.AbsentPeers.Count == 0);
            await channels.CreateAsync($"orders{number}", dryRun: false);
        }

        Assert.Equal(FormatLevels.Zones, host.Level);
    }

    [Fact]
    public async Task Channels_AreSpreadOverTheZones_InAClusterWithoutStreams()
    {
        await using var cluster = await MemoryCluster.StartAsync(4, tagsOf: static name => [name == "s1" ? "az:s0" : $"az:{name}"], zoneTag: "az:");
        var host = cluster.Named("s0").Host;

        // On a busy machine the first channel may not wait long enough for the tags.
        await MemoryCluster.InsistAsync(async () => (await host.CreateChannelAsync(new ChannelName("first"))).Error is null && host.Level >= FormatLevels.Zones
            && await host.Metadata.QueryAsync(static machine => machine.Silos.All.Values.All(static silo => silo.Tags is not null)));
        foreach (var name in Enumerable.Range(0, 4).Select(static number => new ChannelName($"orders{number}")))
        {
            await MemoryCluster.InsistAsync(async () => (await host.CreateChannelAsync(name)).Error is null && host.Registry.PlacementOf(name) is not null);
            var holders = host.Registry.PlacementOf(name)!.Replicas.Select(replica => host.Registry.NameOf(new ReplicaId(replica).Silo));
            Assert.Equal(["s2", "s3"], holders.Except(["s0", "s1"]).Order(StringComparer.Ordinal));
        }
    }
}
