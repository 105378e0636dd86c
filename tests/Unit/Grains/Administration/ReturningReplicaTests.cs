using Bayou.Grains.Interfaces;
using Bayou.Unit.Grains.Replicas;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

/// <summary>A server that gets a new replica of a stream while it still has the files of its former one.</summary>
public sealed class ReturningReplicaTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task StreamThatShrinksAndGrows_LeavesNothingInQuarantine(bool isAway)
    {
        await using var cluster = await StartAsync();
        if (isAway)
        {
            await cluster.EndAsync(isKilled: false, cluster.Named("s2"));
            await MemoryCluster.UntilAsync(() => cluster.Named("s0").Host.AbsentPeers.Count == 1);
        }

        await ResizeAsync(cluster, replicas: 1);
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server.PlacementOf("S") is { Replicas.Count: 1, Leaving: [] }));
        await ResizeAsync(cluster, replicas: 3);
        await cluster.RestoreAsync();
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server["S"] is { LastSequence: > 0 } channel
            && server.PlacementOf("S") is { Replicas.Count: 3 } placement && placement.Replicas.Contains(channel.Replica.Id.Value)
            && placement.Replicas.Count(placement.Founders.Contains) == 1));
        Assert.All(cluster.Servers, server => Assert.Empty(cluster.DiskOf(server.Name).List("quarantine")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ReplicaThatStartsOver_KeepsItsFilesInQuarantine(bool learnsBySnapshot)
    {
        await using var cluster = await StartAsync();
        var replica = cluster.Named("s2")["S"].Replica;
        await cluster.EndAsync(isKilled: false, cluster.Named("s2"));
        await MemoryCluster.InsistAsync(async () => (await cluster.Named("s0").Host.Metadata.RenewReplicaAsync(replica.Group, replica.Id)).Error is null);
        if (learnsBySnapshot)
        {
            // Their last checkpoints take the renewal out of the log.
            await MemoryCluster.UntilAsync(() => cluster.Servers.All(server => server.PlacementOf("S")!.Replicas.Contains(replica.Id.Next().Value)));
            await cluster.EndAsync(isKilled: false, cluster.Servers);
        }

        await cluster.RestoreAsync();
        await MemoryCluster.UntilAsync(() => cluster.Named("s2")["S"]?.Replica.Id == replica.Id.Next());
        Assert.Single(cluster.DiskOf("s2").List("quarantine"));
    }

    private static async Task<MemoryCluster> StartAsync()
    {
        var cluster = await MemoryCluster.StartAsync(3);
        await cluster.RaiseAsync(FormatLevels.Resizing);
        await cluster.CreateAsync("S");
        await cluster.StoreAsync("S");
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server["S"].LastSequence > 0));
        return cluster;
    }

    private static Task ResizeAsync(MemoryCluster cluster, int replicas) => MemoryCluster.InsistAsync(async () =>
        (await cluster.Named("s0").Host.UpdateStreamAsync(ClusterOperator.Settings("S", replicas))).Error is null);
}
