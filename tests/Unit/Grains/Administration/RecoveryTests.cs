using Bayou.Grains.Importing;
using Bayou.Grains.Interfaces;
using Bayou.Raft;
using Bayou.Storage;
using Bayou.Unit.Grains.Replicas;
using Bayou.Unit.Storage;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

/// <summary>The last server of a cluster, which <c>bayou recover</c> makes a cluster of its own.</summary>
public sealed class RecoveryTests
{
    [Fact]
    public async Task ReplicaThatHasReceivedNothing_IsNotCalledKept()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.RaiseAsync(FormatLevels.Resizing);
        await cluster.CreateAsync("EMPTY");
        var holder = cluster.Named(Assert.Single(await cluster.PlaceAsync("S", replicas: 1)));
        await cluster.StoreAsync("S");
        await cluster.EndAsync(isKilled: false, holder);
        var survivor = cluster.Servers.First();
        await MemoryCluster.InsistAsync(async () => (await survivor.Host.UpdateStreamAsync(ClusterOperator.Settings("S", replicas: 3))).Error is null);
        await MemoryCluster.UntilAsync(() => survivor["S"] is not null);
        await cluster.EndAsync(isKilled: false, cluster.Servers);

        using var store = cluster.OpenStore(survivor.Name);
        Assert.Equal([new("EMPTY", Survival.MayLackNewest), new SurvivingChannel("S", Survival.Elsewhere)], new SurvivorStore(store).Channels);
    }

    [Fact]
    public async Task UpdateOnTheSurvivor_KeepsTagsAndReplicas()
    {
        await using var cluster = await MemoryCluster.StartAsync(2, tagsOf: static _ => ["ssd"]);
        var stream = ClusterOperator.Settings("S", replicas: 2) with { Tags = ["ssd"] };
        await MemoryCluster.InsistAsync(async () => (await cluster.StreamsAt("s0").CreateAsync(stream)).Stream is not null);
        await cluster.StoreAsync("S");
        await cluster.EndAsync(isKilled: false, cluster.Servers);
        using (var store = cluster.OpenStore("s0"))
        {
            new SurvivorStore(store).Write();
        }

        await cluster.RestoreAsync("s0");
        Assert.True(await cluster.StreamsAt("s0").UpdateAsync(stream with { MaxMessages = 5 }) is { Stream: { MaxMessages: 5, Replicas: 2, Tags: ["ssd"] } });
    }

    [Fact]
    public async Task ReplicaThatHasLostItsTerm_GoesOnInALaterTermThanItsLog()
    {
        const ulong LastTerm = 1000;
        await using var cluster = await MemoryCluster.StartAsync(2);
        await cluster.CreateAsync("S");
        var (last, group) = (await cluster.StoreAsync("S"), cluster.Named("s0")["S"].Group);
        await cluster.EndAsync(isKilled: false, cluster.Servers);
        using (var store = cluster.OpenStore("s0"))
        {
            var stored = store.Groups.Single(one => one.Group == group);
            var first = new JournalEntry(stored.AppliedIndex + (ulong)stored.Entries.Count + 1, LastTerm, (byte)EntryKind.Normal, default);
            store.Commit(new JournalWrite { Group = group, Entries = { first }, Fault = new GroupFault { MayLackHardState = true } });
        }

        using (var store = cluster.OpenStore("s0"))
        {
            new SurvivorStore(store).Write();
        }

        await cluster.RestoreAsync("s0");
        Assert.True(await cluster.StoreAsync("S") > last);
        Assert.True(cluster.Named("s0")["S"].Replica.Term > LastTerm);
    }
}
