using Bayou.Grains.Monitoring;
using Bayou.Grains.Sessions;
using Bayou.Unit.Grains.Administration;
using Bayou.Unit.Grains.Replicas;
using Xunit;

namespace Bayou.Unit.Grains.Monitoring;

public sealed class ReplicaMetricsTests
{
    private const string Name = "bayou.streaming.streams.underreplicated";

    [Fact]
    public async Task StreamThatLosesAServer_HasTooFewReplicas()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        using var meters = new TestMeters();
        await cluster.PlaceAsync("S", replicas: 3);
        var host = cluster.Servers.First().Host;
        _ = new GrainMetrics(meters.Factory, host, new SessionCount(), new ChannelCensus(host, deliveries: null!, TimeProvider.System));
        await MemoryCluster.UntilAsync(() => meters.Read<int>(GrainMetrics.MeterName, Name) == 0);

        await cluster.EndAsync(isKilled: true, cluster.Servers.Last());

        await MemoryCluster.UntilAsync(() => meters.Read<int>(GrainMetrics.MeterName, Name) == 1);
    }

    [Fact]
    public async Task StreamThatAsksForMoreServersThanThereAre_HasTooFewReplicas()
    {
        await using var cluster = await MemoryCluster.StartAsync(1);
        using var meters = new TestMeters();
        await cluster.CreateAsync("S", static stream => stream with { Replicas = 2 });
        await cluster.CreateAsync("T");
        var host = cluster.Servers.Single().Host;
        _ = new GrainMetrics(meters.Factory, host, new SessionCount(), new ChannelCensus(host, deliveries: null!, TimeProvider.System));
        Assert.Equal(1, meters.Read<int>(GrainMetrics.MeterName, Name));
    }
}
