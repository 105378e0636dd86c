using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Simulation.Run;
using Xunit;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Acks and publishes of JetStream clients at a server that has no Orleans silo for the moment.</summary>
public sealed class LinkedAckTests
{
    private const string Channel = "*JOBS";
    private const string Consumer = "worker";

    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    [InlineData(4, 1)]
    public void Acks_ReachTheLogFromEachServer(int seed, int replicas)
    {
        using var cluster = Start(seed, FormatLevels.LinkedAcks, replicas);
        Assert.Equal([true, true, true], AcknowledgeAtEach(cluster));
        cluster.Restart(isOrderly: false);
        Assert.Equal(3ul, cluster.Ask(static silo => silo.InspectAsync(Channel, Consumer)).Consumer!.AckFloor);
    }

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 1)]
    public void Pull_IsServedFromEachServer(int seed, int replicas)
    {
        using var cluster = Start(seed, FormatLevels.LinkedAcks, replicas);
        Array.ForEach(["d", "e", "f", "g"], text => cluster.Publish(text, Channel));
        var received = new List<ulong>();
        cluster.Inboxes.Listen("other", parcel => received.AddRange(parcel.Messages.Select(static message => message.Sequence)));
        foreach (var machine in cluster.Machines)
        {
            ServiceReply? reply = null;
            var order = new PullOrder("other", Batch: 1, MaxBytes: 0, Moment, HasToWait: true, Heartbeat: default);
            machine.Serve(silo => silo.PullByLinkAsync(Channel, Consumer, order), answer => reply = answer);
            cluster.Run(TimeSpan.FromSeconds(1));
            Assert.True(reply?.IsServed);
        }

        Assert.Equal([4ul, 5, 6], received);
    }

    /// <summary>An older leader would ignore the frame, and the client would wait for nothing.</summary>
    [Fact]
    public void OlderLeader_IsNotAsked()
    {
        using var cluster = Start(seed: 1, FormatLevels.Streams);
        Assert.Single(AcknowledgeAtEach(cluster), static isTaken => isTaken);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    public void BatchAtAServerWithoutAReplica_IsStoredOnce_HoweverOftenItIsSent(int seed, int replicas)
    {
        using var cluster = Start(seed, FormatLevels.LinkedAcks, replicas);
        var (batch, served) = (cluster.Build("d"), 0);
        var outsider = cluster.Machines.First(machine => cluster.Read(machine, Channel) is null);
        for (var sent = 1; sent <= 2; sent++)
        {
            outsider.Serve(silo => silo.PublishByLinkAsync(Channel, [.. batch]), reply => served += reply.IsServed ? 1 : 0);
            cluster.Run(TimeSpan.FromSeconds(1));
            Assert.Equal(sent, served);
        }

        var stored = cluster.Machines.Select(machine => cluster.Read(machine, Channel)?.ConvertAll(static message => message.Text)).OfType<List<string>>();
        Assert.Equal(Enumerable.Repeat<List<string>>(["a", "b", "c", "d"], replicas), stored);
    }

    private static QuietCluster Start(int seed, int level, int replicas = 3)
    {
        var cluster = new QuietCluster(seed, static workload => workload, knownLevelOf: _ => level);
        cluster.Ask(silo => silo.CreateStreamAsync(new StreamSettings { Name = "JOBS", Subjects = ["jobs"], Replicas = replicas }));
        Array.ForEach(["a", "b", "c"], text => cluster.Publish(text, Channel));
        cluster.Ask(static silo => silo.PutConsumerAsync(Channel, new ConsumerSettings { Name = Consumer, Protocol = 1, Stream = "JOBS" }));
        var received = 0;
        cluster.Inboxes.Listen("client", parcel => received += parcel.Messages.Count);
        cluster.Ask(static silo => silo.PullAsync(Channel, Consumer, new PullOrder("client", 3, MaxBytes: 0, Moment, HasToWait: true, Heartbeat: default)));
        Assert.True(cluster.RunUntil(() => received == 3, Moment));
        return cluster;
    }

    private static bool[] AcknowledgeAtEach(QuietCluster cluster) => [.. cluster.Machines.Select((machine, index) =>
    {
        ServiceReply? reply = null;
        machine.Serve(silo => silo.AcknowledgeByLinkAsync(Channel, Consumer, [new ConsumerAck((ulong)index + 1)]), answer => reply = answer);
        Assert.True(cluster.RunUntil(() => reply is not null, TimeSpan.FromSeconds(1)));
        return reply!.Value.IsServed;
    })];
}
