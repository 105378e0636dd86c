using Bayou.Simulation.Disk;
using Bayou.Simulation.Run;
using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Two of five servers come with empty disks, as when their volumes are not mounted.</summary>
public sealed class EmptyDiskTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    public void ServersThatComeEmptyAtOnce_AreNotReplaced_AndHaveEverythingOnTheirOwnDisks(int seed, int replicas)
    {
        using var cluster = Start(seed, replicas);
        var lost = Holders(cluster)[..2];
        var disks = lost.ConvertAll(Unmount);
        cluster.Run(Moment);
        Assert.All(lost, static machine => Assert.Null(ViewOf(machine)));

        Mount(lost[0], disks[0]);
        Mount(lost[1], disks[1]);
        AssertKept(cluster, lost[1]);
    }

    [Theory]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    public void ServerThatComesEmptyBeforeAnotherNewOneVotes_IsNotReplaced(int seed, int replicas)
    {
        using var cluster = Start(seed, replicas);
        var lost = Holders(cluster)[..2];
        Unmount(lost[0]);
        Assert.True(cluster.RunUntil(() => ViewOf(lost[0]) is not null, Moment));
        var disk = Unmount(lost[1]);
        cluster.Run(Moment);
        Assert.Null(ViewOf(lost[1]));

        Mount(lost[1], disk);
        AssertKept(cluster, lost[0]);
    }

    [Theory]
    [InlineData(5, 2)]
    [InlineData(6, 3)]
    public void ServersThatComeEmptyInTurn_AreReplaced(int seed, int replicas)
    {
        using var cluster = Start(seed, replicas);
        foreach (var machine in Holders(cluster)[..2])
        {
            Unmount(machine);
            AssertKept(cluster, machine);
        }
    }

    private static QuietCluster Start(int seed, int replicas)
    {
        var cluster = new QuietCluster(seed, static workload => workload, size: 5);
        cluster.Publish("kept");
        cluster.Resize(replicas);
        cluster.Run(Moment);
        Assert.Equal(replicas, Holders(cluster).Count);
        return cluster;
    }

    private static ReplicaView? ViewOf(Machine machine) => machine.Program?.ViewOf(QuietCluster.Channel);

    private static List<Machine> Holders(QuietCluster cluster) => [.. cluster.Machines.Where(static machine => ViewOf(machine) is not null)];

    private static VirtualDisk Unmount(Machine machine)
    {
        machine.CutPower();
        var own = machine.Disk.CloneDurable();
        machine.LoseDisk();
        machine.Start();
        return own;
    }

    private static void Mount(Machine machine, VirtualDisk own)
    {
        machine.RestoreDisk(own);
        machine.Start();
    }

    private static void AssertKept(QuietCluster cluster, Machine machine)
    {
        Assert.True(cluster.RunUntil(() => cluster.Machines.All(static one => one.Program is { IsWhole: true }), Moment));
        cluster.Publish("new");
        Assert.True(cluster.RunUntil(() => cluster.Read(machine) is [(1, "kept"), .., (_, "new")], Moment));
    }
}
