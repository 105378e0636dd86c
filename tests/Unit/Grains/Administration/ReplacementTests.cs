using Bayou.Grains.Interfaces;
using Bayou.Grains.Metadata;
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
    public async Task MemberThatHearsNoMajority_SaysWhatToDo()
    {
        await using var cluster = await MemoryCluster.StartAsync(2);
        var (host, former) = (cluster.Named("s0").Host, cluster.Named("s1").Host.Life.Silo);
        await cluster.EndAsync(isKilled: false, cluster.Named("s1"));
        await MemoryCluster.UntilAsync(() => host.AbsentPeers is ["s1"]);

        var check = new ReplacementCheck(host.Metadata, host.Services, static _ => null, static (_, _) => { });
        Assert.Contains("bayou recover", await host.Metadata.QueryAsync(_ => check.FindObstacle(former)), StringComparison.Ordinal);
    }
}
