using Bayou.Simulation.Run;
using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>A channel that is given fewer replicas, and more again, while it is published to and servers die.</summary>
public sealed class ResizeTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(30);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 20)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Stage", "long")]
    public void ChannelWithOneReplica_HasThreeWhenItWasGivenThem_AndOutlivesItsFirstServer(int seed)
    {
        using var cluster = new QuietCluster(seed, static workload => workload);
        var random = new Random(seed);
        var messages = new List<string>();
        PublishSome();
        cluster.Resize(1);
        PublishSome();
        Assert.True(cluster.RunUntil(() => Holders().Count == 1, Moment));
        PublishSome();

        var first = Assert.Single(Holders());
        cluster.Resize(3);
        var other = cluster.Machines.First(machine => machine != first);
        cluster.Loop.Schedule(TimeSpan.FromMilliseconds(random.Next(100)), () => other.Kill("test"));
        cluster.Loop.Schedule(TimeSpan.FromMilliseconds(random.Next(200, 2000)), other.Start);
        PublishSome();
        Assert.True(cluster.RunUntil(() => cluster.Machines.All(machine => Voters(machine) == 3 && machine.Program is { IsWhole: true }), Moment));

        first.LoseDisk();
        PublishSome();
        foreach (var machine in cluster.Machines.Where(machine => machine != first))
        {
            Assert.True(cluster.RunUntil(() => cluster.Read(machine)!.Count == messages.Count, Moment));
            Assert.Equal(messages, cluster.Read(machine)!.Select(static message => message.Text));
        }

        void PublishSome()
        {
            for (var i = 0; i < 10; i++)
            {
                messages.Add($"message {messages.Count + 1}");
                cluster.Publish(messages[^1]);
            }
        }

        List<Machine> Holders() => [.. cluster.Machines.Where(machine => machine.Program?.ViewOf(QuietCluster.Channel) is not null)];

        static int Voters(Machine machine) => machine.Program?.ViewOf(QuietCluster.Channel)?.Voters.Count ?? 0;
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void ChannelWhoseOnlyVoterIsLostWhileItIsCopied_BeginsEmptyOnlyIfAReleasedServerReplacesIt(int seed)
    {
        using var cluster = new QuietCluster(seed, static workload => workload);
        cluster.Publish("lost");
        cluster.Resize(1);
        Assert.True(cluster.RunUntil(() => cluster.Machines.Count(static machine => ViewOf(machine) is not null) == 1, Moment));
        var source = cluster.Machines.Single(static machine => ViewOf(machine) is not null);
        var group = ViewOf(source)!.Group;

        cluster.Resize(3);
        Assert.True(cluster.RunUntil(() => cluster.Machines.Any(machine => machine != source && cluster.Read(machine) is [_]), Moment));
        Assert.Equal([source.Name], ViewOf(source)!.Voters);
        source.LoseDisk();
        source.Start();
        var other = cluster.Machines.First(machine => machine != source);
        Assert.False(cluster.RunUntil(() => ViewOf(other)?.Group != group, Moment));
        other.Process!.Execute(() => _ = other.Program!.ReplaceAsync(source.Name, source.Program!));

        Assert.True(cluster.RunUntil(() => cluster.Machines.All(machine => ViewOf(machine)?.Group > group), Moment));
        Assert.Equal(1UL, cluster.Publish("new"));

        static ReplicaView? ViewOf(Machine machine) => machine.Program?.ViewOf(QuietCluster.Channel);
    }
}
