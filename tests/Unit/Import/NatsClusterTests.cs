using System.Text;
using System.Text.Json;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.Peers.Routes;
using Bayou.Hosting.Takeover;
using Bayou.Import;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;
using Bayou.Import.JetStreamCluster;
using Bayou.Unit.Silo;
using CsCheck;
using Xunit;
using static Bayou.Unit.Import.NatsFiles;

namespace Bayou.Unit.Import;

public sealed class NatsClusterTests
{
    private const string Assigned = """{"client":{"acc":"$G"},"created":"2026-01-01T00:00:00Z","group":{"name":"SG","peers":["a","b"]},""";

    private static readonly byte[] AssignStream = Entry(Operation.AssignStream, Assigned + """ "stream":{"name":"S","allow_rollup_hdrs":true} }""");

    private static readonly byte[] AssignConsumer = Entry(
        Operation.AssignConsumer, Assigned.Replace("SG", "CG") + """ "name":"c","stream":"S","consumer":{"ack_policy":"explicit"} }""");

    private readonly List<Damage> _damage = [];
    private readonly List<string> _notes = [];

    [Fact]
    public void Stream_ComesFromTheFurthestFilesWithTheRestOfTheFurthestLog()
    {
        var behind = Server("behind", stored: [1], Message(1), Message(2), Message(3), Message(4, "b"), Entry(Operation.DeleteMessage, """{"seq":1}"""));
        var stream = Read(behind, Server("ahead", stored: [1, 2], Message(1), Message(2))).Single();

        Assert.Equal("ahead", stream.Server);
        Assert.Equal([2, 3, 4], SequencesOf(stream, _damage.Add));
        Assert.Empty(_damage);
    }

    [Theory]
    [InlineData("max_msgs", -1, 3)]
    [InlineData("max_msgs_per_subject", 5, 3)]
    [InlineData("max_msgs", 1, 1)]
    public void UpdateThatNoReplicaHasTaken_DropsNoMessage(string limit, int ofSecondReplica, int count)
    {
        NatsFiles[] servers = [Server("n1", stored: [1, 2, 3]), Server("n2", stored: [1, 2, 3])];
        Assign(servers[0].WithStream($$""","{{limit}}":-1"""), $$""" "{{limit}}":1 """);
        Assign(servers[1].WithStream($$""","{{limit}}":{{ofSecondReplica}}"""), $$""" "{{limit}}":1 """);
        Assert.Equal(count, SequencesOf(Read(servers).Single(), _damage.Add).Count);
        Assert.Equal(count == 3, _notes.Exists(static note => note.Contains("keeps the settings of its replicas", StringComparison.Ordinal)));
    }

    /// <summary>The index knows so many of the four blocks.</summary>
    [Theory]
    [InlineData(4, 2)]
    [InlineData(4, 4)]
    [InlineData(2, 2)]
    [InlineData(2, 3)]
    public void OfReplicasThatAreEquallyFar_OneWithAllItsBlocksIsRead(int indexed, int lost)
    {
        var (whole, lacking) = (InBlocks("whole", indexed), InBlocks("lacking", indexed));
        Remove(lacking, $"{lost}.blk");
        Assert.All([Read(whole, lacking), Read(lacking, whole)], streams => Assert.Equal([1, 2, 3, 4], SequencesOf(streams.Single(), _damage.Add)));
        Assert.Empty(_damage);
    }

    /// <summary>A purge took the first two blocks. The whole replica still has them in its index, and the other one does not.</summary>
    [Fact]
    public void WholeReplicaWithAnOldIndex_BeatsOneThatLostABlock()
    {
        var (whole, lacking) = (InBlocks("whole", indexed: 2), InBlocks("lacking", indexed: 2).WithIndex(4, (3, 2), (3, 2), (3, 3)));
        Remove(whole, "1.blk", "2.blk");
        Remove(lacking, "1.blk", "2.blk", "3.blk");
        Assert.All([Read(whole, lacking), Read(lacking, whole)], streams => Assert.Equal([3, 4], SequencesOf(streams.Single(), _damage.Add)));
        Assert.Empty(_damage);
    }

    /// <summary>In these streams a lost block looks removed. In the last one an older value takes the place of the lost one, so the counts agree.</summary>
    [Theory]
    [InlineData(""" "retention":"workqueue" """, 1, 2, 3, 4)]
    [InlineData(""" "allow_rollup_hdrs":true """, 1, 2, 3, 4)]
    [InlineData(""" "max_msgs_per_subject":3 """, 2, 3, 4)]
    public void BlockThatTheSettingsWouldExplain_IsTakenFromTheReplicaThatHasIt(string settings, params int[] left)
    {
        var (whole, lacking) = (InBlocks("whole", indexed: 2, settings), InBlocks("lacking", indexed: 2, settings));
        Remove(lacking, "2.blk");
        Assert.All(
            [Read(whole, lacking), Read(lacking, whole)],
            streams => Assert.Equal(left.Select(static sequence => (ulong)sequence), SequencesOf(streams.Single(), _damage.Add)));
        Assert.Empty(_damage);
    }

    /// <summary>A snapshot of the furthest log may hide a purge that the other replica has missed.</summary>
    [Theory]
    [InlineData(false, 1, 2, 3, 4, 5)]
    [InlineData(true, 1, 3, 4, 5)]
    public void ReplicaThatLags_IsPreferredForItsBlocks_OnlyIfTheLogShowsAllThatItMissed(bool hasSnapshot, params int[] left)
    {
        var ahead = InBlocks("ahead", indexed: 2).With("msgs/4.blk", BlockOf(4, 4, 5));
        Remove(ahead, "2.blk");
        Log(ahead, "SG", term: 1, Message(4), Message(5));
        if (hasSnapshot)
        {
            ahead.Files["$SYS/_js_/SG/snapshots/snap.1.1"] = Sign("SG", [1, .. new byte[7], 1, .. new byte[11], 42, 1, .. Numbers(0, 0, 0, 4, 0, 0)]);
        }

        Assert.Equal(left.Select(static sequence => (ulong)sequence), SequencesOf(Read(ahead, InBlocks("behind", indexed: 2)).Single(), _damage.Add));
        Assert.Empty(_damage);
    }

    [Fact]
    public void ReplicaThatLags_IsNotPreferred_IfTheLogCannotBringItToTheEnd()
    {
        var ahead = InBlocks("ahead", indexed: 2).With("msgs/4.blk", BlockOf(4, 4, 5));
        Remove(ahead, "1.blk", "2.blk", "3.blk");
        Assert.Equal("ahead", Read(ahead, InBlocks("behind", indexed: 2)).Single().Server);
    }

    [Fact]
    public void JobsThatAreDone_DoNotMakeAReplicaTheFullerOne()
    {
        const string Settings = """ "retention":"workqueue" """;
        var (ahead, behind) = (InBlocks("ahead", indexed: 2, Settings).With("obs/c/meta.inf", "{}"u8.ToArray()), InBlocks("behind", indexed: 2, Settings));
        Remove(ahead, "1.blk");
        Log(ahead, "_meta_", term: 2, Entry(Operation.AssignStream, Assigned + $$""" "stream":{"name":"S",{{Settings}}} }"""), AssignConsumer);
        Log(ahead, "SG", term: 2, Message(4));
        Log(ahead, "CG", term: 1, Delivered(1, 1, 1), [(byte)Operation.Acknowledged, 1, 1]);
        Assert.Equal("ahead", Read(ahead, behind).Single().Server);
    }

    /// <summary>Message 5 has replaced the older values, and was deleted. A replay on the other replica cannot see that order.</summary>
    [Fact]
    public void ValueThatWasReplaced_DoesNotComeBackFromAReplicaThatLags()
    {
        const string Settings = """ "max_msgs_per_subject":1 """;
        var (ahead, behind) = (InBlocks("ahead", indexed: 2, Settings), InBlocks("behind", indexed: 2, Settings));
        ahead.With("msgs/4.blk", [.. BlockOf(4, 4, 5), .. Stored(4, 6, "b")]).WithIndex(4, (6, 5), (6, 5), (6, 5), (6, 6));
        ahead.With("msgs/5.blk", Stored(5, 7, "c"));
        Remove(ahead, "1.blk", "2.blk", "3.blk");
        Log(ahead, "SG", term: 1, Message(4), Message(5), Message(6, "b"), Entry(Operation.DeleteMessage, """{"seq":5}"""), Message(7, "c"));
        Assert.Equal([6, 7], SequencesOf(Read(ahead, behind).Single(), _damage.Add));
        Assert.Empty(_damage);
    }

    /// <summary>No log shows why message 1 is gone, as after a limit that was raised again, or the ack of a consumer that was deleted.</summary>
    [Theory]
    [InlineData(false, "ahead")]
    [InlineData(true, "behind")]
    public void MessageThatTheFurthestReplicaHasRemoved_StaysAway(bool hasLostABlock, string chosen)
    {
        var ahead = InBlocks("ahead", indexed: 2).With("msgs/4.blk", BlockOf(4, 4, 5)).WithIndex(4, (2, 1), (2, 2));
        Remove(ahead, hasLostABlock ? ["1.blk", "3.blk"] : ["1.blk"]);
        Log(ahead, "SG", term: 1, Message(4), Message(5));
        var stream = Read(ahead, InBlocks("behind", indexed: 2)).Single();
        Assert.Equal([2, 3, 4, 5], SequencesOf(stream, _damage.Add));
        Assert.Equal((chosen, 4), (stream.Server, stream.Messages!.Count));
        Assert.Empty(_damage);
    }

    /// <summary>Such a message is in the log, and each replica passes over it.</summary>
    [Fact]
    public void MessageWithoutInterest_DoesNotMakeAReplicaTheFullerOne()
    {
        const string Settings = """ "retention":"interest" """;
        var ahead = InBlocks("ahead", indexed: 2, Settings).With("msgs/6.blk", BlockOf(6, 6));
        Log(ahead, "SG", term: 1, Message(4), Message(5), Message(6));
        Assert.Equal("ahead", Read(ahead, InBlocks("behind", indexed: 2, Settings)).Single().Server);
    }

    [Fact]
    public void ReplicaThatCannotBeRead_IsLeftOutOfTheComparison()
    {
        var (ahead, behind) = (InBlocks("ahead", indexed: 2).With("msgs/4.blk", BlockOf(4, 4, 5)), InBlocks("behind", indexed: 2));
        Log(ahead, "SG", term: 1, Message(4), Message(5));
        behind.Unreadable = $"{NatsFiles.Stream}/msgs/1.blk";
        Assert.Equal([1, 2, 3, 4, 5], SequencesOf(Read(ahead, behind).Single(), _damage.Add));
        Assert.Contains("behind is not compared", Assert.Single(_notes), StringComparison.Ordinal);
    }

    /// <summary>One server has applied a deletion and dropped it from its log. The other one has it only there.</summary>
    [Fact]
    public void OfLogsThatEndAlike_ThatBesideTheChosenFilesIsRead()
    {
        var (applied, lagging) = (InBlocks("applied", indexed: 4), InBlocks("lagging", indexed: 4));
        Remove(applied, "2.blk");
        Log(lagging, "SG", term: 1, Message(4), Entry(Operation.DeleteMessage, """{"seq":2}"""));
        Log(applied, "SG", term: 1, Message(3), Message(4));
        Assert.Equal([1, 3, 4], SequencesOf(Read(applied, lagging).Single(), _damage.Add));
    }

    /// <summary>
    /// nats-server keeps the older value if its files have the newer one. The limit may also have been lowered after the deletion, which the replica's own
    /// settings may not show yet.
    /// </summary>
    [Theory]
    [InlineData(1, 1, 0, false, false)]
    [InlineData(1, 1, 0, true, true)]
    [InlineData(2, 2, 0, false, true)]
    [InlineData(1, 1, 1000, false, true)]
    [InlineData(1, 2, 0, false, true)]
    public void ValueBeforeADeletedOne_IsGoneIfTheLogReplacesIt(int history, int ofReplica, ulong changedAfter, bool isInFiles, bool isKept)
    {
        var server = Server("n1", stored: isInFiles ? [1, 2] : [1], Message(1), Message(2), Entry(Operation.DeleteMessage, """{"seq":2}"""));
        Assign(server.WithStream($""","max_msgs_per_subject":{ofReplica}""").ChangedAfter(changedAfter), $""" "max_msgs_per_subject":{history} """);
        Assert.Equal(isKept ? [1] : [], SequencesOf(Read(server).Single(), _damage.Add));
    }

    [Fact]
    public void LogOfALaterTerm_BeatsALongerOne()
    {
        var (deposed, elected) = (Server("deposed", stored: [1], Message(1), Message(2), Message(3)), Server("elected", stored: [1]));
        Log(elected, "SG", term: 2, Message(1), Message(2));
        Assert.Equal([1, 2], SequencesOf(Read(deposed, elected).Single(), _damage.Add));
    }

    [Fact]
    public void PurgesRollupsAndWholeBatchesOfTheLog_AreApplied()
    {
        var server = Server(
            "n1", stored: [1, 2], Message(1), Message(2), Entry(Operation.Purge, """{"last_seq":2,"request":{"filter":"*","keep":1}}"""),
            Message(3, "b"), Message(4, "b", "Nats-Rollup: sub"), OfBatch(1, Message(5)), OfBatch(2, Message(6), isLast: true), OfBatch(1, Message(7)));
        Assert.Equal([2, 4, 5, 6], SequencesOf(Read(server).Single(), _damage.Add));
    }

    /// <summary>
    /// A model of a server that is killed before its first index. Its files have only the first steps, and no tombstones for what a limit has dropped.
    /// </summary>
    [Fact]
    public void AnyHistory_LosesNoMessageToTheReplayOfItsLog() =>
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, 30], Gen.Select(Gen.Int[0, 9], Gen.Char["abc"], Gen.Int[0, 3]).Array[1, 20]).ForAll(
            history =>
            {
                var (perSubject, applied, steps) = history;
                var (held, log, block, last) = (new SortedDictionary<ulong, string>(), new List<byte[]>(), new List<byte>(), 0UL);
                foreach (var (kind, letter, number) in steps)
                {
                    var subject = letter.ToString();
                    if (kind < 6)
                    {
                        var header = kind == 0 ? "Nats-Rollup: sub" : "";
                        held[++last] = subject;
                        log.Add(Message((long)last, subject, header));
                        block.AddRange(log.Count <= applied ? Stored(1, last, subject, header) : []);
                        Drop(perSubject > 0 ? Oldest(subject, perSubject) : [], isTraced: false);
                        Drop(kind == 0 ? Oldest(subject, keep: 1) : [], isTraced: true);
                    }
                    else if (kind == 6)
                    {
                        var sequence = held.Keys.SkipLast(number).LastOrDefault();
                        log.Add(Entry(Operation.DeleteMessage, $$"""{"seq":{{sequence}} }"""));
                        Drop([sequence], isTraced: true);
                    }
                    else
                    {
                        var filter = kind == 7 ? subject : "*";
                        log.Add(Entry(Operation.Purge, $$"""{"last_seq":{{last}},"request":{"filter":"{{filter}}","keep":{{number}} } }"""));
                        Drop(Oldest(filter, number), isTraced: true);
                    }
                }

                var server = Server("n1", stored: [], [.. log]).With("msgs/1.blk", [.. block]);
                Assign(server.WithStream($""","max_msgs_per_subject":{perSubject}"""), $""" "allow_rollup_hdrs":true,"max_msgs_per_subject":{perSubject} """);
                Assert.Empty(held.Keys.Except(SequencesOf(Read(server).Single(), static _ => { })));

                ulong[] Oldest(string filter, int keep) => [.. held.Keys.Where(sequence => filter == "*" || held[sequence] == filter).SkipLast(keep)];

                void Drop(ulong[] sequences, bool isTraced)
                {
                    foreach (var sequence in sequences.Where(held.Remove))
                    {
                        block.AddRange(isTraced && log.Count <= applied ? Stored(1, sequence | BlockRecord.TombstoneFlag) : []);
                    }
                }
            },
            PropertyCases.Count);

    /// <summary>An ack may have removed message 2 before the purge, without a trace in these files.</summary>
    [Theory]
    [InlineData(""" "retention":"workqueue" """, 1, 1, 2)]
    [InlineData(""" "retention":"limits" """, ulong.MaxValue, 1, 2)]
    [InlineData(""" "max_msgs_per_subject":2 """, 1, 2)]
    public void PurgeThatKeepsSome_RemovesOnlyWhatItCertainlyDid(string settings, ulong keep, params int[] left)
    {
        var server = Server("n1", stored: [1, 2], Entry(Operation.Purge, $$"""{"last_seq":2,"request":{"filter":"a","keep":{{keep}} } }"""));
        Assign(server, settings);
        Assert.Equal(left.Select(static sequence => (ulong)sequence), SequencesOf(Read(server).Single(), _damage.Add));
    }

    [Fact]
    public void DeletionOfAMessageThatHadYetToCome_HasFailed() => Assert.Equal(
        [1, 2], SequencesOf(Read(Server("n1", stored: [1, 2], Message(1), Entry(Operation.DeleteMessage, """{"seq":2}"""), Message(2))).Single(), _damage.Add));

    [Fact]
    public void MessagesThatAnOldVersionMayHaveRefused_AreNotStored()
    {
        // The second entry was refused, so the third has sequence 2.
        byte[][] log = [Message(1)[..^1], Message(2, time: 77)[..^1], Message(3, time: 2)[..^1], Message(4, header: "Nats-Msg-Id: x")[..^1], Message(5)[..^1]];
        Assert.Equal([1, 2, 3], SequencesOf(Read(Server("n1", stored: [1, 2], log), Server("n2", stored: [1])).Single(), _damage.Add));
        Assert.Empty(_damage);

        Read(Server("n1", stored: [1, 2], log));
        Assert.Contains("may have been refused", Assert.Single(_damage).Reason, StringComparison.Ordinal);
    }

    /// <summary>The second entry was refused. The last one was erased, which leaves no time, or had no interest, which leaves another than the log's.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(99)]
    public void FilesThatEndWithoutAMessage_GetNoEntryOfTheLogTwice(long time)
    {
        byte[][] log = [Message(1)[..^1], Message(2, header: "Nats-Msg-Id: x", time: 77)[..^1], Message(3, time: 2)[..^1], Message(4, time: 3)[..^1]];
        var stream = Read(Server("n1", stored: [], log).With("msgs/1.blk", [.. BlockOf(1, 1, 2), .. Erased(3, time)]), Server("n2", stored: [1])).Single();
        Assert.Equal([1, 2], SequencesOf(stream, _damage.Add));
        Assert.Equal(3UL, stream.Messages!.LastSequence);
        Assert.Empty(_damage);
    }

    [Fact]
    public void TombstoneOfAnErasedLastMessage_ShowsWhereTheLogGoesOn()
    {
        var server = Server("n1", stored: [], Message(1), Message(2, time: 77), Message(3, time: 2), Message(4))
            .With("msgs/1.blk", [.. Stored(1, 1), .. Erased(2, time: 0), .. Stored(1, 2 | BlockRecord.TombstoneFlag)]);
        Assert.Equal([1, 3], SequencesOf(Read(server).Single(), _damage.Add));
    }

    [Fact]
    public void MessagesThatNoServerHas_AreDamage()
    {
        Read(Server("n1", stored: [1], Message(4)));
        Assert.Equal("no server has the messages 2 to 3 of stream S", Assert.Single(_damage).Reason);
    }

    [Fact]
    public void FolderOfAnEarlierStreamOfTheSameName_DoesNotComeBack()
    {
        var stale = Server("stale", stored: [1, 2, 3]).WithStream(created: "2025-01-01T00:00:00Z");
        stale.Files.Remove("$SYS/_js_/SG/msgs/1.blk");
        Assert.Equal([1], SequencesOf(Read(stale, Server("n2", stored: [1])).Single(), _damage.Add));

        Log(stale, "_meta_", term: 1, AssignStream, AssignConsumer, Entry(Operation.RemoveStream, Assigned + """ "stream":{"name":"S"} }"""));
        Assert.Empty(Read(Server("n2", stored: [1]), stale));
    }

    [Fact]
    public void FolderThatTheMetadataDoesNotName_IsReported_UnlessItsServerLags()
    {
        var (holder, ahead) = (Server("holder", stored: [1]), Server("ahead", stored: []));
        Log(holder, "_meta_", term: 1, AssignConsumer);
        Log(ahead, "_meta_", term: 2, AssignConsumer);
        Assert.Empty(Read(holder, ahead));
        Assert.Empty(_damage);

        Assert.Empty(Read(holder));
        Assert.Contains("are not used", Assert.Single(_damage).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void EmptyListOfServers_IsRefusedWithTheWayOut()
    {
        var server = Server("n1", stored: [1]);
        server.Files["$SYS/_js_/_meta_/peers.idx"] = [];
        Assert.Contains("Copy $SYS/_js_/_meta_/peers.idx", Assert.Throws<SourceException>(() => Read(server)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void EntryOfAnUnknownType_IsRefused()
    {
        var server = Server("n1", stored: [1]);
        server.Files["$SYS/_js_/_meta_/msgs/1.blk"] = NatsFiles.Stored(1, 1, "", "", stream: "_meta_", payload: [.. new byte[40], 1, 0, 1, 0, 0, 0, 8]);
        Assert.Contains("type 8, which is not known", Assert.Throws<SourceException>(() => Read(server)).Message, StringComparison.Ordinal);
    }

    /// <summary>The snapshot ends at sequence 1 after one refusal. Version 2 has the positions of sources behind that.</summary>
    [Theory]
    [InlineData(1, null)]
    [InlineData(2, null)]
    [InlineData(3, "its snapshot has version 3, which is not known")]
    public void SnapshotOfAStream_IsReadInTheKnownVersions(byte version, string? refusal)
    {
        var server = Server("n1", stored: [1], Message(3));
        server.Files["$SYS/_js_/SG/snapshots/snap.1.0"] = Sign("SG", [1, .. new byte[19], 42, version, .. Numbers(1, 34, 1, 1, 1, 0)]);
        Assert.Equal(refusal is null ? [1, 2] : [1], SequencesOf(Read(server).Single(), _damage.Add));
        Assert.Equal(refusal, _damage.SingleOrDefault()?.Reason);
    }

    /// <summary>nats-server 2.15 begins the log while the assignment still names one server.</summary>
    [Fact]
    public void StreamAndConsumerOnTheirWayToMoreReplicas_HaveWhatIsOnlyInTheirLogs()
    {
        var growing = Assigned.Replace("[\"a\",\"b\"]", """["a"],"desired":{"peers":["a","b"]}""");
        var server = Server("a", stored: [1], Message(2)).With("obs/c/meta.inf", "{}"u8.ToArray());
        Log(server, "_meta_", term: 1,
            Entry(Operation.AssignStream, growing + """ "stream":{"name":"S"} }"""),
            Entry(Operation.AssignConsumer, growing.Replace("SG", "CG") + """ "name":"c","stream":"S","consumer":{"ack_policy":"explicit"} }"""));
        Log(server, "CG", term: 1, Delivered(1, 1, 1));

        var stream = ReadNamed(server).Single();
        Assert.Equal([1, 2], SequencesOf(stream, _damage.Add));
        Assert.Equal([1], stream.Consumers.Single().Progress!.Pending);
        Assert.Empty(_damage);
    }

    [Fact]
    public void Region_GetsOnlyItsOwnStreams()
    {
        var server = Server("n1", stored: [1]);
        Log(server, "_meta_", term: 1, Placed("S", "east"), Placed("T", "west"));
        Assert.Equal([1], SequencesOf(ReadRegion("east").Single(), _damage.Add));
        Assert.Equal("Stream $G > T is left to cluster west", Assert.Single(_notes));
        Assert.EndsWith("east, west.", Assert.Throws<SourceException>(() => ReadRegion("eats")).Message, StringComparison.Ordinal);

        // A start leaves a stream to another region only if none of its own servers has a replica.
        Assert.Equal("S", Assert.Single(Start("c")).Name);
        Assert.Contains("T is of cluster west, and has a replica", Assert.Throws<SourceException>(() => Start("a")).Message, StringComparison.Ordinal);
        Assert.Equal([("east", true), ("west", true)], NatsCluster.FindPlaces(server.Open())!.Select(static place => (place.Region, place.IsMoving)));

        IEnumerable<NatsStream> Start(string id) =>
            new NatsCluster([new(server, [], _damage.Add) { Id = id }], static (_, _, subject) => subject, _damage.Add, _notes.Add) { OtherRegions = ["west"] }
                .ReadStreams();

        static byte[] Placed(string stream, string region) => Entry(
            Operation.AssignStream, Assigned.Replace("\"SG\"", $"\"SG\",\"cluster\":\"{region}\"") + $$""" "stream":{"name":"{{stream}}"} }""");

        IEnumerable<NatsStream> ReadRegion(string region) =>
            new NatsCluster([server.Open()], static (_, _, subject) => subject, _damage.Add, _notes.Add) { Region = region }.ReadStreams();
    }

    [Fact]
    public async Task RegionWithoutStreams_IsTakenOver_IfTheConfigurationNamesIt()
    {
        var options = Loading.Options("jetstream {}, server_name: n1, gateway { name: north, port: 7222 }");
        await RunAsync("north");
        Assert.Contains(_notes, static line => line.StartsWith("Found 0 streams", StringComparison.Ordinal));
        await Assert.ThrowsAsync<SourceException>(() => RunAsync("nroth"));

        Task RunAsync(string region) => new StoreTakeover(options, new TakeoverLog(_notes.Add, _notes.Add)) { Region = region }
            .RunAsync([Server("n1", stored: []), Server("n2", stored: [])], target: null, TakeoverOccasion.Command, TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData("jetstream {}")]
    [InlineData("jetstream {}, server_name: n1, cluster { name: c, port: 6222, routes: [ \"nats://127.0.0.1:6223\" ] }")]
    public async Task OneDirectoryOfACluster_IsNotCalledDamaged(string settings)
    {
        var refusal = await Assert.ThrowsAsync<SourceException>(() => new StoreTakeover(Loading.Options(settings), new TakeoverLog(_notes.Add, _notes.Add))
            .RunAsync([Server("n1", stored: [])], target: null, TakeoverOccasion.Command, TestContext.Current.CancellationToken));
        Assert.DoesNotContain("damaged", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("a --from for each", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>A restore, or a repeated create, leaves a folder that is older than its assignment.</summary>
    [Fact]
    public void StreamOfOneReplica_ComesFromItsAssignedServer_WhateverTheTimesSay()
    {
        var (own, other) = (OfOneReplica("a", "2025-01-01T00:00:00Z", 1, 2), OfOneReplica("b", "2027-01-01T00:00:00Z", 1, 2, 3));
        Assert.Equal([1, 2], SequencesOf(ReadNamed(own).Single(), _damage.Add));
        Assert.Equal([1, 2], SequencesOf(ReadNamed(other, own).Single(), _damage.Add));
        Assert.Empty(_damage);

        Assert.Null(ReadNamed(other).Single().Messages);
        Assert.Contains("are not used", Assert.Single(_damage).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void OlderFolderOfAServerWithoutAName_IsKeptAndReported_WhileAnotherServerIsMissing()
    {
        Assert.Equal([1, 2], SequencesOf(Read(OfOneReplica("a", "2025-01-01T00:00:00Z", 1, 2)).Single(), _damage.Add));
        Assert.Contains("a missing server may have the right ones", Assert.Single(_damage).Reason, StringComparison.Ordinal);
    }

    /// <summary>The files have two messages of 34 bytes, and the log has two more of 32. The time of each is its sequence.</summary>
    [Theory]
    [InlineData(""" "max_msgs":2 """, false, 1, 2)]
    [InlineData(""" "max_bytes":70 """, false, 1, 2)]
    [InlineData(""" "max_msgs_per_subject":2,"discard_new_per_subject":true """, false, 1, 2)]
    [InlineData(""" "max_msgs":2,"retention":"workqueue" """, true, 1, 2)]
    [InlineData(""" "max_msgs":2,"allow_msg_ttl":true """, true, 1, 2)]
    [InlineData(""" "max_msgs":3 """, true, 1, 2)]
    [InlineData(""" "max_msgs":2,"metadata":{"_nats.req.level":"2"} """, true, 1, 2)]
    [InlineData(""" "max_msgs":4 """, false, 1, 2, 3, 4)]
    [InlineData(""" "max_msgs":1 """, false, 1, 2)]
    [InlineData(""" "max_msgs":2,"mirror":{"name":"A"} """, false, 1, 2, 3, 4)]
    [InlineData(""" "max_msgs":2,"max_msgs_per_subject":2 """, false, 3, 4)]
    [InlineData(""" "max_msgs":2,"max_age":2 """, false, 3, 4)]
    public void MessagesOfTheLog_PushNoneOutOfAStreamThatDiscardsNewOnes(string limits, bool isInDoubt, params int[] left)
    {
        NatsFiles[] servers = [Full("n1", limits), Full("n2", limits)];
        Assert.Equal(left.Select(static sequence => (ulong)sequence), SequencesOf(Read(servers).Single(), _damage.Add));
        Assert.Equal(isInDoubt ? 1 : 0, _damage.Count);
        Assert.Equal(!isInDoubt && left[^1] == 2 ? 1 : 0, _notes.Count);
    }

    /// <summary>One consumer has finished with the two stored messages, whose subject is a. The other one has had none.</summary>
    [Theory]
    [InlineData("interest", "", "", false)]
    [InlineData("interest", "a", "b", true)]
    [InlineData("workqueue", "b", "a", false)]
    [InlineData("workqueue", "*", "b.c", true)]
    public void MessagesOfTheLog_PushOutOnlyWhatAllItsConsumersHaveHad(string retention, string busyFilter, string idleFilter, bool isPushedOut)
    {
        var server = Server("n1", stored: [1, 2], Message(1), Message(2), Message(3), Message(4)).With("obs/c/meta.inf", "{}"u8.ToArray());
        Log(server, "_meta_", term: 1,
            Entry(Operation.AssignStream, Assigned + $$""" "stream":{"name":"S","discard":"new","max_msgs":2,"retention":"{{retention}}"} }"""),
            Entry(Operation.AssignConsumer, Assigned.Replace("SG", "CG")
                + $$""" "name":"c","stream":"S","consumer":{"ack_policy":"none","filter_subject":"{{busyFilter}}"} }"""),
            Entry(Operation.AssignConsumer, Assigned + $$""" "name":"idle","stream":"S","consumer":{"filter_subjects":["{{idleFilter}}"]} }"""));
        Log(server, "CG", term: 1, Delivered(1, 1, 1), Delivered(2, 2, 1));

        Assert.Equal(isPushedOut ? [3, 4] : [1, 2], SequencesOf(Read(server).Single(), _damage.Add));
        Assert.Equal(isPushedOut ? 0 : 1, _damage.Count);
    }

    [Fact]
    public void MessagesThatBreakALimit_AreReported_IfAReplicaIsMissingOrTheLimitHasChanged()
    {
        const string Limit = """ "max_msgs":2 """;
        Read(Full("n1", Limit));
        Read(Full("n1", """ "max_msgs":9 """, Limit), Full("n2", """ "max_msgs":9 """, Limit));
        Assert.Equal(2, _damage.Count(static damage => damage.Reason.Contains("break its limits", StringComparison.Ordinal)));
    }

    [Fact]
    public void Consumer_HasTheDeliveriesAndAcksOfItsLog()
    {
        var progress = Read(Whole()).Single().Consumers.Single().Progress!;
        Assert.Equal((4UL, 3UL), (progress.Deliveries, progress.LastSent));
        Assert.Equal([2, 3], progress.Pending);
        Assert.Equal(KeyValuePair.Create(2UL, 1UL), Assert.Single(progress.Redeliveries));
    }

    /// <summary>In a purge with a filter, the leader of 2.9 passes over messages that stay, or forgets that they are pending. Its followers do not.</summary>
    [Theory]
    [InlineData(0, 5)]
    [InlineData(1, 5)]
    [InlineData(0, 1)]
    [InlineData(1, 1)]
    public void OfConsumersThatAreEquallyFar_ThatWhichOwesMostIsRead(int leader, ulong passedTo)
    {
        NatsFiles[] servers = [Server("a", stored: [1]), Server("b", stored: [1])];
        foreach (var (place, server) in servers.Index())
        {
            server.With("obs/c/meta.inf", "{}"u8.ToArray())
                .With("obs/c/o.dat", [22, 2, .. place == leader ? Numbers(1, passedTo, 1, passedTo, 0, 0) : Numbers(0, 0, 1, 1, 1, 0, 1, 1, 0, 0)]);
            Log(server, "CG", term: 1, Delivered(1, 1, 1));
        }

        var progress = Read(servers).Single().Consumers.Single().Progress!;
        Assert.Equal((1UL, 1UL), (progress.LastSent, Assert.Single(progress.Pending)));
    }

    /// <summary>Without a position a consumer begins where its settings say. For some that is the end of the stream, which has moved on.</summary>
    [Theory]
    [InlineData(0, "new", 1UL)]
    [InlineData(1, "new", 1UL)]
    [InlineData(0, "last", 1UL)]
    [InlineData(0, "last_per_subject", 1UL)]
    [InlineData(0, "all", null)]
    [InlineData(1, "all", null)]
    [InlineData(0, "by_start_sequence", null)]
    public void OfConsumersWithoutDeliveries_ThatWhichBeginsEarliestIsRead(int positioned, string start, ulong? lastSent)
    {
        NatsFiles[] servers = [Server("a", stored: [1, 2]), Server("b", stored: [1, 2])];
        var consumer = Assigned.Replace("SG", "CG") + $$""" "name":"c","stream":"S","consumer":{"deliver_policy":"{{start}}"} }""";
        foreach (var server in servers)
        {
            Log(server.With("obs/c/meta.inf", "{}"u8.ToArray()), "_meta_", term: 1, AssignStream, Entry(Operation.AssignConsumer, consumer));
            Log(server, "CG", term: 1, [(byte)Operation.AddRequest]);
        }

        servers[positioned].With("obs/c/o.dat", [22, 2, .. Numbers(0, 1, 0, 1, 0, 0)]);
        Assert.Equal(lastSent, Read(servers).Single().Consumers.Single().Progress?.LastSent);
    }

    [Theory]
    [InlineData("limits", false, 1, 2)]
    [InlineData("workqueue", true, 2)]
    [InlineData("interest", false, 2)]
    [InlineData("interest", true, 1, 2)]
    public void AckInTheLogOfAnOldVersion_RemovesWhatNoConsumerNeeds(string retention, bool hasIdleConsumer, params int[] left)
    {
        var server = Server("n1", stored: [1, 2]).With("obs/c/meta.inf", "{}"u8.ToArray());
        var stream = Entry(Operation.AssignStream, Assigned + $$""" "stream":{"name":"S","retention":"{{retention}}"} }""");
        var idle = Entry(Operation.AssignConsumer, Assigned + """ "name":"idle","stream":"S","consumer":{} }""");
        Log(server, "_meta_", term: 1, stream, AssignConsumer, hasIdleConsumer ? idle : AssignConsumer);
        Log(server, "CG", term: 1, Delivered(1, 1, 1), Delivered(2, 2, 1), [(byte)Operation.Acknowledged, 1, 1]);
        Assert.Equal(left.Select(static sequence => (ulong)sequence), SequencesOf(Read(server).Single(), _damage.Add));
    }

    [Fact]
    public void AnyBytes_GiveStreamsOrARefusalWithinALimitOfMemory() => Mutations.Of(Whole).ForAll(
        files => Mutations.Survive(() =>
        {
            foreach (var sequences in Read(files).Select(static stream => SequencesOf(stream, static _ => { })))
            {
                Assert.Equal(sequences.Distinct().Order(), sequences);
            }
        }),
        PropertyCases.Count / 5);

    [Theory]
    [InlineData("a b c", "", "c")]
    [InlineData("a b", "", "")]
    [InlineData("a b", "c", "b")]
    [InlineData("b c", "a", "c")]
    [InlineData("a b c", "c", "b")]
    [InlineData("a", "b c", "")]
    public void ServerWithTheMostRoom_BeginsWhenAllThatAreWaitedForAreThereAndAMajority(string present, string without, string beginning)
    {
        var ids = Array.ConvertAll(["a", "b", "c"], ImportedSettings.IdOf);
        var servers = present.Split(' ').Select((name, place) => new TakeoverPeers(name, ids, place == 0 ? without.Split(' ') : [], freeBytes: name[0]))
            .ToList();
        for (var round = 0; round < 2; round++)
        {
            Assert.Equal(0, servers.Count(static server => server.Look().Obstacle is null));
            foreach (var (from, to) in servers.SelectMany(from => servers.Where(to => to != from).Select(to => (from, to))))
            {
                to.OnPeer(new RoutePeer(from.Name, from.Name, Address: null), JsonSerializer.SerializeToElement(from.Describe()));
            }

            servers.ForEach(static server => server.Announced = server.Look().Reader);
        }

        Assert.Equal(beginning, string.Concat(servers.Where(static server => server.Look().Obstacle is null).Select(static server => server.Name)));
    }

    [Theory]
    [InlineData(true, """ "taken_over":1 """, true, true)]
    [InlineData(true, """ "taken_over":1,"empty":1 """, false, true)]
    [InlineData(true, """ "empty":0 """, true, false)]
    [InlineData(true, """ "empty":1 """, false, null)]
    [InlineData(false, """ "taken_over":1 """, false, null)]
    public void ServerWithFiles_JoinsOnlyAClusterThatHasStreamsOrWasTakenOver(bool isFormed, string fields, bool isAwaited, bool? isTakenOver)
    {
        var (server, cluster) = (new TakeoverPeers("a", [], [], freeBytes: 0), isFormed ? Guid.NewGuid() : Guid.Empty);
        server.OnPeer(new RoutePeer("b", "b", Address: null), JsonElement.Parse($$"""{"formed":"{{cluster:N}}",{{fields}}}"""));
        Assert.Equal(isTakenOver is { } known ? new MetCluster(isAwaited ? cluster : Guid.Empty, known) : null, server.Met);
    }

    private static NatsFiles OfOneReplica(string name, string created, params ulong[] stored)
    {
        var server = Server(name, stored).WithStream(created: created);
        Log(server, "_meta_", term: 1, Entry(Operation.AssignStream, Assigned.Replace("\"a\",\"b\"", "\"a\"") + """ "stream":{"name":"S"} }"""));
        return server;
    }

    private static void Assign(NatsFiles server, string settings) =>
        Log(server, "_meta_", term: 1, Entry(Operation.AssignStream, Assigned + $$""" "stream":{"name":"S",{{settings}}} }"""));

    private static void Remove(NatsFiles server, params string[] files) =>
        Assert.All(files, file => Assert.True(server.Files.Remove($"{NatsFiles.Stream}/msgs/{file}")));

    private static NatsFiles InBlocks(string name, int indexed, string settings = """ "retention":"limits" """)
    {
        var server = Server(name, stored: [1], Message(4)).With("msgs/2.blk", BlockOf(2, 2)).With("msgs/3.blk", BlockOf(3, 3));
        Assign(server, settings);
        return server.With("msgs/4.blk", BlockOf(4, 4)).WithIndex(4, [.. Enumerable.Range(1, indexed).Select(static block => ((ulong)block, (ulong)block))]);
    }

    private static NatsFiles Full(string name, params string[] limitsInTurn)
    {
        var server = Server(name, stored: [1, 2], Message(1), Message(2), Message(3), Message(4));
        Log(server, "_meta_", term: 1,
            [.. limitsInTurn.Select(static limits => Entry(Operation.AssignStream, Assigned + $$""" "stream":{"name":"S","discard":"new",{{limits}}} }"""))]);
        return server;
    }

    private static NatsFiles Whole()
    {
        var server = Server(
            "n1", stored: [1], Message(1), Message(2, header: "Nats-Request-Info: {}"), OfBatch(1, Message(3), isLast: true),
            Entry(Operation.Purge, """{"last_seq":1}"""), Entry(Operation.DeleteRange, """{"First":4,"Num":2}"""));
        Log(server, "CG", term: 1, Delivered(1, 1, 1), Delivered(2, 2, 1), [(byte)Operation.Acknowledged, 1, 1], Delivered(3, 2, 2), Delivered(4, 3, 1));
        server.Files["$SYS/_js_/SG/snapshots/snap.1.0"] = Sign("SG", [.. BitConverter.GetBytes(1L), .. new byte[12], 42, 1, .. Numbers(0, 0, 0, 0, 0, 0)]);
        return server.With("obs/c/meta.inf", "{}"u8.ToArray());
    }

    private static byte[] Erased(ulong sequence, long time)
    {
        using var record = new MemoryStream();
        BlockRecord.Write(record, sequence | BlockRecord.ErasedFlag, time, [], [], [], BlockRecord.HashOf("S", 1));
        return record.ToArray();
    }

    private static byte[] Delivered(ulong delivery, ulong sequence, ulong count) => [(byte)Operation.Delivered, .. Numbers(delivery, sequence, count, 0)];

    private static NatsFiles Server(string name, ulong[] stored, params byte[][] log)
    {
        var server = new NatsFiles(name).WithStream().With("msgs/1.blk", BlockOf(1, stored));
        server.Files["$SYS/_js_/_meta_/peers.idx"] = [2, 0, 0, 0, 2, 0, 0, 0, .. "aaaaaaaabbbbbbbb"u8];
        Log(server, "_meta_", term: 1, AssignStream, AssignConsumer);
        Log(server, "SG", term: 1, log);
        return server;
    }

    private static void Log(NatsFiles server, string group, long term, params byte[][] entries) => server.Files[$"$SYS/_js_/{group}/msgs/1.blk"] =
    [
        .. entries.SelectMany((entry, place) => NatsFiles.Stored(1, (ulong)place + 1, "", "", stream: group, payload:
            [.. new byte[8], .. BitConverter.GetBytes(term), .. new byte[24], 1, 0, .. BitConverter.GetBytes(entry.Length + 1), 0, .. entry])),
    ];

    private static byte[] Entry(Operation operation, string json) => [(byte)operation, .. Encoding.ASCII.GetBytes(json)];

    /// <summary>The entry for a message, which ends with a byte of flags.</summary>
    private static byte[] Message(long number, string subject = "a", string header = "", long? time = null)
    {
        var headers = Encoding.ASCII.GetBytes(header.Length == 0 ? "" : $"NATS/1.0\r\n{header}\r\n\r\n");
        return
        [
            (byte)Operation.Message, .. BitConverter.GetBytes(number - 1), .. BitConverter.GetBytes(time ?? number), 1, 0, (byte)subject[0], 0, 0,
            (byte)headers.Length, 0, .. headers, 1, 0, 0, 0, 7, 0,
        ];
    }

    private static byte[] OfBatch(byte place, byte[] message, bool isLast = false) =>
        [(byte)(isLast ? Operation.BatchCommit : Operation.BatchMessage), 1, 0, (byte)'x', place, .. message];

    private List<NatsStream> Read(params NatsFiles[] servers) => ReadAll(servers.Select(static one => one.Open()));

    /// <summary>Reads servers whose names are their ids.</summary>
    private List<NatsStream> ReadNamed(params NatsFiles[] servers) => ReadAll(servers.Select(one => new NatsDirectory(one, [], _damage.Add) { Id = one.Name }));

    private List<NatsStream> ReadAll(IEnumerable<NatsDirectory> servers) =>
        [.. new NatsCluster([.. servers], static (_, _, subject) => subject, _damage.Add, _notes.Add).ReadStreams()];
}
