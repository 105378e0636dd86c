using Bayou.Replication;
using Bayou.Simulation.Run;
using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Channels that lose half of their voters for good.</summary>
public sealed class HalfLeftTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(20);

    public static MatrixTheoryData<string, int> Changes => new(["grows", "follower moves", "leader moves"], [1, 2, 3, 4, 5, 6]);

    [Theory]
    [InlineData(2, false)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    public void FollowersThatDiverge_AreCopiedAgain(int replicas, bool restarts)
    {
        using var cluster = Start(seed: replicas, replicas);
        Diverge(cluster, Followers(cluster)[..(replicas / 2)]);
        if (restarts)
        {
            cluster.Restart(isOrderly: false);
        }

        AssertGoesOn(cluster, replicas, ["kept"]);
    }

    [Fact]
    public void MostReplicasDiverge_TheOneThatLacksAMessageDoesNotGoOn()
    {
        using var cluster = Start(seed: 1, replicas: 3);
        var (leader, followers) = (cluster.Leader!, Followers(cluster));
        followers[0].CutPower();
        Assert.Equal(PublishOutcome.Stored, cluster.Publish("missed", leader, Moment));
        Diverge(cluster, [leader, followers[1]]);
        followers[0].Start();
        cluster.Run(Moment);

        Assert.NotEqual(PublishOutcome.Stored, cluster.Publish("new", followers[0], Moment));
        Assert.Null(cluster.Leader);
    }

    /// <summary>The follower hears of at most so many steps of a change of members: each entry is one, and so is its commit.</summary>
    [Theory]
    [MemberData(nameof(Changes))]
    public void LeaderIsLostDuringAChangeOfMembers_TheOthersGoOnWithAllMessages(string change, int steps)
    {
        using var cluster = Start(seed: steps, replicas: 2);
        var (leader, follower) = (cluster.Leader!, Followers(cluster)[0]);
        var replica = ReplicaOn(follower)!;
        var goal = Heard() + (ulong)steps;
        var (moves, mover) = (change != "grows", change == "leader moves" ? leader : follower);
        if (moves)
        {
            mover.Process!.Execute(() => _ = mover.Program!.MoveAsync(QuietCluster.Channel));
        }
        else
        {
            cluster.Resize(3);
        }

        cluster.RunUntil(() => Heard() >= goal, Moment);
        cluster.Network.Cut(leader.Name, follower.Name);
        var stored = Enumerable.Range(0, 3).Select(static number => $"late {number}")
            .Where(text => cluster.Publish(text, leader, TimeSpan.FromMilliseconds(200)) == PublishOutcome.Stored).ToList();
        leader.CutPower();
        leader.LoseDisk();
        cluster.Network.Heal();
        leader.Start();
        if (!cluster.RunUntil(() => leader.Program is { HasVote: true }, Moment))
        {
            // A new replica that has got nothing yet counts the three founders, and objects to the replacement.
            follower.Process!.Execute(() => _ = follower.Program!.ReplaceAsync(leader.Name, leader.Program!));
        }

        AssertGoesOn(cluster, moves ? 2 : 3, ["kept", .. stored]);

        ulong Heard() => (replica.Node?.LastIndex ?? replica.AppliedIndex) + replica.AppliedIndex;
    }

    private static QuietCluster Start(int seed, int replicas)
    {
        var cluster = new QuietCluster(seed, static workload => workload, size: 5);
        cluster.Publish("kept");
        cluster.Resize(replicas);
        cluster.Run(Moment);
        return cluster;
    }

    private static Replica? ReplicaOn(Machine machine) => machine.Program?.Find(QuietCluster.Channel)?.Replica;

    private static List<Machine> Followers(QuietCluster cluster) => [.. cluster.Machines.Where(static machine => ReplicaOn(machine) is { IsLeading: false })];

    /// <summary>Has replicas do what follows a digest that differs, which itself would end the run, and waits for their successors.</summary>
    private static void Diverge(QuietCluster cluster, List<Machine> machines)
    {
        var replicas = machines.ToDictionary(static machine => machine, static machine => ReplicaOn(machine)!);
        machines.ForEach(machine => machine.Process!.Execute(() => replicas[machine].Post(new WorkerAction(_ =>
        {
            replicas[machine].Wake();
            replicas[machine].Retire();
        }))));
        Assert.True(cluster.RunUntil(() => machines.TrueForAll(machine => ReplicaOn(machine)?.Id == replicas[machine].Id.Next()), Moment));
    }

    private static void AssertGoesOn(QuietCluster cluster, int replicas, string[] acknowledged)
    {
        cluster.Run(Moment);
        cluster.Publish("new");
        cluster.Run(Moment);
        var holders = cluster.Machines.Where(static machine => ReplicaOn(machine) is { IsCurrent: true }).ToList();
        Assert.Equal(replicas, holders.Count);
        Assert.All(holders, machine => Assert.Empty(acknowledged.Append("new").Except(cluster.Read(machine)!.Select(static message => message.Text))));
    }
}
