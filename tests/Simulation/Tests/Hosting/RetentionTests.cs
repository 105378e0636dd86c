using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Removal of messages by age, on virtual time.</summary>
[Trait("Stage", "extended")]
public sealed class RetentionTests
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void MessagesOfAChannelThatSleeps_GoWhenTheyAreTooOld(int seed)
    {
        using var cluster = new QuietCluster(seed, static workload => workload with { MaxAge = MaxAge });
        cluster.Publish("one");
        cluster.Publish("two");
        cluster.Run(MaxAge / 2);
        Assert.All(cluster.Machines, machine => Assert.Equal([1UL, 2UL], cluster.Read(machine)!.Select(static message => message.Sequence)));
        cluster.Run((MaxAge / 2) + TimeSpan.FromSeconds(2));
        Assert.All(cluster.Machines, machine => Assert.Empty(cluster.Read(machine)!));
        Assert.Equal(3UL, cluster.Publish("three"));
    }

    /// <summary>A trim that the leader has counted must reach the log in that term, or never.</summary>
    [Theory]
    [InlineData(false, 800)]
    [InlineData(false, 1500)]
    [InlineData(true, 800)]
    [InlineData(true, 1500)]
    public void MessagesThatExpireWhileTheFollowersStandStill_GoOnce(bool isHandedOver, int pauseMilliseconds)
    {
        var (age, gap) = (TimeSpan.FromSeconds(3), TimeSpan.FromMilliseconds(100));
        for (var seed = 1; seed <= 4; seed++)
        {
            using var cluster = new QuietCluster(seed, workload => workload with { MaxAge = age });
            cluster.Publish("first");
            var firstExpiry = cluster.Loop.Now + age;
            for (var i = 0; i < 7; i++)
            {
                cluster.Run(gap);
                cluster.Publish("later");
            }

            cluster.Loop.RunUntil(firstExpiry - gap);
            var followers = cluster.Machines.Except([cluster.Leader!]).ToList();
            followers.ForEach(static follower => follower.Process!.Pause());
            if (isHandedOver)
            {
                cluster.Leader!.Transfer(QuietCluster.Channel, followers[0].Name, static _ => { });
            }

            cluster.Run(TimeSpan.FromMilliseconds(pauseMilliseconds));
            followers[1].Process!.Resume();
            cluster.Run(TimeSpan.FromSeconds(10));

            var channel = cluster.Leader!.Program!.Find(QuietCluster.Channel)!.Machine;
            Assert.Equal((9UL, 0UL), (channel.FirstSequence, channel.Bytes));
        }
    }
}
