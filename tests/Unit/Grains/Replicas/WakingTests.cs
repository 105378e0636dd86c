using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

/// <summary>Deliveries and feeds go on after a start and under a new leader, without a request to their stream.</summary>
public sealed class WakingTests
{
    private static readonly ConsumerSettings Puller = new() { Name = "c", Protocol = 1, AckWait = TimeSpan.FromHours(1) };

    /// <summary>After a kill the consumers are in no checkpoint.</summary>
    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public async Task AfterAStart_WhatIsOwedGoesOn(int size, bool isKilled)
    {
        await using var cluster = await PrepareAsync(size);
        await cluster.EndAsync(isKilled, cluster.Servers);
        await cluster.RestoreAsync();
        await AssertGoesOnAsync(cluster);

        // A sole voter applies its journal after a kill, which takes a leader.
        Assert.True((size == 1 && isKilled) || cluster.Servers.All(static server => server["idle"].Replica is { IsAwake: false, IsLeading: false }));
    }

    [Fact]
    public async Task AfterTheLossOfASleepingLeader_WhatIsOwedGoesOn()
    {
        await using var cluster = await PrepareAsync(size: 3);
        await cluster.EndAsync(isKilled: true, cluster.Servers.First(static server => server["unsent"].IsLeading));
        await AssertGoesOnAsync(cluster);
    }

    private static async Task<MemoryCluster> PrepareAsync(int size)
    {
        var cluster = await MemoryCluster.StartAsync(size);
        (cluster.Inboxes["unsent"].Rest, cluster.Inboxes["beating"].Rest) = (0, 0);
        string[] streams = ["unsent", "beating", "idle"];
        foreach (var stream in streams)
        {
            await cluster.CreateAsync(stream);
        }

        await cluster.CreateAsync("copy", static stream => stream with { Sources = [new StreamSource { Name = "idle" }] });
        await cluster.PublishAsync("unsent");
        await cluster.PublishAsync("idle");
        await cluster.PutAsync("unsent", Puller with { Address = "unsent", Filters = ["subject"] });
        await cluster.PutAsync("beating", Puller with { Address = "beating", Heartbeat = TimeSpan.FromMilliseconds(100) });
        await cluster.PutAsync("idle", Puller);
        await Task.WhenAll(streams.Append("copy").Select(cluster.SleepsAsync));
        return cluster;
    }

    private static async Task AssertGoesOnAsync(MemoryCluster cluster)
    {
        cluster.Inboxes["unsent"].Subscribe();
        cluster.Inboxes["beating"].Subscribe();
        await MemoryCluster.UntilAsync(() => cluster.Inboxes["unsent"].MessageCount > 0 && cluster.Servers.Any(static server => server["copy"].IsLeading));
        Assert.Equal(ReceiverNotice.Heartbeat, (await cluster.Inboxes["beating"].ReceiveAsync(1))[0].Notice);
    }
}
