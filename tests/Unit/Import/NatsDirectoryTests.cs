using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Import;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;
using CsCheck;
using Xunit;
using static Bayou.Unit.Import.NatsFiles;

namespace Bayou.Unit.Import;

public sealed class NatsDirectoryTests
{
    private const ulong Tombstone = 1UL << 62;
    private const string Doubt = "; if they were purged or deleted in the minutes before a kill of nats-server, it is safe to skip it";

    [Fact]
    public void MetadataOfAFormerSystemAccount_AreNeverRead()
    {
        var files = new NatsFiles();
        files.Files["$SYS/_js_/_meta_/peers.idx"] = files.Files["SYS/_js_/_meta_/peers.idx"] = [];

        Assert.DoesNotContain("$SYS", new NatsDirectory(files, [], files.Damage.Add) { SystemAccount = "SYS" }.Groups!.Path, StringComparison.Ordinal);
        Assert.Contains("$SYS, SYS", Assert.Throws<SourceException>(() => files.Open().IsOfCluster).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void WithoutIndex_TombstonesAndLimitsDecide()
    {
        var files = new NatsFiles().WithStream(""","max_msgs":3,"max_msgs_per_subject":2""")
            .With("msgs/1.blk", [.. Stored(1, 1, "c"), .. Stored(1, 2, "b"), .. Stored(1, 3, "b"), .. Stored(1, 4)])
            .With("msgs/2.blk", Compress([.. BlockOf(2, 5, 6), .. Stored(2, 3 | Tombstone), .. Stored(2, 7 | BlockRecord.ErasedFlag)]));

        Assert.Equal([2, 5, 6], files.ReadSequences());
        Assert.Equal(7UL, files.Open().ReadStreams().Single().Messages!.LastSequence);
        Assert.Empty(files.Damage);
    }

    /// <summary>The limit has dropped message 2 without a tombstone, so the rollup has written one only for message 3.</summary>
    [Theory]
    [InlineData("sub", true, 1, 4)]
    [InlineData("all", true, 4)]
    [InlineData("all", false, 1, 2, 4)]
    public void WithoutIndex_RollupRemovesAlsoWhatALimitHadDropped(string rollup, bool isAllowed, params int[] left)
    {
        var files = new NatsFiles().WithStream(""","max_msgs_per_subject":2""" + (isAllowed ? ""","allow_rollup_hdrs":true""" : ""))
            .With("msgs/1.blk", [.. Stored(1, 1, "b"), .. BlockOf(1, 2, 3), .. Stored(1, 4, header: $"Nats-Rollup: {rollup}"), .. Stored(1, 3 | Tombstone)]);
        Assert.Equal(left.Select(static sequence => (ulong)sequence), files.ReadSequences());
    }

    /// <summary>nats-server stores a copied rollup without acting on it while rollups are off, and they may have been turned on since.</summary>
    [Theory]
    [InlineData("", "\r\nNats-Stream-Source: A 4 > > a")]
    [InlineData(""","mirror":{"name":"A"}""", "")]
    public void WithoutIndex_CopiedRollupRemovesOnlyWhatHasATombstone(string settings, string source) => Assert.Equal(
        [1, 3],
        new NatsFiles().WithStream(""","allow_rollup_hdrs":true""" + settings)
            .With("msgs/1.blk", [.. BlockOf(1, 1, 2), .. Stored(1, 3, header: $"Nats-Rollup: all{source}"), .. Stored(1, 2 | Tombstone)]).ReadSequences());

    /// <summary>A mirror that was promoted since looks like any other stream.</summary>
    [Theory]
    [InlineData("sub", "")]
    [InlineData("all", "")]
    [InlineData("sub", ""","max_msgs_per_subject":9""")]
    [InlineData("all", ""","max_msgs":9""")]
    public void WithoutIndex_RollupThatLeftNoTombstone_RemovesNothing(string rollup, string limit) => Assert.Equal(
        [1, 2, 3],
        new NatsFiles().WithStream(""","allow_rollup_hdrs":true""" + limit)
            .With("msgs/1.blk", [.. BlockOf(1, 1, 2), .. Stored(1, 3, header: $"Nats-Rollup: {rollup}")]).ReadSequences());

    /// <summary>The limit has dropped message 2 before the rollup could write a tombstone for it.</summary>
    [Fact]
    public void WithoutIndex_DeletedRollupOfASubjectsOnlyMessage_StillHolds() => Assert.Equal(
        [1],
        new NatsFiles().WithStream(""","allow_rollup_hdrs":true,"max_msgs_per_subject":1""")
            .With("msgs/1.blk", [.. Stored(1, 1, "b"), .. Stored(1, 2), .. Stored(1, 3, header: "Nats-Rollup: sub"), .. Stored(1, 3 | Tombstone)])
            .ReadSequences());

    /// <summary>Message 4 has replaced older ones, and was deleted. Each message has 34 bytes.</summary>
    [Theory]
    [InlineData(1, ""","max_msgs":3""", 1, 5, 6)]
    [InlineData(1, ""","max_bytes":102""", 1, 5, 6)]
    [InlineData(1, ""","max_msgs":4""", 1, 3, 5, 6)]
    [InlineData(2, ""","max_msgs":4""", 1, 3, 5, 6)]
    [InlineData(3, ""","max_msgs":4""", 2, 3, 5, 6)]
    public void ReplacedMessageThatComesBack_TakesOnlyRoomThatIsLeft(int perSubject, string limit, params int[] left) => Assert.Equal(
        left.Select(static sequence => (ulong)sequence),
        new NatsFiles().WithStream($""","max_msgs_per_subject":{perSubject}{limit}""")
            .With("msgs/1.blk", [.. Stored(1, 1, "k"), .. BlockOf(1, 2, 3, 4, 4 | Tombstone), .. Stored(1, 5, "y"), .. Stored(1, 6, "z")]).ReadSequences());

    /// <summary>The limit of subjects was lowered, and then that of the stream. Neither has written anything.</summary>
    [Fact]
    public void MessagesThatALowerLimitHasRemovedSinceTheIndex_TakeNoRoom() => Assert.Equal(
        [1, 3],
        new NatsFiles { IndexedOfSubject = 2 }.WithStream(""","max_msgs_per_subject":1,"max_msgs":2""")
            .With("msgs/1.blk", [.. Stored(1, 1, "k"), .. BlockOf(1, 2, 3)]).WithIndex(4, (1, 3)).ReadSequences());

    /// <summary>
    /// A model of nats-server: its limits leave no trace, and its restart applies that of the stream before that of the subjects. Steps 0 to 5 publish, 6
    /// and 7 delete, 8 erases, and 9 changes the limit of subjects. A copy of the files has a later time, or none.
    /// </summary>
    [Fact]
    public void AfterAKill_NoMessageIsLostThatARestartKeeps_AndAnyOtherIsNamed() =>
        Gen.Select(Gen.Int[2, 5], Gen.Int[0, 3], Gen.Select(Gen.Int[0, 9], Gen.Int[0, 3]).Array[1, 16], Gen.Int[0, 5]).ForAll(
            static (most, perSubject, steps, copying) =>
            {
                var (stored, changedAfter) = (new List<(ulong Sequence, string Subject)>(), 0UL);
                List<ulong> held = [], deleted = [], erased = [];
                foreach (var (kind, number) in steps)
                {
                    if (kind < 6)
                    {
                        stored.Add(((ulong)stored.Count + 1, $"s{number}"));
                        held.Add((ulong)stored.Count);
                    }
                    else if (kind == 9)
                    {
                        (perSubject, changedAfter) = (number, (ulong)stored.Count);
                    }
                    else if (held.Count > 0)
                    {
                        var sequence = held[^(1 + (number % held.Count))];
                        held.Remove(sequence);
                        (kind == 8 ? erased : deleted).Add(sequence);
                    }

                    held = [.. WithinSubjects(held).TakeLast(most)];
                }

                var files = new NatsFiles().WithStream($""","max_msgs":{most},"max_msgs_per_subject":{perSubject}""").ChangedAfter(changedAfter).With(
                    "msgs/1.blk",
                    [
                        .. stored.SelectMany(one => Stored(1, one.Sequence | (erased.Contains(one.Sequence) ? BlockRecord.ErasedFlag : 0), one.Subject)),
                        .. deleted.SelectMany(static sequence => Stored(1, sequence | Tombstone)),
                    ]);
                files.Written = copying switch { 0 => null, 1 => long.MaxValue, _ => files.Written };
                var stream = files.Open().ReadStreams().Single();
                var (taken, (first, last)) = (SequencesOf(stream, files.Damage.Add), stream.Messages!.DroppedInDoubt.GetValueOrDefault());
                var restarted = WithinSubjects(stored.Select(static one => one.Sequence).Except([.. deleted, .. erased]).TakeLast(most));

                Assert.InRange(taken.Count, 0, most);
                Assert.Empty(held.Intersect(restarted).Except(taken));
                Assert.All(held.Except(taken), lost => Assert.InRange(lost, first, last));
                if (perSubject == 1 && changedAfter == 0 && copying > 1 && erased is [])
                {
                    Assert.Empty(held.Except(taken));
                }

                IEnumerable<ulong> WithinSubjects(IEnumerable<ulong> sequences) => sequences.GroupBy(sequence => stored[(int)sequence - 1].Subject)
                    .SelectMany(subject => subject.TakeLast(perSubject > 0 ? perSubject : int.MaxValue)).Order();
            },
            PropertyCases.Count);

    /// <summary>Such a stream is over its limit once that is lowered, or once a kill has brought removed messages back.</summary>
    [Theory]
    [InlineData(""","max_msgs":1""")]
    [InlineData(""","max_bytes":40""")]
    public void WithoutIndex_StreamThatDiscardsNewMessagesKeepsItsOldOnes(string limit) =>
        Assert.Equal([1, 2, 3], new NatsFiles().WithStream(""","discard":"new" """ + limit).With("msgs/1.blk", BlockOf(1, 1, 2, 3)).ReadSequences());

    /// <summary>nats-server 2.9 was killed before it noted the acks or the deletions of the newer messages.</summary>
    [Theory]
    [InlineData("workqueue")]
    [InlineData("limits")]
    public void MessagesThatComeBack_PushNoneOutOfAStreamThatDiscardsNewOnes(string retention) => Assert.Equal(
        [1, 2, 3],
        new NatsFiles().WithStream($$""","discard":"new","retention":"{{retention}}","max_msgs":2""").With("msgs/1.blk", BlockOf(1, 1, 2, 3))
            .With("msgs/1.idx", [22, 1, .. Numbers(1, 0, 1, 0, 1, 0, 0), .. new byte[8]]).ReadSequences());

    [Fact]
    public void OutdatedIndex_StillSaysWhatIsDeleted() =>
        Assert.Equal([3, 4, 5], new NatsFiles().WithStream().With("msgs/1.blk", BlockOf(1, 1, 2, 3)).WithIndex(4, (3, 3)).With("msgs/2.blk", BlockOf(2, 4, 5))
            .ReadSequences());

    [Fact]
    public void BlockIndexThatStillCountsAPurgedDeletion_SaysWhereTheBlockBegins() => Assert.Equal(
        [3, 4],
        new NatsFiles().WithStream().With("msgs/1.blk", BlockOf(1, 1, 2, 3, 4)).With("msgs/1.idx", [22, 1, .. Numbers(2, 0, 3, 0, 4, 0, 1), .. new byte[8]])
            .ReadSequences());

    [Fact]
    public void BlockIndexThatStillCountsAPurgedDeletion_KeepsTheOthersDeleted() => Assert.Equal(
        [3, 5],
        new NatsFiles().WithStream().With("msgs/1.blk", BlockOf(1, 1, 2, 3, 4, 5))
            .With("msgs/1.idx", [22, 1, .. Numbers(2, 0, 3, 0, 5, 0, 2), .. new byte[8], .. Numbers(ulong.MaxValue, 1)]).ReadSequences());

    [Fact]
    public void CompressedBlock_IsReadWhateverSizeItNames() =>
        Assert.Equal([1, 2, 3], new NatsFiles().WithStream().With("msgs/1.blk", Compress(BlockOf(1, 1, 2, 3), namesPackedSize: true)).ReadSequences());

    [Fact]
    public void TornTail_IsNoDamageAtAnyLength() => Assert.All(Enumerable.Range(0, Stored(1, 3).Length), length =>
    {
        var files = new NatsFiles().WithStream().With("msgs/1.blk", [.. BlockOf(1, 1, 2), .. Stored(1, 3)[..length]]);
        Assert.Equal([1, 2], files.ReadSequences());
        Assert.Empty(files.Damage);
    });

    /// <summary>The hash leaves out the length of the subject, which is byte 20 of these records of 34 bytes.</summary>
    [Fact]
    public void AnyFlippedBit_IsReportedAndCostsOneMessage() => Assert.All(Enumerable.Range(0, 3 * 34 * 8).Where(static bit => bit / 8 % 34 != 20), bit =>
    {
        var files = Stopped();
        files.Files[$"{NatsFiles.Stream}/msgs/2.blk"][bit / 8] ^= (byte)(1 << (bit % 8));
        Assert.Equal(5, files.ReadSequences().Count);
        Assert.All(files.Damage.DefaultIfEmpty(), static damage => Assert.Equal("n1/$G/streams/S/msgs/2.blk", damage?.File));
    });

    [Theory]
    [InlineData(1, -1, "it is missing, with messages 1 to 3" + Doubt)]
    [InlineData(2, -1, "it is missing, with messages 4 to 6" + Doubt)]
    [InlineData(1, 34, "it ends before message 3")]
    [InlineData(1, 40, "the last 6 bytes cannot be read")]
    [InlineData(2, 40, "it ends at message 4, and the index knows of messages up to 6")]
    public void BlockThatIsShorterThanTheIndexKnows_IsDamage(int block, int length, string reason)
    {
        var (files, path) = (Stopped(), $"{NatsFiles.Stream}/msgs/{block}.blk");
        files.Files.Remove(path, out var whole);
        if (length >= 0)
        {
            files.Files[path] = whole![..length];
        }

        files.ReadSequences();
        Assert.Equal(reason, Assert.Single(files.Damage).Reason);
    }

    [Theory]
    [InlineData(""","max_msgs_per_subject":1""", true)]
    [InlineData(""","max_msgs":6""", true)]
    [InlineData(""","max_bytes":1000""", true)]
    [InlineData(""","max_msgs":3""", false)]
    [InlineData(""","max_age":10""", false)]
    [InlineData(""","max_age":1000""", true)]
    [InlineData(""","allow_msg_ttl":true""", true)]
    [InlineData(""","retention":"workqueue" """, true)]
    public void MissingBlock_IsDamage_UnlessALimitCanHaveRemovedItSinceTheIndex(string limit, bool isDamage) =>
        Assert.Equal(isDamage ? 1 : 0, DamageWithout(1, Stopped().WithStream(limit)).Count);

    /// <summary>An ack that empties a block writes nothing, so the index still looks current after a kill.</summary>
    [Theory]
    [InlineData("limits", true)]
    [InlineData("workqueue", false)]
    [InlineData("interest", false)]
    public void MissingBlockOfOneMessage_IsDamage_UnlessAnAckCanHaveEmptiedIt(string retention, bool isDamage)
    {
        var files = new NatsFiles().WithStream($",\"retention\":\"{retention}\"").With("msgs/1.blk", BlockOf(1, 1)).With("msgs/2.blk", BlockOf(2, 2));
        Assert.Equal(isDamage ? ["it is missing, with messages 1 to 1" + Doubt] : [], DamageWithout(1, files.WithIndex(4, (1, 1), (2, 2))));
    }

    /// <summary>An older block may stay for its tombstones alone.</summary>
    [Fact]
    public void MissingBlockPastMaxAge_IsNoDamage_AlsoBehindAnotherBlock() => Assert.Empty(DamageWithout(2, Stopped().WithStream(""","max_age":10""")));

    /// <summary>Each number is the time at which the next message expires.</summary>
    [Theory]
    [InlineData(false, 50, 50, 50)]
    [InlineData(true, 50, 500, 50)]
    [InlineData(true, 50, 50)]
    public void MissingBlock_IsDamage_UnlessTheTtlsOfAllItsMessagesAreOver(bool isDamage, params int[] ends)
    {
        var files = Stopped().WithStream(""","allow_msg_ttl":true""").With(
            "msgs/thw.db",
            [1, .. BitConverter.GetBytes((long)ends.Length), .. new byte[8], .. ends.SelectMany(static (end, at) => Numbers(2 * (ulong)end, (ulong)at + 1))]);
        Assert.Equal(isDamage ? 1 : 0, DamageWithout(1, files).Count);
    }

    [Theory]
    [InlineData(""","allow_msg_ttl":true""")]
    [InlineData(""","max_age":1000""")]
    public void BlockThatEndsEarly_IsDamage_AlsoWhereMessagesExpire(string settings)
    {
        var files = Stopped().WithStream(settings).With("msgs/1.blk", BlockOf(1, 1));
        files.ReadSequences();
        Assert.Equal("it ends before message 3", Assert.Single(files.Damage).Reason);
    }

    /// <summary>The index knows the blocks 1 and 2. The last message of a block gets a tombstone only if that block is the newest.</summary>
    [Theory]
    [InlineData(1, "", "1 to 3")]
    [InlineData(1, "", "1 to 3", 1)]
    [InlineData(1, "", null, 1, 2)]
    [InlineData(1, ""","max_msgs":9""", null)]
    [InlineData(2, ""","max_msgs":12""", "4 to 6")]
    [InlineData(2, ""","retention":"interest" """, null)]
    [InlineData(2, ""","max_msgs_per_subject":12""", null)]
    [InlineData(2, ""","allow_rollup_hdrs":true""", null)]
    [InlineData(3, "", "7 to 9")]
    [InlineData(3, "", null, 9)]
    [InlineData(3, ""","max_age":10""", null)]
    [InlineData(3, ""","max_age":1000""", "7 to 9")]
    [InlineData(3, ""","allow_msg_ttl":true""", null)]
    public void AfterAKill_MissingBlockIsNoted_UnlessSettingsOrTombstonesExplainIt(int block, string settings, string? lost, params int[] tombstones)
    {
        var files = Stopped().WithStream(settings).With("msgs/3.blk", BlockOf(3, 7, 8, 9))
            .With("msgs/4.blk", BlockOf(4, [.. tombstones.Select(static sequence => (ulong)sequence + Tombstone), 10, 11, 12]));
        Assert.Equal(lost is null ? [] : [lost], VanishedWithout(block, files));
    }

    [Fact]
    public void WithoutIndex_NeighboursShowAMissingBlock() => Assert.Equal(
        ["3 to 4"],
        VanishedWithout(2, new NatsFiles().WithStream().With("msgs/1.blk", BlockOf(1, 1, 2)).With("msgs/3.blk", BlockOf(3, 5))));

    /// <summary>nats-server 2.9 removes the index of a block before the block.</summary>
    [Fact]
    public void BlockIndexWithoutItsBlock_IsDamage() => Assert.Equal(
        ["it is missing, with messages 3 to 4"],
        DamageWithout(2, new NatsFiles().WithStream(""","retention":"workqueue" """).With("msgs/3.blk", BlockOf(3, 5))
            .With("msgs/2.idx", [22, 1, .. Numbers(2, 0, 3, 0, 4, 0, 0), .. new byte[8]])));

    [Theory]
    [InlineData(0, true)]
    [InlineData(40, true)]
    [InlineData(68, true)]
    [InlineData(102, false)]
    public void LastBlockThatEndsBeforeItsIndex_IsDamage(int length, bool isDamage)
    {
        var files = new NatsFiles().WithStream().With("msgs/1.blk", BlockOf(1, 1, 2, 3)[..length])
            .With("msgs/1.idx", [22, 1, .. Numbers(3, 0, 1, 0, 3, 0, 0), .. new byte[8]]);
        Assert.Equal((length / 34, isDamage ? 1 : 0), (files.ReadSequences().Count, files.Damage.Count));
    }

    /// <summary>An orderly stop in the middle of a commit writes the index too.</summary>
    [Theory]
    [InlineData("", false, false)]
    [InlineData("", true, false)]
    [InlineData(""","max_msgs":9,"discard":"new" """, false, false)]
    [InlineData(""","max_msgs":9""", false, true)]
    [InlineData(""","max_bytes":900""", false, true)]
    [InlineData(""","max_msgs_per_subject":9""", true, true)]
    [InlineData(""","allow_rollup_hdrs":true""", false, true)]
    public void AtomicBatchWithoutItsEnd_IsLeftOut_AndIsDamageIfItMayHaveReplacedMessages(string settings, bool hasIndex, bool isDamage)
    {
        byte[] whole = [.. Stored(1, 1, header: "Nats-Batch-Id: x"), .. Stored(1, 2, header: "Nats-Batch-Id: x\r\nNats-Batch-Commit: 1")];
        var files = new NatsFiles().WithStream(settings).With("batches/x/meta.inf", []).With("msgs/1.blk", whole);
        Assert.Equal([1, 2], files.ReadSequences());
        Assert.Empty(files.Damage);

        files.With("msgs/1.blk", [.. whole, .. Stored(1, 3, header: "Nats-Batch-Id: x"), .. Stored(1, 4, header: "Nats-Batch-Id: x")]);
        Assert.Equal([1, 2], (hasIndex ? files.WithIndex(4, (1, 4)) : files).ReadSequences());
        Assert.Equal(isDamage ? ["n1/$G/streams/S/msgs/1.blk"] : [], files.Damage.Select(static damage => damage.File));
    }

    /// <summary>A change of cipher can make nats-server lose a consumer. It starts without that one, and leaves its folder with the former key.</summary>
    [Fact]
    public void ConsumerThatNoKeyOpens_IsDamage()
    {
        var files = Stopped().With("obs/c/meta.inf", new byte[80]).With("obs/c/meta.key", new byte[72]);
        Assert.Empty(files.Open().ReadStreams().Single().Consumers);
        Assert.Contains("prev_key", Assert.Single(files.Damage).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void ConsumerWithProgressWhoseSettingsAreEmpty_IsDamage()
    {
        var files = Stopped().With("obs/c/meta.inf", []).With("obs/c/o.dat", [22, 2]).With("obs/new/meta.inf", []).With("obs/deleted/o.dat", [22, 2]);
        files.ReadSequences();
        Assert.Equal("n1/$G/streams/S/obs/c/meta.inf", Assert.Single(files.Damage).File);
    }

    [Fact]
    public void UnknownFormats_AreRefusedByName()
    {
        Assert.Contains("version 5", Assert.Throws<SourceException>(Stopped().WithIndex(5, (1, 3), (4, 6)).ReadSequences).Message, StringComparison.Ordinal);
        Assert.Contains(
            "algorithm 7", Assert.Throws<SourceException>(Stopped().With("msgs/1.blk", [.. "cmp"u8, 7, 9]).ReadSequences).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(""","teleport":true""", "unknown field \"teleport\"")]
    [InlineData(""","metadata":{"_nats.req.level":"99"}""", "level 99")]
    [InlineData(""","subjects":["a..b"]""", "subject")]
    public void UnknownSettings_AreRefusedByName(string settings, string reason)
    {
        var stream = new NatsFiles().WithStream(settings).Open().ReadStreams().Single();
        Assert.Contains(reason, Assert.Throws<InvalidDataException>(() => ImportedSettings.Of(stream, static _ => { })).Message, StringComparison.Ordinal);
    }

    /// <summary>So is a stream that began as a channel, and has been through nats-server.</summary>
    [Fact]
    public void StreamOfTheYear1_HasNoCreationTime()
    {
        var stream = new NatsFiles().WithStream(created: "0001-01-01T00:00:00Z").Open().ReadStreams().Single();
        Assert.Equal(0, ImportedSettings.Of(stream, static _ => { }).Created);
    }

    [Fact]
    public void AnyBytes_GiveStreamsOrARefusalWithinALimitOfMemory() => Mutations.Of(Whole).ForAll(
        static files => Mutations.Survive(() =>
        {
            foreach (var stream in files.Open().ReadStreams())
            {
                var sequences = SequencesOf(stream, static _ => { });
                Assert.Equal(sequences.Distinct().Order(), sequences);
                stream.Messages!.ReadSchedules();
                try
                {
                    var settings = ImportedSettings.Of(stream, static _ => { });
                    _ = stream.Consumers.Select(consumer => ImportedSettings.Of(consumer, settings)).ToList();
                }
                catch (InvalidDataException)
                {
                    // The settings are refused.
                }
            }
        }),
        PropertyCases.Count / 5);

    private static List<string> DamageWithout(int block, NatsFiles files)
    {
        files.Files.Remove($"{NatsFiles.Stream}/msgs/{block}.blk");
        files.Now = 100;
        files.ReadSequences();
        return files.Damage.ConvertAll(static damage => damage.Reason);
    }

    private static List<string> VanishedWithout(int block, NatsFiles files)
    {
        Assert.Empty(DamageWithout(block, files));
        var stream = files.Open().ReadStreams().Single();
        SequencesOf(stream, files.Damage.Add, files.Now);
        return [.. stream.Messages!.Vanished.Select(static range => $"{range.First} to {range.Last}")];
    }

    private static NatsFiles Stopped() =>
        new NatsFiles().WithStream().With("msgs/1.blk", BlockOf(1, 1, 2, 3)).With("msgs/2.blk", BlockOf(2, 4, 5, 6)).WithIndex(4, (1, 3), (4, 6));

    private static NatsFiles Whole() => Stopped().WithStream(""","subjects":["a"],"max_msgs_per_subject":4,"sources":[{"name":"T"}]""")
        .With("msgs/1.blk", Compress([.. BlockOf(1, 1, 2), .. Stored(1, 3, header: "Nats-Msg-Id: 1"), .. Stored(1, 2 | Tombstone)]))
        .With("msgs/1.idx", [22, 1, .. Numbers(2, 0, 1, 0, 3, 0, 1), .. new byte[8], 1])
        .With("msgs/3.key", new byte[72])
        .With("msgs/thw.db", [1, .. BitConverter.GetBytes(1L), .. new byte[8], 2, 1])
        .With("msgs/sched.db", [1, .. BitConverter.GetBytes(1L), .. new byte[8], 1, 0, 97, 2, 1])
        .With("obs/c/meta.inf", """{"Name":"c","durable_name":"c","ack_policy":"explicit","backoff":[1000]}"""u8.ToArray())
        .With("obs/c/o.dat", [22, 2, .. Numbers(1, 1, 3, 3, 1, 0, 1, 1, 0, 1, 1, 1)]);
}

/// <summary>Damages the files of a directory. Some get the checksums of their new bytes, so that these reach the code behind the check.</summary>
internal static class Mutations
{
    /// <summary>A block may claim 80 MiB, and two are loaded at a time.</summary>
    private const long MaxAllocatedBytes = 400 << 20;

    public static Gen<NatsFiles> Of(Func<NatsFiles> make) => Gen.Select(Gen.Int[0, 999], Gen.Int[0, 9999], Gen.Int[0, 9], Gen.Byte.Array[0, 9], Gen.Int[0, 4])
        .Array[1, 4].Select(changes =>
        {
            var files = make();
            foreach (var (file, place, removed, added, kind) in changes)
            {
                var (path, bytes) = files.Files.ElementAt(file % files.Files.Count);
                var at = place % (bytes.Length + 1);
                var changed = kind switch
                {
                    0 => bytes[..at],
                    1 => [.. bytes[..at], .. added, .. bytes.Skip(at + removed)],
                    2 => [.. bytes[..at], .. added.Select(static _ => byte.MaxValue), .. bytes.Skip(at + added.Length)],
                    _ => [.. bytes[..at], .. added.Take(1), .. bytes.Skip(at + 1)],
                };
                files.Files[path] = removed % 3 == 0 || changed.Length < 8 ? changed : SignAgain(path, changed);
            }

            return files;
        });

    /// <summary>Runs a read, which may only end well or with a refusal.</summary>
    public static void Survive(Action read)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var failure = Xunit.Record.Exception(read);
        Assert.True(failure is null or SourceException, $"{failure}");
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, MaxAllocatedBytes);
    }

    private static byte[] SignAgain(string path, byte[] bytes)
    {
        var parts = path.Split('/');
        if (!path.EndsWith(".blk", StringComparison.Ordinal))
        {
            return parts[^1] == "index.db" || parts[^2] == "snapshots" ? Sign(parts[^3], bytes[..^8]) : bytes;
        }

        using var signed = new MemoryStream();
        var hash = BlockRecord.HashOf(parts[^3], parts[^1][0] - '0');
        for (var rest = bytes.AsSpan(); BlockRecord.TryRead(rest, out var record); rest = rest[record.Length..])
        {
            BlockRecord.Write(signed, BitConverter.ToUInt64(rest[4..]), record.Timestamp, record.Subject, record.Headers, record.Payload, hash);
        }

        return signed.Length > 0 ? signed.ToArray() : bytes;
    }
}
