using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Metadata.Log;
using Bayou.Links;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Bayou.Unit.Grains.Replicas;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

/// <summary>A group with one replica on a server that is lost for good, and another one that is damaged.</summary>
public sealed class LostAndDamagedTests
{
    private const string Doubt = "Most copies of stream S are away or damaged";

    /// <summary>Entries that no other log reaches.</summary>
    private static readonly GroupFault Entries = new() { KnownTerm = 1000, KnownIndex = 1000 };
    private static readonly GroupFault HardState = new() { MayLackHardState = true };

    /// <param name="size">The number of servers.</param>
    /// <param name="survivors">A letter for each replica that is left: Whole, or without Entries or Hard state. A small one has missed a message.</param>
    [Theory]
    [InlineData(3, "E")]
    [InlineData(3, "H")]
    [InlineData(3, "Ew")]
    [InlineData(3, "hW")]
    [InlineData(3, "Ee")]
    [InlineData(4, "eH")]
    public async Task Stream_GoesOnWithTheLongestLog_OnceTheLostServerIsRemoved(int size, string survivors)
    {
        await using var cluster = await MemoryCluster.StartAsync(size);
        var (holders, last) = await LoseAsync(cluster, survivors);
        await RestartAsync(cluster, holders[1..]);

        // The server that is asked has never heard the lost one since its start.
        Assert.StartsWith(Doubt, (await cluster.RemoveAsync(holders[0], at: holders[1], dryRun: true)).Warnings[0], StringComparison.Ordinal);
        await cluster.RemoveAsync(holders[0], at: holders[1]);
        Assert.True(await cluster.StoreAsync("S") > last);
        await cluster.WarnsAsync("Most copies of stream S are lost");
        Assert.DoesNotContain(cluster.Warnings, static warning => warning.Contains("have all its messages", StringComparison.Ordinal));
    }

    [Fact]
    public async Task OnlyReplicaThatIsLeft_GoesOn_IfNoServerCanTakeAnother()
    {
        await using var cluster = await StartWithTagsAsync(replicas: 2);
        var (holders, last) = await LoseAsync(cluster, "H");
        await RestartAsync(cluster, holders[1..]);

        await cluster.RemoveAsync(holders[0], at: "s2");
        Assert.True(await cluster.StoreAsync("S") > last);
    }

    /// <summary>The damage makes a server that has left in order a voter again. No operator has agreed to a loss.</summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public async Task OnlyReplica_ThatForgetsAnOrderlyRemoval_WaitsForTheOperator(int replicas, int lostChanges)
    {
        await using var cluster = await StartWithTagsAsync(replicas);
        var leaver = (await cluster.PlaceAsync("S", replicas))[0];
        var (heir, silo) = (cluster.Named(leaver == "s0" ? "s1" : "s0"), cluster.Named(leaver).Host.Life.Silo);
        var group = heir.PlacementOf("S")!.Group;
        await cluster.StoreAsync("S");
        Assert.Equal(AdminOutcome.Done, (await cluster.RemoveAsync(leaver, at: "s2")).Outcome);
        await MemoryCluster.InsistAsync(() => heir.Host.Metadata.QueryAsync(machine => machine.Vacated.Contains(silo)));
        await cluster.EndAsync(isKilled: false, cluster.Named(leaver));
        await MemoryCluster.UntilAsync(() => heir.Host.Services.Peers.Current.IsGone(silo));
        await cluster.StoreAsync("S");
        await cluster.EndAsync(isKilled: true, heir);
        cluster.HasDamage = true;
        cluster.LoseChanges(heir.Name, group, lostChanges);
        await cluster.RestoreAsync(heir.Name);

        await cluster.WarnsAsync("cop", "of stream S");
        Assert.StartsWith(
            "The only copy of stream S is damaged",
            Assert.Single(cluster.Warnings, static warning => warning.Contains("of stream S", StringComparison.Ordinal)),
            StringComparison.Ordinal);
        var channel = cluster.Named(heir.Name)["S"];
        Assert.Equal((group, false, true), (channel.Group, channel.IsLeading, channel.LastSequence > 0));
    }

    /// <summary>The metadata of its last checkpoint may still count on a server that has left.</summary>
    [Fact]
    public async Task DamagedReplica_AdvisesNothing_UntilItsServerHasTheCurrentMetadata()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var (holders, _) = await LoseAsync(cluster, "EW");
        var starting = cluster.RestoreAsync(holders[1]);
        var server = cluster.Named(holders[1]);
        await MemoryCluster.UntilAsync(() => server["S"] is not null);

        // Each round of questions looks at the wanted members at most twice, and twenty rounds lead to a report.
        var (replica, looks) = (server["S"].Replica, 0);
        var wanted = replica.WantedMembers;
        await replica.QueryAsync(() => replica.WantedMembers = () => Interlocked.Increment(ref looks) > 0 ? wanted() : null);
        await MemoryCluster.UntilAsync(() => Volatile.Read(ref looks) > 45);
        var early = cluster.Warnings.ToList();

        await Task.WhenAll(starting, cluster.RestoreAsync(holders[2]));
        Assert.DoesNotContain(early, static warning => warning.Contains("of stream S", StringComparison.Ordinal));
    }

    /// <param name="isReplaced">Whether an empty server has taken the place of the lost one. If not, its removal has begun without a warning.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task DamageThatIsFoundLater_WaitsForTheOperator_AndTheLogSaysWhatToDo(bool isReplaced)
    {
        await using var cluster = await MemoryCluster.StartAsync(5);
        var (holders, last) = await LoseAsync(cluster, "HW");
        await RestartAsync(cluster, holders[2..]);
        var host = cluster.Named(holders[2]).Host;
        var lost = host.Services.Peers.Current.NumberOf(holders[0]);
        await MemoryCluster.InsistAsync(async () => (await (isReplaced
            ? host.Metadata.RegisterSiloAsync(new PeerIdentity(holders[0], new Guid(7, 0, 0, new byte[8])), lost, StorageOptions.NewestLevel)
            : host.Metadata.ChangeSiloAsync(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = lost.Value } }))).Error is null);
        await RestartAsync(cluster, holders[1..2]);

        await cluster.WarnsAsync("stream S", $"waits for {holders[0]}", "bayou cluster remove");
        Assert.DoesNotContain(cluster.Servers, static server => server["S"] is { IsLeading: true });
        Assert.StartsWith(Doubt, (await cluster.RemoveAsync(holders[0], at: holders[2])).Warnings[0], StringComparison.Ordinal);
        Assert.True(await cluster.StoreAsync("S") > last);
    }

    [Fact]
    public async Task DamagedMetadata_AreNamedInTheLog_AndInTheRefusalOfTheRemoval()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.EndAsync(isKilled: false, cluster.Named("s0"), cluster.Named("s1"));

        // If the last server were left leading, the damaged one would keep it in office. It gives that up only when it is asked.
        await MemoryCluster.InsistAsync(async () =>
            (await cluster.AdministrationAt("s2").RemoveAsync("s0", dryRun: true)).Message.Contains("bayou recover", StringComparison.Ordinal)
            && !cluster.Named("s2").Host.Metadata.IsLeading);
        cluster.HasDamage = true;
        cluster.Damage("s1", GroupId.Metadata, HardState);
        var starting = cluster.RestoreAsync("s1");

        await cluster.WarnsAsync("metadata", "s0", "bayou recover");
        var refusal = await cluster.AdministrationAt("s2").RemoveAsync("s0", dryRun: true);
        Assert.Equal(AdminOutcome.Unavailable, refusal.Outcome);
        Assert.Contains("start s0, and see the logs", refusal.Message, StringComparison.Ordinal);
        await Task.WhenAll(starting, cluster.RestoreAsync("s0"));
    }

    [Fact]
    public async Task MetadataWithoutALiveMajority_AreAnsweredWithTheAdviceToRecover()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.EndAsync(isKilled: false, cluster.Named("s0"), cluster.Named("s1"));
        await MemoryCluster.UntilAsync(() => cluster.Named("s2").Host.AbsentPeers.Count == 2);

        // The last server may have been left leading, and gives that up only when it is asked.
        await MemoryCluster.InsistAsync(async () =>
            (await cluster.AdministrationAt("s2").RemoveAsync("s0", dryRun: true)).Message.Contains("bayou recover", StringComparison.Ordinal));
    }

    [Fact]
    public async Task DamagedSegmentOfTheOnlyReplicaThatIsLeft_IsNamedInTheLog()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var (holders, _) = await LoseAsync(cluster, "W");
        LoseSegment(cluster, holders[1]);
        await RestartAsync(cluster, holders[1..]);

        Assert.StartsWith(Doubt, (await cluster.RemoveAsync(holders[0], at: holders[1])).Warnings[0], StringComparison.Ordinal);
        await cluster.WarnsAsync("The only copy of stream S is damaged");
    }

    [Fact]
    public async Task RemovalOfALostServer_Ends_AlsoIfTheOthersCannotMendEachOther()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var (holders, _) = await LoseAsync(cluster, "WW");
        holders[1..].ForEach(name => LoseSegment(cluster, name));
        await RestartAsync(cluster, holders[1..]);
        await cluster.LeaderAsync("S");

        Assert.StartsWith(Doubt, (await cluster.RemoveAsync(holders[0], at: holders[1])).Warnings[0], StringComparison.Ordinal);
        var server = cluster.Named(holders[1]);
        await MemoryCluster.UntilAsync(() => !server.Host.IsMember(holders[0]) && server["S"].Replica.Membership.Voters.Count == 2);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task StreamThatShrinksToADamagedReplica_KeepsTheOtherUntilThatIsMended(bool otherRestarts)
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.RaiseAsync(FormatLevels.Resizing);
        var (holders, _) = await LoseAsync(cluster, "W");
        LoseSegment(cluster, holders[0]);

        // The repair takes long, as that of a large stream does.
        cluster.LostLane = PeerLane.Bulk;
        await cluster.RestoreAsync();
        var damaged = cluster.Named(holders[0]);
        var replica = damaged["S"].Replica;
        await ShrinkToAsync(damaged);
        await MemoryCluster.UntilAsync(() => replica.IsLeading);

        // The leader looks at the wanted members once in each of its ticks.
        var (wanted, looks) = (replica.WantedMembers, 0);
        await replica.QueryAsync(() => replica.WantedMembers = () => Interlocked.Increment(ref looks) > 0 ? wanted() : null);
        if (otherRestarts)
        {
            await cluster.EndAsync(isKilled: false, cluster.Named(holders[1]));
            damaged.Host.OnLinkDown(holders[1]);
            Volatile.Write(ref looks, 0);
            await MemoryCluster.UntilAsync(() => Volatile.Read(ref looks) > 10 || !replica.IsLeading);
            await cluster.RestoreAsync();
            Volatile.Write(ref looks, 0);
        }

        await MemoryCluster.UntilAsync(() => Volatile.Read(ref looks) > 100 || replica.IsAlone);
        Assert.False(replica.IsAlone);

        cluster.LostLane = null;
        await MemoryCluster.UntilAsync(() => replica is { IsAlone: true, IsDamaged: false });
    }

    [Fact]
    public async Task StreamThatShrinksToOneReplica_MendsDamageThatNoReaderHasMet()
    {
        await using var cluster = await MemoryCluster.StartAsync(2);
        await cluster.RaiseAsync(FormatLevels.Resizing);
        await cluster.PlaceAsync("S", replicas: 2);
        var (server, last) = (cluster.Named("s0"), await cluster.StoreAsync("S"));
        await MemoryCluster.UntilAsync(() => server["S"]?.LastSequence == last);
        var replica = server["S"].Replica;
        await replica.QueryAsync(replica.Messages!.Describe);
        using (var file = cluster.DiskOf("s0").Open(SegmentOf(cluster, "s0")))
        {
            var bytes = new byte[file.Length];
            file.Write("M"u8, bytes.AsSpan(0, file.Read(bytes, 0)).IndexOf("message"u8));
        }

        await ShrinkToAsync(server);
        await MemoryCluster.UntilAsync(() => replica.IsAlone);
        Assert.Equal(0, server.Host.Services.Store.Files!.Verify(replica.Group).FaultCount);
    }

    private static Task ShrinkToAsync(MemoryCluster.Server server) => MemoryCluster.InsistAsync(async () => server.Host.AbsentPeers.Count == 0
        && (await server.Host.Metadata.ResizeStreamAsync(ClusterOperator.Settings("S", replicas: 1), server.Host.Life.Silo)).Error is null);

    private static void LoseSegment(MemoryCluster cluster, string server) => cluster.DiskOf(server).Delete(SegmentOf(cluster, server));

    private static string SegmentOf(MemoryCluster cluster, string server)
    {
        var disk = cluster.DiskOf(server);
        var folder = $"seg/{Assert.Single(disk.List("seg"))}";
        return $"{folder}/{disk.List(folder).Single(static name => name.EndsWith(".seg", StringComparison.Ordinal))}";
    }

    /// <summary>Starts three servers with a stream that may not be on the last one.</summary>
    private static async Task<MemoryCluster> StartWithTagsAsync(int replicas)
    {
        var cluster = await MemoryCluster.StartAsync(3, tagsOf: static name => name == "s2" ? [] : ["ssd"]);
        await cluster.RaiseAsync(FormatLevels.Placement);
        await MemoryCluster.InsistAsync(async () =>
        {
            await Task.WhenAll(cluster.Servers.Select(static server => server.Host.TellTagsAsync()));
            return (await cluster.Servers.First().Host.CreateStreamAsync(ClusterOperator.Settings("S", replicas) with { Tags = ["ssd"] })).Error is null;
        });
        return cluster;
    }

    private static Task RestartAsync(MemoryCluster cluster, List<string> names) => Task.WhenAll(names.Select(cluster.RestoreAsync));

    /// <summary>Ends and damages the servers of a stream. Returns their names, that of the lost one first, and the last sequence.</summary>
    private static async Task<(List<string> Holders, ulong Last)> LoseAsync(MemoryCluster cluster, string survivors)
    {
        var holders = await cluster.PlaceAsync("S", survivors.Length + 1);
        var (group, last) = (cluster.Servers.First().PlacementOf("S")!.Group, await cluster.StoreAsync("S"));
        await MemoryCluster.UntilAsync(() => holders.TrueForAll(name => cluster.Named(name)["S"]?.LastSequence == last));
        if (survivors.ToList().FindIndex(char.IsLower) is >= 0 and var behind)
        {
            await cluster.EndAsync(isKilled: false, cluster.Named(holders[behind + 1]));
            last = await cluster.StoreAsync("S");
        }

        await cluster.EndAsync(isKilled: false, cluster.Servers.Where(server => holders.Contains(server.Name)));
        cluster.HasDamage = true;
        foreach (var (name, kind) in holders[1..].Zip(survivors.ToUpperInvariant()).Where(static survivor => survivor.Second != 'W'))
        {
            cluster.Damage(name, group, kind == 'E' ? Entries : HardState);
        }

        return (holders, last);
    }
}
