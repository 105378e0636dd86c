using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Silos on a busy machine, which stand still for seconds.</summary>
public sealed class LateSiloTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    public static TheoryData<int> Seeds => new(Enumerable.Range(1, 5));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void SilosThatAreLateAgainAndAgain_AreNotGivenUpByTheirPeers(int seed)
    {
        using var cluster = Started(seed);
        var random = new Random(seed);
        for (var round = 0; round < 20; round++)
        {
            var late = cluster.Machines.Where(_ => random.Next(3) > 0).Select(static machine => machine.Process!).ToList();
            late.ForEach(static process => process.Pause());
            Assert.False(cluster.RunUntil(() => IsAnyGivenUp(cluster), Second * (1 + (4 * random.NextDouble()))));
            late.ForEach(static process => process.Resume());
            Assert.False(cluster.RunUntil(() => IsAnyGivenUp(cluster), Second / 2));
        }

        var calmAt = cluster.Loop.Now;
        Assert.Equal(2ul, cluster.Publish("two"));
        Assert.InRange(cluster.Loop.Now - calmAt, TimeSpan.Zero, 3 * Second);
    }

    /// <summary>The first silo to resume has heard no peer for a minute. As it was suspended itself, that does not show that its peers are dead.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void SilosResumedAfterAllWereSuspended_DoNotGiveUpTheirPeers(int seed)
    {
        using var cluster = Started(seed);
        var processes = cluster.Machines.Select(static machine => machine.Process!).ToList();
        processes.ForEach(static process => process.Pause());
        cluster.Run(60 * Second);
        foreach (var process in processes)
        {
            process.Resume();
            Assert.False(cluster.RunUntil(() => IsAnyGivenUp(cluster), 2 * Second));
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void SiloThatHangs_IsGivenUpWithinTenSeconds(int seed)
    {
        using var cluster = Started(seed);
        var hanging = cluster.Machines[seed % 3];
        hanging.Process!.Pause();
        Assert.True(cluster.RunUntil(() => cluster.Machines.Any(other => other != hanging && other.Program!.HasGivenUp(hanging.Name)), 10 * Second));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void LateSilo_LeadsNothingForAWhile(int seed)
    {
        using var cluster = Started(seed);
        var late = cluster.Leader!;
        late.Process!.Pause();
        cluster.Run(3 * Second);
        late.Process.Resume();
        cluster.Run(3 * Second);
        cluster.Publish("two");
        Assert.False(cluster.RunUntil(() => cluster.Leader == late, 10 * Second));
    }

    private static QuietCluster Started(int seed)
    {
        var cluster = new QuietCluster(seed, static workload => workload);
        cluster.Publish("one");
        cluster.Run(5 * Second);
        return cluster;
    }

    private static bool IsAnyGivenUp(QuietCluster cluster) =>
        cluster.Machines.Any(judge => !judge.IsPaused && cluster.Machines.Any(other => other != judge && judge.Program!.HasGivenUp(other.Name)));
}
