using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Replication.Peers;
using Bayou.TestKit;
using Bayou.Unit.Grains.Replicas;
using Xunit;
using Wire = Bayou.Replication.Peers.Wire;

namespace Bayou.Unit.Grains.Administration;

/// <summary>An empty server asks for the place of a member of its name.</summary>
public sealed class ReplacementTests
{
    [Fact]
    public async Task MemberThatStillHearsTheFormerServer_Objects()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.RaiseAsync(FormatLevels.Replacements);
        var (witness, asker, former) = (cluster.Named("s1").Host, cluster.Named("s0").Host.Life.Silo, cluster.Named("s2").Host.Life.Silo);
        var objection = "";
        var check = new ReplacementCheck(witness.Metadata, witness.Services, static _ => null, (_, word) => objection = word.Objection);

        await ObjectsAsync("for the other server that is called s2 to stop");
        await cluster.EndAsync(isKilled: false, cluster.Named("s2"));
        await ObjectsAsync("");

        Task ObjectsAsync(string expected) => MemoryCluster.InsistAsync(() => witness.Metadata.QueryAsync(_ =>
        {
            check.OnWord("s0", asker, new Wire.Formation { Replaced = former.Value });
            return objection == expected;
        }));
    }

    [Fact]
    public async Task StreamThatMovesToABlankReplica_WhoseFoundersHaveLeft_LetsTheServerIn()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.RaiseAsync(FormatLevels.Placement);
        var founders = await cluster.PlaceAsync("S", replicas: 2);
        var (blank, lost, voter) = (cluster.Named(founders[0]), founders[1], cluster.Servers.Single(server => !founders.Contains(server.Name)));
        await MoveAsync(voter, "S", from: blank);
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server.PlacementOf("S")!.Leaving.Count == 0) && blank["S"] is null);
        var sequence = await cluster.StoreAsync("S");

        await LoseAsync(cluster, lost);
        await MoveAsync(voter, "S", from: voter);
        await MemoryCluster.UntilAsync(() => blank["S"] is not null);
        await cluster.JoinAsync(lost);

        await MemoryCluster.UntilAsync(() => voter.PlacementOf("S")!.Leaving.Count == 0 && blank["S"].MessageCount == (long)sequence);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task OnlyAVoterThatHasAppliedAsMuch_VouchesForAGroup(int replicas)
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.RaiseAsync(FormatLevels.Placement);
        var lost = cluster.Named(Assert.Single(await cluster.PlaceAsync("ONLY", replicas: 1)));
        await cluster.CreateAsync("ALL");
        await cluster.CreateAsync("AHEAD");
        await LoseAsync(cluster, lost.Name);
        var asked = cluster.Servers.First();
        await (replicas == 1 ? MoveAsync(asked, "ONLY", from: lost) : MemoryCluster.InsistAsync(async () =>
            (await asked.Host.UpdateStreamAsync(ClusterOperator.Settings("ONLY", replicas))).StreamOutcome == StreamOutcome.Done));
        await MemoryCluster.UntilAsync(() => cluster.Servers.Count(static server => server["ONLY"] is not null) == Math.Min(2, replicas));

        var doubts = new Wire.Formation
        {
            Replaced = lost.Host.Life.Silo.Value,
            Doubts = { [GroupOf("ONLY")] = 0, [GroupOf("ALL")] = 0, [GroupOf("AHEAD")] = ulong.MaxValue },
        };
        foreach (var host in cluster.Servers.Select(static server => server.Host))
        {
            var answer = new TaskCompletionSource<Wire.Formation>(TaskCreationOptions.RunContinuationsAsynchronously);
            var check = new ReplacementCheck(host.Metadata, host.Services, group => host.Registry.Find(group)?.Replica, (_, word) => answer.SetResult(word));
            await host.Metadata.QueryAsync(_ =>
            {
                check.OnWord("other", SiloNumber.None, doubts);
                return true;
            });
            Assert.Equal(GroupOf("ALL"), Assert.Single((await answer.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken)).Vouched));
        }

        ulong GroupOf(string stream) => asked.PlacementOf(stream)!.Group.Value;
    }

    [Fact]
    public async Task MemberThatHearsNoMajority_SaysWhatToDo()
    {
        await using var cluster = await MemoryCluster.StartAsync(2);
        var (host, former) = (cluster.Named("s0").Host, cluster.Named("s1").Host.Life.Silo);
        await cluster.EndAsync(isKilled: false, cluster.Named("s1"));
        await MemoryCluster.UntilAsync(() => host.AbsentPeers is ["s1"]);

        var check = new ReplacementCheck(host.Metadata, host.Services, static _ => null, static (_, _) => { });
        Assert.Contains("bayou recover", await host.Metadata.QueryAsync(_ => check.FindObstacle(former)), StringComparison.Ordinal);
    }

    private static async Task LoseAsync(MemoryCluster cluster, string name)
    {
        await cluster.EndAsync(isKilled: true, cluster.Named(name));
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(server => server.Host.AbsentPeers.Contains(name)));
    }

    private static Task MoveAsync(MemoryCluster.Server asked, string stream, MemoryCluster.Server from) => MemoryCluster.InsistAsync(async () =>
        (await asked.Host.Metadata.MoveReplicaAsync(asked.PlacementOf(stream)!.Group, from.Host.Life.Silo, [])).StreamOutcome
            is StreamOutcome.Done or StreamOutcome.NoReplicaThere);
}
