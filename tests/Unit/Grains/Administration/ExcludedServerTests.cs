using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Unit.Grains.Replicas;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

/// <summary>A server with the tag <c>!jetstream</c>.</summary>
public sealed class ExcludedServerTests
{
    [Fact]
    public async Task DryRun_PutsNoLevelIntoForce_AndChecksTagsOnceTheyAreInUse()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var (host, stream) = (cluster.Named("s0").Host, ClusterOperator.Settings("NEW", 1) with { Tags = ["ssd"] });
        var streams = cluster.StreamsAt("s0");

        Assert.Equal(StreamOutcome.Done, (await streams.CheckAsync(stream, isDryRun: true)).Outcome);
        Assert.True(host.Level < FormatLevels.Placement);
        await MemoryCluster.InsistAsync(async () => await host.RequireLevelAsync(FormatLevels.Placement) is null);
        Assert.Equal(StreamOutcome.NoServers, (await streams.CheckAsync(stream, isDryRun: true)).Outcome);
    }

    [Theory]
    [InlineData("!jetstream", 2)]
    [InlineData("ssd", 3)]
    public async Task JoiningServer_GetsMissingReplicas_UnlessItHasTheTag(string tag, int replicas)
    {
        await using var cluster = await MemoryCluster.StartAsync(2, tagsOf: name => name == "new" ? [tag] : []);
        await cluster.PlaceAsync("S", replicas: 3);
        await cluster.JoinAsync("new");
        Assert.Equal(replicas, cluster.Named("new").PlacementOf("S")!.Replicas.Count);
    }

    [Fact]
    public async Task JoiningServer_WaitsWhileAServerThatIsAwayPreventsTheLevel()
    {
        await using var cluster = await MemoryCluster.StartAsync(3, tagsOf: static name => name == "new" ? ["!jetstream"] : []);
        await cluster.PlaceAsync("S", replicas: 4);
        await cluster.EndAsync(isKilled: false, cluster.Named("s2"));
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server.Host.AbsentPeers is ["s2"]));
        var told = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Loses = frame => frame.Span.IndexOf("bayou cluster remove s2"u8) >= 0 && told.TrySetResult();

        var joining = cluster.JoinAsync("new");
        await Task.WhenAny(told.Task, joining);
        await cluster.RestoreAsync("s2");
        await joining;
        Assert.Equal(3, cluster.Named("new").PlacementOf("S")!.Replicas.Count);
    }

    [Fact]
    public async Task Server_KeepsItsReplicasAndGetsNoOthers_AsLongAsItHasTheTag()
    {
        string[] tags = [];
        await using var cluster = await MemoryCluster.StartAsync(3, tagsOf: name => name == "s2" ? Volatile.Read(ref tags) : []);
        await cluster.CreateAsync("OLD");
        var (server, excluded) = (cluster.Named("s0"), cluster.Named("s2").Host.Life.Silo);
        var streams = cluster.StreamsAt("s0");
        await TagAsync("!JetStream");

        foreach (var number in Enumerable.Range(0, 4))
        {
            Assert.DoesNotContain("s2", await cluster.PlaceAsync($"S{number}", replicas: 1 + (number % 2)));
        }

        Assert.Equal(new StreamChange(StreamOutcome.NoServers, Reason: "exclude tag set"), await streams.CheckAsync(ClusterOperator.Settings("NEW", 3)));
        Assert.Equal(StreamOutcome.NoServers, (await streams.UpdateAsync(ClusterOperator.Settings("S1", 3))).Outcome);
        await MemoryCluster.InsistAsync(async () => (await streams.UpdateAsync(ClusterOperator.Settings("OLD", 3))).Outcome == StreamOutcome.Done);
        Assert.True(server.PlacementOf("OLD")!.IsKeptOn(excluded));
        Assert.Empty((await cluster.AdministrationAt("s0").AddAsync("s2", dryRun: true)).Moves);
        Assert.Empty((await cluster.AdministrationAt("s0").BalanceAsync(dryRun: true)).Moves);
        Assert.DoesNotContain((await cluster.RemoveAsync("s1", at: "s0", dryRun: true)).Moves, static move => move.To == "s2");

        await TagAsync();
        Assert.Equal(["s2"], await cluster.PlaceAsync("LATER", replicas: 1));

        Task TagAsync(params string[] now)
        {
            Volatile.Write(ref tags, now);
            return MemoryCluster.InsistAsync(() => server.Host.Metadata.QueryAsync(machine => machine.Silos.All[excluded].Tags?.SequenceEqual(now) == true));
        }
    }
}
