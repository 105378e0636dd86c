using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Replication;
using Bayou.Storage;
using Google.Protobuf;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

/// <summary>A fault stays in its stream.</summary>
public sealed class StoppingTests
{
    /// <summary>An entry that no replica can apply: it trims messages that there never were.</summary>
    internal static byte[] Poison => new ChannelCommand { Trim = new Trim { FirstSequence = 1000 } }.ToByteArray();

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    public async Task EntryThatCannotBeApplied_StopsItsStreamAtEveryStart_AndLosesNothing(int size, bool isKilled)
    {
        await using var cluster = await StartAsync(size);
        await Assert.ThrowsAsync<ReplicaUnavailableException>(async () => await (await cluster.LeaderAsync("S"))["S"].Replica.ProposeAsync(Poison));
        await AssertStoppedAsync(cluster, messages: 1);
        await Task.WhenAll(cluster.Servers.Select(static server => server.Host.CheckpointAsync()));
        await cluster.EndAsync(isKilled, cluster.Servers);
        await cluster.RestoreAsync();
        await MemoryCluster.InsistAsync(async () => (await MemoryCluster.SendAsync(cluster.Servers.First()["S"])).Error == Refusals.Stopped);
        await AssertStoppedAsync(cluster, messages: 1);
    }

    [Theory]
    [InlineData("proposing")]
    [InlineData("after applying")]
    [InlineData("delivering")]
    public async Task FaultOfALeader_HasAnotherTakeOver_AndEndsWithARestart(string place)
    {
        await using var cluster = await StartAsync(size: 3);
        var inbox = cluster.Inboxes["to"];
        inbox.Rest = 0;
        await cluster.PutAsync("S", new ConsumerSettings { Name = "c", Protocol = 1, Address = "to", AckWait = TimeSpan.FromMilliseconds(100) });
        await cluster.SleepsAsync("S");
        await FailAsync(cluster, place);
        await MemoryCluster.UntilAsync(() => cluster.Servers.Any(static server => server["S"].IsStopped));
        var stopped = cluster.Servers.Single(static server => server["S"].IsStopped);
        inbox.Subscribe();
        await MemoryCluster.UntilAsync(() => inbox.MessageCount > 0);

        // The clients of the server on which it has stopped reach the new leader.
        await MemoryCluster.InsistAsync(async () => (await MemoryCluster.SendAsync(stopped["S"])).Error is null);
        Assert.False(stopped["S"].IsLeading);

        await cluster.EndAsync(isKilled: false, stopped);
        await cluster.RestoreAsync();
        await cluster.PublishAsync("S");
        await MemoryCluster.UntilAsync(() => cluster.Servers.Select(static server => server["S"].LastSequence).Distinct().Count() == 1);
        Assert.DoesNotContain(cluster.Servers, static server => server["S"].IsStopped);
    }

    [Fact]
    public async Task StreamThatHasStoppedTwice_IsReadWhereItGotFurthest()
    {
        await using var cluster = await StartAsync(size: 3);
        await FailAsync(cluster, "proposing");
        await cluster.PublishAsync("S");
        var messages = (await cluster.LeaderAsync("S"))["S"].LastSequence;
        await FailAsync(cluster, "proposing");
        await AssertStoppedAsync(cluster, messages);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task FailedDiskOrFaultOfTheMetadata_EndsTheProcess(bool isOfDisk)
    {
        await using var cluster = await StartAsync(size: 1);
        var server = cluster.Servers.Single();
        var fault = isOfDisk ? new DiskFailureException("The disk failed.") : (Exception)new InvalidOperationException("A fault.");
        var replica = isOfDisk ? server["S"].Replica : server.Host.Metadata.Replica;
        var ends = await replica.Worker.RunAsync(() => Xunit.Record.Exception(() => replica.Guard(fault, static thrown => throw thrown)));
        Assert.Equal((fault, false), (ends, replica.IsStopped));
    }

    private static async Task<MemoryCluster> StartAsync(int size)
    {
        var cluster = await MemoryCluster.StartAsync(size);
        await cluster.CreateAsync("S");
        await cluster.CreateAsync("other");
        await cluster.PublishAsync("S");
        return cluster;
    }

    private static async Task FailAsync(MemoryCluster cluster, string place)
    {
        if (place == "delivering")
        {
            cluster.Inboxes["to"].FailsOnce = true;
            cluster.Inboxes["to"].Subscribe();
            return;
        }

        var channel = (await cluster.LeaderAsync("S"))["S"];
        if (place == "proposing")
        {
            var refusal = await Assert.ThrowsAsync<ReplicaUnavailableException>(() => channel.RemoveAsync(static _ => throw new FormatException("A fault.")));
            Assert.Equal(ReplicaUnavailability.Stopped, refusal.Reason);
            return;
        }

        using var listening = channel.Listen(static () => throw new FormatException("A fault."));
        await cluster.PublishAsync("S");
        await MemoryCluster.UntilAsync(() => channel.IsStopped);
    }

    /// <summary>Every server refuses for good, one has the messages for a backup, and the other stream works.</summary>
    private static async Task AssertStoppedAsync(MemoryCluster cluster, ulong messages)
    {
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server["S"].Replica.IsGroupStopped));
        foreach (var server in cluster.Servers)
        {
            Assert.Equal(new PublishResult(0, Refusals.Stopped, PublishRetry.No), await MemoryCluster.SendAsync(server["S"]));
        }

        ChannelReplica[] newest = [];
        await MemoryCluster.InsistAsync(async () =>
        {
            var asked = cluster.Servers.Select(static server => (Channel: server["S"], Answer: server["S"].RequireNewestAsync())).ToList();
            await ((Task)Task.WhenAll(asked.Select(static one => one.Answer))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            newest = [.. asked.Where(static one => one.Answer.IsCompletedSuccessfully).Select(static one => one.Channel)];
            return newest.Length == 1;
        });
        using var reader = newest[0].OpenReader();
        reader.Seek(messages);
        Assert.Equal((messages, true), (newest[0].LastSequence, reader.TryRead(out _)));
        await cluster.PublishAsync("other");
    }
}
