using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

/// <summary>Bursts that are written into their segments at once, with references in the journal.</summary>
public sealed class EarlyFrameTests : IDisposable
{
    private const string FirstSegment = "seg/0000000000000007/0000000000000001.seg";

    private readonly MemoryDisk _disk = new(tracksCrash: true);
    private readonly BurstReplica _replica;

    public EarlyFrameTests()
    {
        // The first batch begins the segment.
        _replica = new BurstReplica(_disk);
        _replica.Append(1);
        _replica.Apply();
    }

    public void Dispose()
    {
        _replica.Dispose();
        _disk.Dispose();
    }

    [Theory]
    [InlineData(3, 1, true)]
    [InlineData(2, 1, false)]
    [InlineData(3, 0, false)]
    [InlineData(3, 64 << 10, false)]
    public void Burst_BypassesTheJournal_WhereLevelAndSizeAllow(int level, int burstBytes, bool isBypassed)
    {
        using var disk = new MemoryDisk();
        using var replica = new BurstReplica(disk, level, burstBytes);
        replica.Append(1);
        replica.Apply();
        replica.Append(5);

        var payload = replica.Entries[^1].Data.Span[^100..];
        Assert.Equal(isBypassed, ReadFile(disk, "wal/wal-0000000000000001.log").AsSpan().IndexOf(payload) < 0);
        Assert.Equal(1UL, replica.Log.LastSequence);
        Assert.Single(ReadAll(replica.Log));
    }

    [Fact]
    public void AppliedBurst_IsNotWrittenAgain()
    {
        using var disk = new MemoryDisk();
        var counting = new CountingDisk(disk);
        using var replica = new BurstReplica(counting);
        replica.Append(1);
        replica.Apply();
        replica.Append(5);

        counting.CrashAfter = 0;
        replica.Apply();
        Assert.Equal(6UL, replica.Log.Describe().LastSequence);
    }

    [Fact]
    public void Segments_AreThoseOfAReplicaWithoutBursts()
    {
        using var disk = new MemoryDisk();
        using var plain = new BurstReplica(disk, burstBytes: 0);
        plain.Append(1);
        foreach (var replica in new[] { _replica, plain })
        {
            for (var round = 0; round < 20; round++)
            {
                // Long frames that are never committed leave bytes behind the end of the segment.
                var index = replica.Entries.Count + 1;
                replica.Append(3, payloadBytes: 6000);
                replica.Replace(index, 4, compresses: round % 3 == 0);
                replica.Append(2);
                replica.Apply();
            }

            replica.Log.Compact(1000, replica.Log.LastSequence, replica.Log.LastSequence, floor: 1, new(), isErasure: true);
        }

        Assert.True(_replica.Store.Statistics.Bursts > 20);
        Assert.Equal(Segments(disk), Segments(_disk));
        Assert.All(Segments(disk), path => Assert.Equal(ReadFile(disk, path), ReadFile(_disk, path)));
    }

    [Fact]
    public void ReplacedFrameOfTheSameSize_IsWrittenOver()
    {
        _replica.Append(2);
        _replica.Replace(2, 2);
        _replica.Apply();
        _replica.Checkpoint();
        _replica.Restart();
        _replica.AssertWhole();
    }

    [Fact]
    public void Frames_SurviveASecondPowerCut_WhileTheyAreAppliedAgain()
    {
        _replica.Append(8);
        CutPower(_disk, _replica, seed: 1);
        _replica.Apply(through: 4);
        _replica.Log.Describe();
        _disk.SyncAll();
        CutPower(_disk, _replica, seed: 2);
        _replica.AssertWhole();
    }

    [Theory]
    [InlineData(true, "the segment is missing", 1)]
    [InlineData(false, "the frame is damaged", 3)]
    public void LostFrame_IsDamageOfTheLog(bool isDeleted, string reason, int entriesLeft)
    {
        _replica.Append(5);
        _replica.Dispose();
        var fourth = ReadFile(_disk, FirstSegment).AsSpan().IndexOf(_replica.Entries[3].Data.Span);
        Damage(_disk, FirstSegment, bytes => bytes[fourth + 200] ^= 1);
        if (isDeleted)
        {
            _disk.Delete(FirstSegment);
        }

        var refusal = Assert.Throws<StorageCorruptException>(() => Open(_disk));
        Assert.Equal(FirstSegment, refusal.Path);
        Assert.StartsWith(reason, refusal.Reason, StringComparison.Ordinal);
        using var store = OpenDamaged(_disk);
        var group = Assert.Single(store.Groups);
        AssertSame(_replica.Entries[..entriesLeft], group.Entries);
        Assert.Equal(6UL, group.Fault!.KnownIndex);
    }

    [Fact]
    public void SegmentThatComesAndGoesDuringACheckpoint_StaysUntilTheNextOne()
    {
        _replica.Log.TrimTo(2);
        _replica.Checkpoint(meanwhile: () =>
        {
            _replica.Append(1);
            _replica.Apply();
            _replica.Append(3);
            _replica.Apply();
            _replica.Log.TrimTo(6);
        });

        using (var copy = Copy(_disk))
        using (var store = Open(copy))
        {
            AssertSame(_replica.Entries[1..], store.Groups[0].Entries);
        }

        _replica.Checkpoint();
        Assert.Empty(Segments(_disk));
    }

    [Fact]
    public void SegmentThatACheckpointHasSpared_GoesAfterARestart()
    {
        var checkpoint = _replica.Store.BeginCheckpoint();
        _replica.Append(3);
        _replica.Apply();
        _replica.Log.TrimTo(5);
        checkpoint.Add(State(Orders, applied: 4));
        checkpoint.Complete();
        Assert.Equal([FirstSegment], Segments(_disk));

        _replica.Restart();
        Assert.Empty(Segments(_disk));
    }

    [Fact]
    public void GroupThatIsCreatedAgain_KeepsTheFileThatTheCheckpointCondemned()
    {
        _replica.Checkpoint();
        _replica.Log.Delete();
        _replica.Store.Commit(new JournalWrite { Group = Orders, GroupDeleted = true });
        CheckIn(_replica.Store, applied: 0);
        _replica.Dispose();

        using var again = new BurstReplica(_disk);
        again.Append(1);
        again.Apply();
        again.Append(3);
        again.Restart();
        again.Restart();
        again.AssertWhole();
    }

    [Fact]
    public void Import_TakesNoFrameThatWasNeverCommitted_AndWaitsForTheirEntriesToBeJournaledAgain()
    {
        using var disk = new MemoryDisk();
        using var leader = new BurstReplica(disk);
        leader.Append(1);
        leader.Append(1);
        leader.Replace(2, 3);
        leader.Apply();

        // The same lengths, sequences and times as the leader's, so the manifests cannot tell them apart.
        _replica.Append(3);
        var manifest = leader.Log.Describe();
        using var import = _replica.Log.BeginImport(manifest);
        foreach (var range in import.Missing)
        {
            var bytes = new byte[range.Length];
            Assert.True(leader.Log.TryRead(range.SegmentFirst, range.Offset, bytes));
            import.Write(range.SegmentFirst, range.Offset, bytes);
        }

        var bursts = _replica.Store.Statistics.Bursts;
        _replica.Append(2);
        Assert.Equal(bursts, _replica.Store.Statistics.Bursts);
        _replica.Store.Append(Write(Orders, [.. _replica.Entries[1..]]));
        import.Complete();
        using (var copy = Copy(_disk))
        using (var store = Open(copy))
        {
            AssertSame(_replica.Entries, store.Groups[0].Entries);
        }

        _replica.Log.Install(manifest);
        Assert.Equal(ReadFile(disk, FirstSegment), ReadFile(_disk, FirstSegment));
    }

    [Fact]
    public void EntriesReplacedDuringACheckpoint_DoNotComeBack()
    {
        var checkpoint = _replica.Store.BeginCheckpoint();
        _replica.Append(3);
        _replica.Replace(2, 1);
        _replica.Apply();
        checkpoint.Add(State(Orders, applied: 2));
        checkpoint.Complete();
        _replica.Restart();
        _replica.AssertWhole();
    }

    [Theory]
    [InlineData(0, 30)]
    [InlineData(30, 150, Traits = ["Stage", "long"])]
    public void PowerCutAtAnyMoment_LosesNothingDurable(int firstSeed, int endSeed)
    {
        for (var seed = firstSeed; seed < endSeed; seed++)
        {
            var random = new Random(seed);
            using var disk = new MemoryDisk(tracksCrash: true);
            using var replica = new BurstReplica(disk);
            for (var life = 0; life < 4; life++)
            {
                replica.Restart(new CountingDisk(disk), opened: counting => counting.CrashAfter = 40 + random.Next(150));
                Assert.Throws<PowerCutException>(() => Work(replica, random));
                CutPower(disk, replica, random.Next());
            }

            replica.AssertWhole();
        }
    }

    private static void CutPower(MemoryDisk disk, BurstReplica replica, int seed)
    {
        disk.Crash(new Random(seed));
        replica.Restart(new CountingDisk(disk));
    }

    private static void Work(BurstReplica replica, Random random)
    {
        for (var step = 0; step < 10_000; step++)
        {
            var pending = replica.Entries.Count - replica.Committed;
            switch (random.Next(12))
            {
                case < 5:
                    replica.Append(random.Next(1, 5), random.Next(100, 3000), compresses: random.Next(4) == 0);
                    break;
                case 5 when pending > 0:
                    replica.Replace(replica.Committed + 1 + random.Next(pending), random.Next(1, 3));
                    break;
                case 6:
                    replica.Checkpoint(meanwhile: () => replica.Append(random.Next(1, 3)));
                    break;
                default:
                    replica.Apply(through: replica.Committed + random.Next(pending + 1));
                    break;
            }
        }
    }
}
