using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Monitoring;
using Bayou.Links;
using Bayou.Unit.Grains.Replicas;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

public sealed class DrainTests
{
    /// <summary>A slow machine can spoil a round, so the test goes on until one has worked. Without a second proposal none does.</summary>
    [Fact]
    public async Task DrainThatMeetsAChangeOfLeader_IsCarriedOut()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await MemoryCluster.InsistAsync(async () =>
        {
            if (await cluster.AdministrationAt("s0").AddAsync("s2", dryRun: false) is not { Outcome: AdminOutcome.Unchanged }
                || cluster.Servers.FirstOrDefault(static server => server.Host.Metadata.IsLeading) is not { } leader)
            {
                return false;
            }

            cluster.LostLane = PeerLane.Append;
            var draining = cluster.AdministrationAt(leader.Name).DrainAsync("s2", dryRun: false);
            await MemoryCluster.InsistAsync(async () => draining.IsCompleted || await HasOpenEntryAsync(leader));

            // Every frame contains the empty text.
            cluster.LostBytes = [];
            await MemoryCluster.UntilAsync(() => !leader.Host.Metadata.IsLeading);
            (cluster.LostLane, cluster.LostBytes) = (null, null);
            return (await draining).Outcome == AdminOutcome.Done;
        });

        await MemoryCluster.InsistAsync(async () => (await cluster.AdministrationAt("s0").DrainAsync("s2", dryRun: true)).Outcome == AdminOutcome.Unchanged);
    }

    [Fact]
    public async Task StreamWhoseOtherServersAreDrained_IsNamed_AndNotWaitedFor()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var holders = await cluster.PlaceAsync("S", replicas: 2);
        var administration = cluster.AdministrationAt("s0");
        foreach (var holder in holders)
        {
            await MemoryCluster.InsistAsync(async () =>
                (await administration.DrainAsync(holder, dryRun: false)).Outcome is AdminOutcome.Done or AdminOutcome.Unchanged);
        }

        await MemoryCluster.InsistAsync(async () =>
            (await administration.DrainAsync(holders[1], dryRun: true)).Message.Contains("go on leading stream S", StringComparison.Ordinal));
        await MemoryCluster.InsistAsync(async () => await cluster.StoreAsync("S") > 0
            && (await administration.DescribeAsync(withDisks: false)).Silos.Any(static silo => silo is { Leaders: 1, MovableLeaders: 0 }));
    }

    private static async Task<bool> HasOpenEntryAsync(MemoryCluster.Server server) =>
        (await new ReplicaReader(server.Host).ReadAsync()).Any(static group => group.Members.Any(member => member.MatchIndex > group.CommitIndex));
}
