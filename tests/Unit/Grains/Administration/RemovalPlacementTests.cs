using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Bayou.Unit.Grains.Replicas;
using Google.Protobuf;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

/// <summary>Where the replicas of a removed server go.</summary>
public sealed class RemovalPlacementTests
{
    [Theory]
    [InlineData("")]
    [InlineData("az:")]
    public async Task Replicas_GoToNoServerThatIsDownOrDrained(string zoneTag)
    {
        await using var cluster = await StartAsync(size: 4, zoneTag, static name => name == "s0" ? "az:1" : "az:2");
        var streams = new List<string>();
        for (var number = 0; number < 12; number++)
        {
            streams.AddRange(await cluster.PlaceAsync($"S{number}", replicas: 1) is ["s0"] ? [$"S{number}"] : []);
        }

        await MemoryCluster.InsistAsync(async () => (await cluster.AdministrationAt("s3").DrainAsync("s1", dryRun: false)).Outcome != AdminOutcome.Unavailable);
        await cluster.EndAsync(isKilled: false, cluster.Named("s2"));
        await MemoryCluster.UntilAsync(() => cluster.Named("s3").Host.AbsentPeers is ["s2"]);

        var plan = await cluster.RemoveAsync("s0", at: "s3", dryRun: true);
        Assert.Equal(["s3", "s3", "s3"], plan.Moves.Where(static move => move.Channel is not null).Select(static move => move.To));
        await cluster.RemoveAsync("s0", at: "s3");
        var target = cluster.Named("s3");
        Assert.All(streams, stream => Assert.Equal(target.Host.Life.Silo, new ReplicaId(Assert.Single(target.PlacementOf(stream)!.Replicas)).Silo));
    }

    [Fact]
    public async Task RemovalThatFailsAfterItsMoves_SaysSo_AndAdvisesNoRecovery()
    {
        await using var cluster = await StartAsync(size: 4, "region:", static name => $"region:{name}");
        var holder = Assert.Single(await cluster.PlaceAsync("S", replicas: 1));
        var others = cluster.Servers.Where(server => server.Name != holder).OrderBy(static server => server.Name, StringComparer.Ordinal).ToList();
        await cluster.EndAsync(isKilled: false, others[^1]);
        await MemoryCluster.InsistAsync(async () => others[0].Host.AbsentPeers.Count == 1
            && (await cluster.AdministrationAt(others[0].Name).RemoveAsync(holder, dryRun: true)).Outcome == AdminOutcome.Done);

        // The removal names the zones, and its moves do not. A leader would wait for its own entry for as long as that is lost.
        var asked = others.First(static server => !server.Host.Metadata.IsLeading);
        cluster.LostBytes = "region:"u8.ToArray();
        var result = await cluster.AdministrationAt(asked.Name).RemoveAsync(holder, dryRun: false);
        cluster.LostBytes = null;
        Assert.Equal(AdminOutcome.Unavailable, result.Outcome);
        Assert.Multiple(
            () => Assert.DoesNotContain("bayou recover", result.Message, StringComparison.Ordinal),
            () => Assert.Contains($"may be moving off {holder} already", result.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task DryRun_ShowsTheRemovalOfASecondLostServer()
    {
        await using var cluster = await MemoryCluster.StartAsync(5);
        var holders = await cluster.PlaceAsync("S", replicas: 5);
        await cluster.StoreAsync("S");
        await cluster.EndAsync(isKilled: false, cluster.Named(holders[0]), cluster.Named(holders[1]));
        var host = cluster.Named(holders[2]).Host;
        var first = new RemoveSilo { Silo = host.Services.Peers.Current.NumberOf(holders[0]).Value };

        // The group cannot report that it does without the first one, so that removal lasts.
        foreach (var server in cluster.Servers)
        {
            await server["S"].Replica.QueryAsync(() => server["S"].Replica.Settled = static (_, _) => { });
        }

        await MemoryCluster.InsistAsync(async () => (await host.Metadata.ChangeSiloAsync(new MetadataCommand { RemoveSilo = first })).Error is null);
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server.Host.AbsentPeers.Count == 2));

        var plan = await cluster.RemoveAsync(holders[1], at: holders[2], dryRun: true);
        Assert.True(plan.Outcome == AdminOutcome.Done, plan.Message);
        Assert.True(host.IsMember(holders[0]));
        Assert.Equal(plan.Moves, (await cluster.RemoveAsync(holders[1], at: holders[2])).Moves);
    }

    [Theory]
    [InlineData("x")]
    [InlineData("xy")]
    public async Task ServersThatWereLostBeforeTheyGotAVote_AreRemoved(string lost)
    {
        await using var cluster = await MemoryCluster.StartAsync(1);
        await cluster.PlaceAsync("S", replicas: 3);
        var (host, last) = (cluster.Named("s0").Host, await cluster.StoreAsync("S"));
        foreach (var name in lost)
        {
            await host.Metadata.RegisterSiloAsync(new PeerIdentity($"{name}", new Guid(name, 0, 0, new byte[8])), SiloNumber.None, StorageOptions.NewestLevel);
        }

        Assert.Equal(AdminOutcome.Refused, (await cluster.RemoveAsync("s0", at: "s0")).Outcome);
        foreach (var name in lost)
        {
            var result = await cluster.RemoveAsync($"{name}", at: "s0");
            Assert.True(result is { Outcome: AdminOutcome.Done }, result.Message);
            await MemoryCluster.UntilAsync(() => !host.IsMember($"{name}"));
        }

        Assert.True(await cluster.StoreAsync("S") > last);
    }

    [Fact]
    public async Task StreamWhoseCopiesAreAllLost_BeginsEmptyInAsManyZonesAsAreLeft()
    {
        await using var cluster = await StartAsync(size: 5, "az:", static name => name switch { "s0" => "az:0", "s1" or "s2" or "s3" => "az:1", _ => "az:2" });
        await cluster.PlaceAsync("S", replicas: 3);
        var server = cluster.Named("s1");
        var (host, lost) = (server.Host, server.PlacementOf("S")!);
        var removal = new RemoveSilo { Silo = host.Services.Peers.Current.NumberOf("s0").Value };
        await MemoryCluster.InsistAsync(async () =>
        {
            await host.Metadata.ChangeSiloAsync(new MetadataCommand { RemoveSilo = removal });
            await host.Metadata.RecreateAsync("*S", lost);
            await host.Metadata.PassBarrierAsync();
            return server.PlacementOf("S") is { } now && now.Group > lost.Group;
        });

        var placement = server.PlacementOf("S");
        Assert.NotNull(placement);
        Assert.Equal((true, 3, true), (placement.Group > lost.Group, placement.Replicas.Count, placement.IsKeptOn(cluster.Named("s4").Host.Life.Silo)));
    }

    [Fact]
    public async Task OnlyReplicaThatMovesToAServerThatIsDown_IsStillFound()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.RaiseAsync(FormatLevels.Placement);
        var holder = cluster.Named(Assert.Single(await cluster.PlaceAsync("S", replicas: 1)));
        var others = cluster.Servers.Where(server => server != holder).ToList();
        var (asked, group) = (others[0], holder.PlacementOf("S")!.Group);
        await cluster.EndAsync(isKilled: false, others[1]);
        await MemoryCluster.InsistAsync(async () =>
        {
            var move = new MoveReplica { Group = group.Value, Silo = holder.Host.Life.Silo.Value, Absent = { asked.Host.Life.Silo.Value } };
            await asked.Host.Metadata.MoveAsync([move]);
            return asked.PlacementOf("S")!.Leaving.Count == 1 && asked.Host.AbsentPeers.SequenceEqual([others[1].Name]);
        });

        Assert.Equal([holder.Name], asked.Host.Registry.LeaderCandidates(asked.PlacementOf("S")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RemovalThatDoesNotFit_IsWarnedOf_AndTakenBackWhole(bool isInterrupted)
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var homes = new Dictionary<string, MemoryCluster.Server>();
        foreach (var stream in (string[])["A", "B", "C"])
        {
            var home = homes[stream] = cluster.Named(Assert.Single(await cluster.PlaceAsync(stream, replicas: 1)));
            await cluster.StoreAsync(stream);
            await MemoryCluster.InsistAsync(async () => (await MemoryCluster.SendAsync(home[stream], "big"u8.ToArray(), [], new byte[500_000])).Error is null);
            await cluster.LimitAsync(home, 600_000);
        }

        // No new replica gets anything, so that the moves last.
        var (leaving, asked) = (homes["C"].Name, homes["A"]);
        cluster.LostBytes = "big"u8.ToArray();
        Assert.Contains((await cluster.RemoveAsync(leaving, at: asked.Name, dryRun: true)).Warnings,
            static warning => warning.Contains("too little room for stream C", StringComparison.Ordinal));
        await cluster.RemoveAsync(leaving, at: asked.Name);
        Assert.Single(asked.PlacementOf("C")!.Leaving);
        asked = isInterrupted ? await InterruptAdmissionAsync(cluster, leaving, asked.PlacementOf("C")!) : asked;

        await MemoryCluster.InsistAsync(async () =>
            (await cluster.AdministrationAt(asked.Name).AddAsync(leaving, dryRun: false)).Outcome != AdminOutcome.Unavailable);
        Assert.All(homes, home => Assert.Equal(home.Value.Host.Life.Silo, new ReplicaId(Assert.Single(asked.PlacementOf(home.Key)!.Replicas)).Silo));
        await MemoryCluster.InsistAsync(async () => await asked.Host.Metadata.ReadRowAsync(MetadataStateMachine.AdmissionRow) is null);
        cluster.LostBytes = null;
        await MemoryCluster.UntilAsync(() => homes.Keys.All(stream => asked.PlacementOf(stream)!.Leaving.Count == 0));
    }

    [Fact]
    public async Task TagsThatAReloadChanges_CountForARemoval_AndLeaveAStreamEditable()
    {
        string[] tagged = ["s0", "s1"];
        await using var cluster = await MemoryCluster.StartAsync(3, tagsOf: name => Volatile.Read(ref tagged).Contains(name) ? ["ssd"] : []);
        var (server, streams, stream) = (cluster.Named("s0"), cluster.StreamsAt("s0"), ClusterOperator.Settings("S", replicas: 2) with { Tags = ["ssd"] });
        await MemoryCluster.InsistAsync(async () => (await streams.CreateAsync(stream)).Stream is not null);
        var replicas = server.PlacementOf("S")!.Replicas;

        Volatile.Write(ref tagged, ["s0"]);
        await MemoryCluster.InsistAsync(async () => (await streams.UpdateAsync(stream with { MaxMessages = 5 })).Outcome == StreamOutcome.Done);
        Assert.Equal(replicas, server.PlacementOf("S")!.Replicas);
        Assert.Equal(StreamOutcome.Done, (await streams.CheckAsync(stream, isDryRun: true)).Outcome);
        Assert.Equal(StreamOutcome.NoServers, (await streams.CheckAsync(stream with { Replicas = 3 }, isDryRun: true)).Outcome);

        Volatile.Write(ref tagged, ["s0", "s2"]);
        await MemoryCluster.InsistAsync(async () =>
            (await cluster.RemoveAsync("s1", at: "s0", dryRun: true)).Moves.Any(static move => move is { Channel: not null, To: "s2" }));
    }

    [Fact]
    public async Task Edit_DropsNoReplica_ForAnExcludedServerThatHasTheTags()
    {
        string[] tagged = ["s0", "s1"];
        await using var cluster = await MemoryCluster.StartAsync(
            3, tagsOf: name => name == "s2" ? ["ssd", "!jetstream"] : Volatile.Read(ref tagged).Contains(name) ? ["ssd"] : []);
        var (server, streams, stream) = (cluster.Named("s0"), cluster.StreamsAt("s0"), ClusterOperator.Settings("S", replicas: 2) with { Tags = ["ssd"] });
        var excluded = cluster.Named("s2").Host.Life.Silo;
        await MemoryCluster.InsistAsync(() => server.Host.Metadata.QueryAsync(machine => machine.IsExcluded(excluded)));
        await MemoryCluster.InsistAsync(async () => (await streams.CreateAsync(stream)).Stream is not null);
        var replicas = server.PlacementOf("S")!.Replicas;

        Volatile.Write(ref tagged, ["s0"]);
        await MemoryCluster.InsistAsync(async () => (await streams.UpdateAsync(stream with { MaxMessages = 5 })).Outcome == StreamOutcome.Done);

        Assert.Equal(replicas, server.PlacementOf("S")!.Replicas);
    }

    /// <summary>Kills the asked server between the admission and the cancellation of a move, and returns it when it runs again.</summary>
    private static async Task<MemoryCluster.Server> InterruptAdmissionAsync(MemoryCluster cluster, string leaving, ChannelPlacement moving)
    {
        // The leader would keep the cancellation in its log, and commit it after its restart.
        await MemoryCluster.UntilAsync(() => cluster.Servers.Any(static server => server.Host.Metadata.Replica.IsLeading));
        var asked = cluster.Servers.First(server => server.Name != leaving && !server.Host.Metadata.Replica.IsLeading);
        await MemoryCluster.InsistAsync(() => asked.Host.Metadata.QueryAsync(static machine => machine.Silos.Leaving.Any()));
        var cancellation = new MetadataCommand { CancelMove = new() { Group = moving.Group.Value, Silos = { new ReplicaId(moving.Replicas[0]).Silo.Value } } }
            .ToByteArray();
        cluster.Loses = frame => frame.Span.IndexOf(cancellation) >= 0;
        var adding = Task.CompletedTask;
        await MemoryCluster.InsistAsync(async () =>
        {
            var isAdmitted = await asked.Host.Metadata.QueryAsync(static machine => !machine.Silos.Leaving.Any());
            adding = adding.IsCompleted && !isAdmitted ? cluster.AdministrationAt(asked.Name).AddAsync(leaving, dryRun: false) : adding;
            return isAdmitted;
        });
        await cluster.EndAsync(isKilled: true, asked);
        cluster.Loses = null;
        await cluster.RestoreAsync(asked.Name);
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server.Host.AbsentPeers.Count == 0));
        return cluster.Named(asked.Name);
    }

    private static async Task<MemoryCluster> StartAsync(int size, string zoneTag, Func<string, string> zoneOf)
    {
        var cluster = await MemoryCluster.StartAsync(size, tagsOf: name => [zoneOf(name)], zoneTag: zoneTag);
        await cluster.RaiseAsync(FormatLevels.Zones);
        await MemoryCluster.InsistAsync(async () =>
        {
            await Task.WhenAll(cluster.Servers.Select(static server => server.Host.TellTagsAsync()));
            return true;
        });
        return cluster;
    }
}
