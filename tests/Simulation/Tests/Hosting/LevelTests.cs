using Bayou.Simulation.Run;
using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Silos of several builds in one cluster, and a feature whose formats only the newer ones know.</summary>
public sealed class LevelTests
{
    private const int Level = 2;

    /// <summary>Time that is enough for a silo to start, or to find out that it is refused.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(15);

    private readonly Dictionary<string, int> _known = new(StringComparer.Ordinal) { ["n1"] = Level, ["n2"] = Level, ["n3"] = Level };

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 40)];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void FeatureThatOneSiloDoesNotKnow_IsRefusedAndLeavesNoTrace_UntilThatOneIsUpgraded(int seed)
    {
        _known["n2"] = 1;
        using var cluster = Start(seed);
        Assert.Equal("Server n2 does not know formats of level 2. Upgrade it first.", Require(cluster, cluster.Machines[0]));
        Assert.Equal("This server does not know formats of level 2. Upgrade it first.", Require(cluster, cluster.Machines[1]));

        var old = cluster.Machines[1];
        old.Kill("test");
        Assert.StartsWith("Server n2 is away", Require(cluster, cluster.Machines[0]), StringComparison.Ordinal);
        Assert.All(cluster.Machines, machine => Assert.Equal(1, cluster.RequiredLevelOf(machine)));

        _known["n2"] = Level;
        old.Start();
        Assert.True(cluster.RunUntil(() => old.Program is { IsWhole: true }, Moment));
        Assert.Null(Require(cluster, cluster.Machines[0]));
        Assert.All(cluster.Machines, machine => Assert.Equal(Level, cluster.RequiredLevelOf(machine)));
    }

    /// <summary>In every order of events: while an older server could open a store, the level is in force on no silo, and after that on all.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Stage", "extended")]
    public void Level_IsInForceOnlyOnceEveryStoreIsClosedToOlderServers(int seed)
    {
        using var cluster = Start(seed);
        var random = new Random(seed);
        cluster.Machines[random.Next(3)].RequireLevel(Level, static _ => { });
        for (var i = 0; i < 4; i++)
        {
            var machine = cluster.Machines[random.Next(3)];
            cluster.Loop.Schedule(TimeSpan.FromMilliseconds(random.Next(0, 200)), () => machine.Kill("test"));
            cluster.Loop.Schedule(TimeSpan.FromMilliseconds(random.Next(200, 3000)), machine.Start);
        }

        var isInForce = cluster.RunUntil(() => cluster.Machines.Any(static machine => machine.Program?.Level == Level), Moment);
        Assert.All(cluster.Machines, machine => Assert.Equal(isInForce ? Level : 1, cluster.RequiredLevelOf(machine)));
        if (isInForce)
        {
            Assert.True(cluster.RunUntil(() => cluster.Machines.All(static machine => machine.Program?.Level == Level), Moment));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void OlderSiloWithAnEmptyDisk_IsNotTakenIn(int seed)
    {
        using var cluster = Start(seed);
        Assert.Null(Require(cluster, cluster.Machines[0]));
        var replaced = cluster.Machines[2];
        replaced.LoseDisk();
        _known["n3"] = 1;
        replaced.Start();
        cluster.Run(Moment);
        Assert.False(replaced.Program!.IsWhole);

        replaced.Kill("test");
        _known["n3"] = Level;
        replaced.Start();
        Assert.True(cluster.RunUntil(() => replaced.Program is { IsWhole: true, Level: Level }, Moment));
        Assert.Equal(Level, cluster.RequiredLevelOf(replaced));
    }

    private QuietCluster Start(int seed)
    {
        var cluster = new QuietCluster(seed, static workload => workload, TimeSpan.FromMilliseconds(20), knownLevelOf: name => _known[name]);
        cluster.Publish("one");
        Assert.True(cluster.RunUntil(() => cluster.Machines.All(static machine => machine.Program is { IsWhole: true }), Moment));
        return cluster;
    }

    /// <summary>Makes a silo use a feature that needs the level, after it has had time to hear of the others.</summary>
    private static string? Require(QuietCluster cluster, Machine machine)
    {
        cluster.Run(TimeSpan.FromSeconds(1));
        string? answer = null;
        var isAnswered = false;
        machine.RequireLevel(Level, text => (answer, isAnswered) = (text, true));
        Assert.True(cluster.RunUntil(() => isAnswered, Moment));
        return answer;
    }
}
