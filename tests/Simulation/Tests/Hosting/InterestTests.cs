using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Streams that keep messages for their consumers, on virtual time and disks, while their settings change.</summary>
public sealed class InterestTests
{
    private const string Channel = "*JOBS";

    private static readonly StreamSettings Stream = new() { Name = "JOBS", Subjects = ["jobs"], Replicas = 3 };

    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(5);

    public static TheoryData<int, bool> Clusters => new(Enumerable.Range(1, 10).Select(static seed => (seed, seed % 2 == 0)));

    [Theory]
    [MemberData(nameof(Clusters))]
    public void StreamChangedToInterestRetention_KeepsUnacknowledgedMessages(int seed, bool isAlone)
    {
        using var cluster = Start(seed, isAlone);
        cluster.Ask(static silo => silo.CreateStreamAsync(Stream));
        Publish(cluster, 5);
        cluster.Ask(static silo => silo.UpdateStreamAsync(Stream with { Retention = StreamRetention.Interest }));
        AssertHolds(cluster, 1, 2, 3, 4, 5);
        cluster.Restart(isOrderly: false);
        AssertHolds(cluster, 1, 2, 3, 4, 5);

        Read(cluster, 2);
        AssertHolds(cluster, 3, 4, 5);
        cluster.Restart(isOrderly: true);
        AssertHolds(cluster, 3, 4, 5);
    }

    /// <summary>A silo begins with the settings of its last checkpoint. What they say does not hold any more.</summary>
    [Theory]
    [MemberData(nameof(Clusters))]
    public void StreamThatCeasesToRemoveMessages_RemovesNothingAfterACrash(int seed, bool isAlone)
    {
        using var cluster = Start(seed, isAlone);
        cluster.Ask(static silo => silo.CreateStreamAsync(Stream with { MaxMessages = 1 }));
        Publish(cluster, 2);
        cluster.Restart(isOrderly: true);
        AssertHolds(cluster, 2);
        cluster.Ask(static silo => silo.UpdateStreamAsync(Stream));
        cluster.Run(Moment);
        Publish(cluster, 3);
        cluster.Restart(isOrderly: false);
        AssertHolds(cluster, 2, 3, 4, 5);
    }

    private static QuietCluster Start(int seed, bool isAlone) => new(seed, static workload => workload, isAlone: isAlone);

    private static void Publish(QuietCluster cluster, int count)
    {
        for (var i = 0; i < count; i++)
        {
            cluster.Publish("job", Channel);
        }
    }

    /// <summary>Has a new consumer acknowledge the first messages.</summary>
    private static void Read(QuietCluster cluster, int count)
    {
        cluster.Ask(static silo => silo.PutConsumerAsync(Channel, new ConsumerSettings { Name = "worker", Protocol = 1, Stream = "JOBS" }));
        var received = new List<ulong>();
        cluster.Inboxes.Listen("client", parcel => received.AddRange(parcel.Messages.Select(static message => message.Sequence)));
        cluster.Ask(silo => silo.PullAsync(Channel, "worker", new PullOrder("client", count, MaxBytes: 0, Moment, HasToWait: true, Heartbeat: default)));
        Assert.True(cluster.RunUntil(() => received.Count == count, Moment));
        cluster.Ask(silo => silo.AcknowledgeAsync(Channel, "worker", [.. received.Select(static sequence => new ConsumerAck(sequence))], isConfirmed: true));
    }

    private static void AssertHolds(QuietCluster cluster, params ulong[] messages)
    {
        // It has a leader then, who removes what he thinks he has to.
        cluster.Ask(static silo => silo.ReadAsync(Channel, "jobs"));
        cluster.Run(Moment);
        Assert.All(cluster.Machines, machine => Assert.Equal(messages, cluster.Read(machine, Channel)!.Select(static message => message.Sequence)));
    }
}
