using Bayou.Simulation.Run;
using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Servers whose disks other programs fill, beside servers that have room.</summary>
[Trait("Stage", "extended")]
public sealed class FullDiskTests
{
    /// <summary>Room that is left: less than what has to stay free, and enough for everything but messages.</summary>
    private const long Rest = 10 << 20;

    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(15);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 10)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void ChannelsOfAServerWithAFullDisk_AreLedWhereThereIsRoom_AndPublishesFailOnlyWhenAllDisksAreFull(int seed)
    {
        using var cluster = new QuietCluster(seed, static workload => workload);
        cluster.Publish("one");
        cluster.Run(Moment);
        cluster.Publish("two");
        var first = cluster.Leader!;
        Fill(first);
        for (var i = 0; i < 100; i++)
        {
            Assert.NotEqual(PublishOutcome.Abandoned, cluster.Publish($"{i}", cluster.Leader ?? first, Moment));
            cluster.Run(TimeSpan.FromMilliseconds(20));
        }

        var second = cluster.Leader!;
        Assert.NotSame(first, second);

        // It stays there, though there is room again on the first one.
        first.Disk.ForeignBytes = 0;
        cluster.Run(Moment);
        cluster.Publish("three");
        Assert.Same(second, cluster.Leader);

        foreach (var machine in cluster.Machines.Where(machine => machine != first))
        {
            Fill(machine);
        }

        Assert.True(cluster.RunUntil(() => first.Program!.ViewOf(QuietCluster.Channel)!.IsLeading, Moment));
        cluster.Publish("four");

        Fill(first);
        cluster.Run(Moment);
        Assert.Equal(PublishOutcome.Abandoned, cluster.Publish("five", cluster.Leader!, Moment));
    }

    private static void Fill(Machine machine) => machine.Disk.ForeignBytes = machine.Disk.Capacity - machine.Disk.UsedBytes - Rest;
}
