using System.Text;
using Bayou.Gateway.JetStream.Monitoring;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Monitoring;
using Bayou.Links;
using Bayou.Replication.Peers;
using Bayou.Unit.Grains.Administration;
using Bayou.Unit.Storage;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

public sealed class ServerRoomTests
{
    private const string Sessions = "$MQTT_sessions";

    [Fact]
    public async Task Leader_RefusesWhileAFollowerIsFull()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.CreateAsync("S");
        await cluster.PublishAsync("S");
        var leader = await cluster.LeaderAsync("S");
        var follower = cluster.Servers.First(server => server != leader);
        await cluster.LimitAsync(follower, 1);
        Assert.Equal(Refusals.ServerFull, (await MemoryCluster.SendAsync(leader["S"])).Error);
        cluster.Limits[follower.Name] = 1 << 30;
        await cluster.PublishAsync("S");
    }

    [Theory]
    [InlineData("s0", 0)]
    [InlineData("s1", 0)]
    [InlineData("s0", 999)]
    [InlineData("s1", 999)]
    public async Task NewStreams_AvoidAServerThatCannotHoldThem(string small, long limit)
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.RaiseAsync(FormatLevels.Resizing);
        await cluster.LimitAsync(cluster.Named(small), limit);
        var server = cluster.Named("s0");
        foreach (var name in (string[])["A", "B", "C"])
        {
            var stream = ClusterOperator.Settings(name, replicas: 1) with { MaxBytes = 1000 };
            await MemoryCluster.InsistAsync(async () => (await cluster.StreamsAt("s0").CreateAsync(stream)).Stream is not null);
            Assert.False(server.PlacementOf(name)!.IsKeptOn(cluster.Named(small).Host.Life.Silo));
            Assert.True(await cluster.StreamsAt("s0").HasRoomAsync(stream));
            Assert.False(await cluster.StreamsAt("s0").HasRoomAsync(stream with { Replicas = 3 }));
        }

        var two = ClusterOperator.Settings("NEW", replicas: 2) with { MaxBytes = 1000 };
        await MemoryCluster.InsistAsync(() => cluster.StreamsAt("s0").HasRoomAsync(two));
        await cluster.EndAsync(isKilled: false, cluster.Named("s2"));
        await MemoryCluster.InsistAsync(async () => !await cluster.StreamsAt("s0").HasRoomAsync(two));
    }

    [Fact]
    public async Task StreamThatRefusesForLackOfRoom_NeedsAttention()
    {
        await using var cluster = await MemoryCluster.StartAsync(1);
        await cluster.CreateAsync("S");
        await cluster.PublishAsync("S");
        var server = cluster.Servers.Single();
        var reader = new ReplicaReader(server.Host);
        Assert.Empty((await reader.DescribeServerAsync(withDisk: false)).Troubles ?? []);

        await cluster.LimitAsync(server, 1);
        Assert.Equal(Refusals.ServerFull, (await MemoryCluster.SendAsync(server["S"])).Error);
        var trouble = Assert.Single((await reader.DescribeServerAsync(withDisk: false)).Troubles ?? []);
        Assert.Equal("S", trouble.Stream);
        Assert.Contains("max_file_store", trouble.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FullFollowerThatIsDown_HoldsUpNoPublish()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.CreateAsync("S");
        await cluster.PublishAsync("S");
        var leader = await cluster.LeaderAsync("S");
        var follower = cluster.Servers.First(server => server != leader);
        await cluster.LimitAsync(follower, 1);
        Assert.False(await IsStoredAsync(cluster, "S", "a", 10));

        var silo = follower.Host.Life.Silo;
        await cluster.EndAsync(isKilled: true, follower);
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(server => !server.Host.Services.Liveness.IsAlive(silo)));
        Assert.True(await IsStoredAsync(cluster, "S", "a", 10));
    }

    /// <summary>Each of the two streams fits alone.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ServerThatComesBack_FetchesOnlyWhatFits_AndTheRestOnceThereIsRoom(bool raisesLimit)
    {
        const long StreamBytes = 3_000_000;
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.CreateAsync("S");
        await cluster.CreateAsync("T");
        var name = cluster.Servers.First().Name;
        await cluster.EndAsync(isKilled: false, cluster.Servers.Where(server => server.Name == name));
        var payload = Noise(StreamBytes / 10);
        for (var i = 0; i < 20; i++)
        {
            var stream = i % 2 == 0 ? "S" : "T";
            await MemoryCluster.InsistAsync(
                async () => (await MemoryCluster.SendAsync((await cluster.LeaderAsync(stream))[stream], [(byte)'a'], [], payload)).Error is null);
        }

        cluster.Limits[name] = StreamBytes + 500_000;
        await cluster.RestoreAsync();
        var back = cluster.Servers.Single(server => server.Name == name);
        await MemoryCluster.UntilAsync(() => Fetched() == 2 || (Fetched() == 1 && cluster.Warnings.Any(IsAboutRoom)));
        Assert.Equal(1, Fetched());
        Assert.InRange(back.Host.Registry.Room.TakenBytes(isInMemory: false), StreamBytes, cluster.Limits[name]);

        if (raisesLimit)
        {
            cluster.Limits[name] = 1 << 30;
        }
        else
        {
            await MemoryCluster.InsistAsync(async () => (await back.Host.UpdateStreamAsync(Shrunk("S"))).Error is null);
            await MemoryCluster.InsistAsync(async () => (await back.Host.UpdateStreamAsync(Shrunk("T"))).Error is null);
        }

        await MemoryCluster.UntilAsync(() => Fetched() == 2);

        int Fetched() => ((string[])["S", "T"]).Count(stream => back[stream]?.Committed.LastSequence >= 10);

        StreamSettings Shrunk(string stream) => back[stream].Stream! with { MaxMessages = 1 };
    }

    [Fact]
    public async Task ReplicaThatWaitsForRoom_IsNeitherHealthyNorReady()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var back = await LeaveBehindAsync(cluster);
        var replicas = new ServerReplicas(back.Host, () => back.Deliveries, new StreamingOptions());
        await MemoryCluster.UntilAsync(() => replicas.HasCurrentMetadata && back["S"].Room.AwaitsRoom && back["S"].Replica.ReachesMajority);
        Assert.Equal([ReplicaTrouble.NoRoom], replicas.FindTroubles().Select(static one => one.Trouble));
        Assert.False(replicas.HasCaughtUp);
        Assert.Single(await new ReplicaReader(back.Host).ReadAsync(), static replica => replica.AwaitsRoom);

        cluster.Limits[back.Name] = 1 << 30;
        await MemoryCluster.UntilAsync(() => back["S"].Committed.LastSequence >= 10 && replicas.HasCaughtUp);
    }

    /// <summary>Until its leader offers a snapshot, the replica itself knows nothing of what it has missed.</summary>
    [Fact]
    public async Task ServerThatComesBack_IsNeitherHealthyNorReady_BeforeItsReplicaLearnsThatItLags()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var name = await FillWithoutOneAsync(cluster);
        cluster.LostLane = PeerLane.Bulk;
        await cluster.RestoreAsync();
        var back = cluster.Servers.Single(server => server.Name == name);
        await MemoryCluster.InsistAsync(async () => back.Host.Services.Lagging.HasHeardAll(back.Host.Services.Now) && Replicas().HasCurrentMetadata
            && !Replicas().HasCaughtUp && !await IsHealthyAsync());

        cluster.LostLane = null;
        await MemoryCluster.InsistAsync(async () => Replicas().HasCaughtUp && await IsHealthyAsync());

        ServerReplicas Replicas() => ReplicasOf(back);

        async Task<bool> IsHealthyAsync() =>
            await new JetStreamHealth(accounts: null!, Replicas(), static () => true, static () => true).CheckAsync(new("", "", "", IsMetaOnly: false)) is [];
    }

    /// <summary>After a start of the whole cluster a stream has no leader until it gets a request. The lack of room keeps the replica behind.</summary>
    [Fact]
    public async Task ServerThatComesBack_LearnsThatItLags_InAStreamWithoutALeader()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var name = await FillWithoutOneAsync(cluster);
        await cluster.EndAsync(isKilled: false, cluster.Servers);
        cluster.Limits[name] = 1_000_000;
        await cluster.RestoreAsync();
        var back = cluster.Servers.Single(server => server.Name == name);
        await MemoryCluster.UntilAsync(() => back["S"].Room.AwaitsRoom && !ReplicasOf(back).HasCaughtUp);

        cluster.Limits[name] = 1 << 30;
        await MemoryCluster.UntilAsync(() => back["S"].Committed.LastSequence >= 10 && cluster.Servers.All(static server => ReplicasOf(server).HasCaughtUp));
    }

    /// <summary>The voters that the replica knows have left the group, so its own calls for an election reach no member.</summary>
    [Fact]
    public async Task ServerThatComesBack_CatchesUp_InAStreamWhoseOtherReplicasHaveMoved()
    {
        await using var cluster = await MemoryCluster.StartAsync(4);
        var stream = new StreamSettings { Name = "S", Channel = "*S", Subjects = ["S"], Replicas = 3 };
        await MemoryCluster.InsistAsync(async () => (await cluster.Servers.First().Host.CreateStreamAsync(stream)).Error is null);
        await MemoryCluster.UntilAsync(() => cluster.Servers.Count(static server => server["S"] is not null) == 3);
        var away = cluster.Servers.First(static server => server["S"] is not null);
        var (group, others) = (away["S"].Group, away["S"].Replica.Membership.Voters.Except([away["S"].Replica.Id.Value]).ToList());
        await cluster.EndAsync(isKilled: false, away);
        var host = cluster.Servers.First(static server => server["S"] is not null).Host;
        foreach (var other in others)
        {
            await MemoryCluster.InsistAsync(async () =>
            {
                var placement = host.Registry.PlacementOf(group)!;
                if (placement.Replicas.Contains(other))
                {
                    await host.Metadata.MoveReplicaAsync(group, new ReplicaId(other).Silo, []);
                }

                return !placement.Replicas.Contains(other) && placement.Leaving.Count == 0;
            });
        }

        // A replica that has not applied the last change would call an election by itself.
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server["S"] is not { Replica.NeedsMembers: true }));
        await cluster.EndAsync(isKilled: false, cluster.Servers);
        await cluster.RestoreAsync();
        var back = cluster.Servers.Single(server => server.Name == away.Name);
        await MemoryCluster.UntilAsync(() => back["S"] is { Replica.NeedsMembers: false } && ReplicasOf(back).HasCaughtUp);
    }

    [Fact]
    public async Task ReplicaThatLags_HoldsReadinessBackNoLonger_OnceItsStreamHasNoMajority()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var name = await FillWithoutOneAsync(cluster);
        cluster.LostLane = PeerLane.Bulk;
        await cluster.RestoreAsync();
        var back = cluster.Servers.Single(server => server.Name == name);
        await MemoryCluster.UntilAsync(() => back["S"].Replica.IsBehind && ReplicasOf(back) is { HasCurrentMetadata: true, HasCaughtUp: false });

        await cluster.EndAsync(isKilled: true, cluster.Servers.Where(server => server != back));
        await MemoryCluster.UntilAsync(() => ReplicasOf(back).HasCaughtUp && ReplicasOf(back).FindTroubles() is [(_, ReplicaTrouble.NoQuorum)]);
        Assert.True(back["S"].Replica.IsBehind);
    }

    [Fact]
    public async Task ClusterThatStartsAsAWhole_BecomesReady_AndWakesNoStreamWhoseReplicasAreLevel()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.CreateAsync("S");

        // On a busy machine a leader may hand over just before the end.
        await MemoryCluster.InsistAsync(async () =>
        {
            await cluster.PublishAsync("S");
            await cluster.SleepsAsync("S");
            var replicas = cluster.Servers.Select(static server => server["S"].Replica).ToList();
            await cluster.EndAsync(isKilled: false, cluster.Servers);
            await cluster.RestoreAsync();
            return replicas.TrueForAll(static replica => !replica.IsAwake) && replicas.DistinctBy(static replica => replica.End).Count() == 1;
        });

        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => ReplicasOf(server).HasCaughtUp));
        Assert.All(cluster.Servers, static server => Assert.True(server["S"].Replica is { IsAwake: false, Asleep: null }));
    }

    [Fact]
    public async Task Server_BecomesReady_WhileAnotherOneIsDown()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.CreateAsync("S");
        await cluster.EndAsync(isKilled: false, cluster.Servers.Where(static server => server.Name != "s0"));
        await cluster.RestoreAsync(only: "s1");
        var back = cluster.Servers.Single(static server => server.Name == "s1");
        await MemoryCluster.UntilAsync(() => new ServerReplicas(back.Host, () => back.Deliveries, new StreamingOptions()).HasCaughtUp);
    }

    /// <summary>Few entries hold many bytes here, so the replica is close to the leader by their number.</summary>
    [Fact]
    public async Task StreamThatShrinks_KeepsItsMajority_WhileAReplicaWaitsForRoom()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var back = await LeaveBehindAsync(cluster);
        await MemoryCluster.InsistAsync(async () => (await back.Host.UpdateStreamAsync(back["S"].Stream! with { Replicas = 2 })).Error is null);
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(server => server["S"].Stream!.Replicas == 2));

        // A leader plans a change of members in each tick.
        for (var i = 0; i < 10; i++)
        {
            await cluster.LimitAsync(back, cluster.Limits[back.Name]);
        }

        Assert.All(cluster.Servers, static server => Assert.Equal(3, server["S"].Replica.Membership.Voters.Count));
        await MemoryCluster.InsistAsync(async () => (await back.Host.UpdateStreamAsync(back["S"].Stream! with { MaxMessages = 1 })).Error is null);
        await MemoryCluster.UntilAsync(() => back["S"].Replica.IsCurrent && back["S"].Replica.Membership.Voters.Count == 2);
    }

    [Fact]
    public async Task NewReplica_IsFetchedOnlyOnceItFits()
    {
        await using var cluster = await MemoryCluster.StartAsync(2);
        var (first, stream) = (cluster.Servers.First(), new StreamSettings { Name = "S", Channel = "*S", Subjects = ["S"], Replicas = 1 });
        await MemoryCluster.InsistAsync(async () => (await first.Host.CreateStreamAsync(stream)).Error is null);
        await MemoryCluster.UntilAsync(() => cluster.Servers.Any(static server => server["S"] is not null));
        var (holder, other) = (cluster.Servers.Single(static one => one["S"] is not null), cluster.Servers.Single(static one => one["S"] is null));
        for (var i = 0; i < 10; i++)
        {
            await MemoryCluster.InsistAsync(async () => (await MemoryCluster.SendAsync(holder["S"], [(byte)'a'], [], Noise(300_000))).Error is null);
        }

        cluster.Limits[other.Name] = 1_000_000;
        await MemoryCluster.InsistAsync(async () => (await first.Host.UpdateStreamAsync(holder["S"].Stream! with { Replicas = 2 })).Error is null);
        await MemoryCluster.UntilAsync(() => other["S"]?.Committed.LastSequence > 0 || cluster.Warnings.Any(IsAboutRoom));
        Assert.Equal(0, other.Host.Registry.Room.TakenBytes(isInMemory: false));
        await holder["S"].PassBarrierAsync();

        cluster.Limits[other.Name] = 1 << 30;
        await MemoryCluster.UntilAsync(() => other["S"].Committed.LastSequence >= 10);
    }

    [Fact]
    public async Task RoomForSharedStreams_DoesNotDependOnTheirSize_WhileTheyChange()
    {
        var (room, other, stream) = (new ServerRoom { Limit = static _ => 1000 }, new SiloNumber(2), new StreamSettings { Name = "S", Channel = "*S" });
        var share = new ServerRoom.Share(room);
        share.ShareWith([other]);
        share.Follow(stream, 600);
        await WatchAsync(i => share.Set(600 + (i % 2)), () => Assert.Equal(1000, room.BytesFor(other, isInMemory: false)));
        share.Set(600);
        await WatchAsync(_ => share.Follow(stream, 600), () => Assert.Equal(600, room.TakenBytes(isInMemory: false)));

        // Only looks count between which the other thread has run.
        static async Task WatchAsync(Action<ulong> change, Action check)
        {
            var (changes, isOver) = (0UL, false);
            var changing = Task.Run(
                () =>
                {
                    while (!Volatile.Read(ref isOver))
                    {
                        change(Interlocked.Increment(ref changes));
                    }
                },
                TestContext.Current.CancellationToken);
            try
            {
                for (var (looks, seen) = (0, 0UL); looks < 100 && !changing.IsCompleted; Thread.Yield())
                {
                    check();
                    var now = Volatile.Read(ref changes);
                    (looks, seen) = (looks + (now == seen ? 0 : 1), now);
                }
            }
            finally
            {
                Volatile.Write(ref isOver, true);
                await changing;
            }
        }
    }

    [Fact]
    public async Task StreamAtItsOwnLimit_GoesOnOnAFullServer()
    {
        await using var cluster = await StartAsync("S", static stream => stream with { MaxBytes = 10_000 });
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
        cluster.Limits["s0"] = 8000;
        Assert.False(await IsStoredAsync(cluster, "S", "a", 1000));
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
    }

    [Theory]
    [InlineData("session.>", "session.a")]
    [InlineData("$MQTT.sessions", "$MQTT.sessions")]
    public async Task PublishOfAClient_IsRefusedInAStreamWithTheNameOfTheSessions(string captured, string subject)
    {
        await using var cluster = await StartAsync(Sessions, stream => stream with { Subjects = [captured] });
        cluster.Limits["s0"] = 1;
        Assert.False(await IsStoredAsync(cluster, Sessions, subject, 10));
    }

    [Fact]
    public async Task FullServer_SavesKnownSessions_AndNewOnesWithinAReserve()
    {
        await using var cluster = await StartAsync(Sessions, static stream => stream with { Subjects = ["$MQTT.sessions"], MaxMessagesPerSubject = 1 });
        cluster.Limits["s0"] = 1;
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.a", 600_000, version: 0));
        Assert.False(await IsStoredAsync(cluster, Sessions, "session.b", 600_000, version: 0));
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.a", 600_000, version: 1));
        Assert.True(await IsStoredAsync(cluster, Sessions, "filters.a.0", 10));
    }

    [Fact]
    public async Task Reserve_IsNotUsedUpByWhatAnotherLeaderStoredWithRoom()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.CreateAsync(Sessions, static stream => stream with { Subjects = ["$MQTT.sessions"], MaxMessagesPerSubject = 1 });
        var first = await cluster.LeaderAsync(Sessions);
        cluster.Limits[first.Name] = 1;
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.a", 10, version: 0));

        await cluster.LimitAsync(first, 1 << 30);
        await LeadAsync(cluster.Servers.First(server => server != first));
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.b", 2 << 20, version: 0));
        await MemoryCluster.UntilAsync(() => first[Sessions].MessageCount == 2);

        await LeadAsync(first);
        cluster.Limits[first.Name] = 1;
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.c", 10, version: 0));

        Task LeadAsync(MemoryCluster.Server next) => MemoryCluster.InsistAsync(async () =>
        {
            var leader = await cluster.LeaderAsync(Sessions);
            if (leader != next)
            {
                await leader.Host.TransferAsync(leader[Sessions].Group, next.Host.Life.Silo);
            }

            return leader == next;
        });
    }

    [Fact]
    public async Task FullServer_ReplacesRetainedValuesWithinAReserve_AndShrinksThemBeyondIt()
    {
        const string Stream = "$MQTT_rmsgs", Topic = "$MQTT.rmsgs.a";
        await using var cluster = await StartAsync(Stream, static stream => stream with { Subjects = ["$MQTT.rmsgs.>"], MaxMessagesPerSubject = 1 });
        Assert.True(await IsStoredAsync(cluster, Stream, Topic, 10));
        cluster.Limits["s0"] = 1;
        Assert.False(await IsStoredAsync(cluster, Stream, "$MQTT.rmsgs.new", 10));
        Assert.False(await IsStoredAsync(cluster, Stream, "fence.1", 0));
        Assert.False(await IsStoredAsync(cluster, Stream, Topic, 300_000));
        Assert.True(await IsStoredAsync(cluster, Stream, Topic, 10 + (256 << 10)));
        Assert.False(await IsStoredAsync(cluster, Stream, "$MQTT.rmsgs.new", 0));
        Assert.True(await IsStoredAsync(cluster, Stream, Topic, 0));
    }

    [Fact]
    public async Task NearlyFullDisk_TakesSessionsOfMqtt_AndItsMessagesOnceThereIsRoom()
    {
        const string Log = "$MQTT_log", Retained = "$MQTT_rmsgs", Topic = "$MQTT.rmsgs.a";
        SmallDisk? disk = null;
        await using var cluster = await MemoryCluster.StartAsync(1, memory => disk = new SmallDisk(memory, 1L << 30));
        await cluster.CreateAsync(Sessions, static stream => stream with { Subjects = ["$MQTT.sessions"], MaxMessagesPerSubject = 1 });
        await cluster.CreateAsync(Retained, static stream => stream with { Subjects = ["$MQTT.rmsgs.>"], MaxMessagesPerSubject = 1 });
        await cluster.CreateAsync(Log);
        Assert.True(await IsStoredAsync(cluster, Retained, Topic, 10));
        disk!.ForeignBytes = 1000 << 20;
        await MemoryCluster.UntilAsync(() => cluster.Servers.Single().Host.Services.Store is { IsShortOfSpace: true, IsNearlyFull: true });

        Assert.False(await IsStoredAsync(cluster, Log, "a", 10));
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.a", 10, version: 0));
        Assert.False(await IsStoredAsync(cluster, Sessions, "session.a", 2 << 20, version: 1, more: "Nats-Session-Grows: 1\r\n"));
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.a", 2 << 20, version: 1));

        // A value that replaces another takes room on the disk all the same, until a compaction that needs room itself.
        Assert.False(await IsStoredAsync(cluster, Retained, Topic, 10));
        disk.ForeignBytes = 0;
        Assert.True(await IsStoredAsync(cluster, Log, "a", 10));
    }

    /// <summary>A message just below the limit may have been refused for the others of its batch.</summary>
    [Theory]
    [InlineData(800, true, false), InlineData(950, true, true), InlineData(950, false, false), InlineData(1100, true, true), InlineData(1100, false, true)]
    public async Task Refusal_SaysWhetherTheMessageIsBeyondTheWholeLimit_AlsoToAnotherServer(int bytes, bool isAlone, bool neverFits)
    {
        await using var cluster = await StartAsync("S", static stream => stream);
        Assert.True(await IsStoredAsync(cluster, "S", "a", 500));
        cluster.Limits["s0"] = 1100;
        byte[][] payloads = isAlone ? [new byte[bytes]] : [[1], new byte[bytes], [2]];
        var result = await MemoryCluster.SendAsync((await cluster.LeaderAsync("S"))["S"], "a"u8.ToArray(), [], payloads);
        result = PublishForwarder.Decode(PublishForwarder.Encode(request: 1, result));
        Assert.Equal(Refusals.ServerFull, result.Error);
        Assert.Equal(neverFits ? [payloads.Length / 2] : null, result.NeverFitting);
    }

    [Fact]
    public async Task Refusal_NamesTheMessagesOfABatchThatAreLargerThanTheirStream()
    {
        await using var cluster = await StartAsync("S", static stream => stream with { DiscardsNew = true, MaxBytes = 1000 });
        var result = await MemoryCluster.SendAsync((await cluster.LeaderAsync("S"))["S"], "a"u8.ToArray(), [], new byte[600], new byte[600], new byte[1200]);
        Assert.Equal([1, 2], result.Verdicts!.Select(static verdict => verdict.Place));
        Assert.Equal([2], result.NeverFitting!);
    }

    /// <summary>The cluster has no run marks yet, as during an upgrade. Each try reads 16 MiB of the subject, and doubts until it has read all.</summary>
    [Theory, InlineData(1, false, 0), InlineData(20, false, 1), InlineData(20, true, null)]
    public async Task Refusal_SaysThatASubjectStaysFull_OnceAllItsMessagesAreRead(int count, bool lastHasTtl, int? doubts)
    {
        await using var cluster = await StartAsync(
            "S", stream => stream with { DiscardsNew = true, DiscardsNewPerSubject = true, MaxMessagesPerSubject = count, AllowsTtl = true });
        var (leader, ttl) = ((await cluster.LeaderAsync("S"))["S"], "NATS/1.0\r\nNats-TTL: 1h\r\n\r\n"u8.ToArray());
        await MemoryCluster.SendAsync(leader, "other"u8.ToArray(), ttl, [1]);
        for (var i = 1; i <= count; i++)
        {
            await MemoryCluster.SendAsync(leader, "a"u8.ToArray(), i == count && lastHasTtl ? ttl : [], new byte[1 << 20]);
        }

        for (var i = 0; i < 3; i++)
        {
            var result = await MemoryCluster.SendAsync(leader, "a"u8.ToArray(), [], [1]);
            Assert.Equal((PublishRefusal.TooManyOfSubject, i >= doubts), (Assert.Single(result.Verdicts!).Reason, result.NeverFitting is [0]));
        }
    }

    [Fact]
    public async Task WhatWasReadOfAFullSubject_HoldsNeitherForAnotherSubject_NorForANewAgeLimit()
    {
        await using var cluster = await StartAsync(
            "S", static stream => stream with { DiscardsNew = true, DiscardsNewPerSubject = true, MaxMessagesPerSubject = 1, AllowsTtl = true });
        var leader = (await cluster.LeaderAsync("S"))["S"];
        await MemoryCluster.SendAsync(leader, "leaves"u8.ToArray(), "NATS/1.0\r\nNats-TTL: 1h\r\n\r\n"u8.ToArray(), [1]);
        await MemoryCluster.SendAsync(leader, "stays"u8.ToArray(), [], [1]);
        Assert.Equal((true, false), (await StaysFullAsync("stays"), await StaysFullAsync("leaves")));

        var aged = leader.Stream! with { MaxAge = TimeSpan.FromHours(2) };
        await MemoryCluster.InsistAsync(async () => (await cluster.Servers.First().Host.UpdateStreamAsync(aged)).Error is null);
        await MemoryCluster.InsistAsync(async () => !await StaysFullAsync("stays"));

        async Task<bool> StaysFullAsync(string subject) =>
            (await MemoryCluster.SendAsync(leader, Encoding.ASCII.GetBytes(subject), [], [1])).NeverFitting is [0];
    }

    private static ServerReplicas ReplicasOf(MemoryCluster.Server server) => new(server.Host, () => server.Deliveries, new StreamingOptions());

    private static bool IsAboutRoom(string line) =>
        line.StartsWith("No room for stream", StringComparison.Ordinal) && line.Contains("within max_file_store", StringComparison.Ordinal);

    /// <summary>Fills stream S while a server is down, which comes back without room for it. A stream that shrinks prefers that server.</summary>
    private static async Task<MemoryCluster.Server> LeaveBehindAsync(MemoryCluster cluster)
    {
        var name = await FillWithoutOneAsync(cluster);
        cluster.Limits[name] = 1_000_000;
        await cluster.RestoreAsync();
        await MemoryCluster.UntilAsync(() => cluster.Warnings.Any(IsAboutRoom));
        return cluster.Servers.Single(server => server.Name == name);
    }

    /// <summary>Ends a server, and writes more than the leader keeps in its log. Returns the server's name.</summary>
    private static async Task<string> FillWithoutOneAsync(MemoryCluster cluster)
    {
        await cluster.CreateAsync("S");
        await cluster.PublishAsync("S");
        await cluster.SleepsAsync("S");
        var away = cluster.Servers.MinBy(static server => server.Host.Life.Silo)!;
        await away.Host.HandOverAsync();
        await cluster.EndAsync(isKilled: false, away);
        for (var i = 0; i < 10; i++)
        {
            await MemoryCluster.InsistAsync(
                async () => (await MemoryCluster.SendAsync((await cluster.LeaderAsync("S"))["S"], [(byte)'a'], [], Noise(300_000))).Error is null);
        }

        return away.Name;
    }

    /// <summary>Bytes that do not compress, so that the log keeps few of them.</summary>
    private static byte[] Noise(long length)
    {
        var bytes = new byte[length];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    /// <summary>A leaf can say that any session is known.</summary>
    [Fact]
    public async Task FullServer_SavesTheSessionsOfALeaf_AndKnownOnesWithinALargerReserve()
    {
        const string Stream = "$MQTT_sessions_shop", Prefix = "$MQTT.at.shop.sessions.";
        await using var cluster = await StartAsync(Stream, static stream => stream with { Subjects = [Prefix + ">"], MaxMessagesPerSubject = 1 });
        cluster.Limits["s0"] = 1;
        Assert.True(await IsStoredAsync(cluster, Stream, Prefix + "session.a", 600_000, version: 0));
        Assert.False(await IsStoredAsync(cluster, Stream, Prefix + "session.b", 600_000, version: 0));
        Assert.True(await IsStoredAsync(cluster, Stream, Prefix + "session.a", 600_000, version: 1));
        Assert.False(await IsStoredAsync(cluster, Stream, Prefix + "session.a", 4 << 20, version: 2));
        Assert.True(await IsStoredAsync(cluster, Stream, Prefix + "session.a", 3_500_000, version: 2));
        Assert.True(await IsStoredAsync(cluster, Stream, Prefix + "session.a", 3_000_000, version: 3));
    }

    private static async Task<MemoryCluster> StartAsync(string stream, Func<StreamSettings, StreamSettings> change)
    {
        var cluster = await MemoryCluster.StartAsync(1);
        await cluster.CreateAsync(stream, change);
        return cluster;
    }

    private static async Task<bool> IsStoredAsync(MemoryCluster cluster, string stream, string subject, int bytes, int? version = null, string more = "")
    {
        var headers = Encoding.ASCII.GetBytes(version is null ? "" : $"NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: {version}\r\n{more}\r\n");
        var result = await MemoryCluster.SendAsync((await cluster.LeaderAsync(stream))[stream], Encoding.ASCII.GetBytes(subject), headers, new byte[bytes]);
        Assert.True(result.Error is null or Refusals.ServerFull or Refusals.DiskNearlyFull, result.Error);
        return result is { Error: null, Verdicts: null or [] };
    }
}
