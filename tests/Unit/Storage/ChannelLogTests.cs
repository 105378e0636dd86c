using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

public sealed class ChannelLogTests
{
    [Fact]
    public void NewChannel_IsEmpty()
    {
        using var store = Open(new MemoryDisk());
        var log = store.OpenLog(Orders);
        Assert.Equal((1UL, 0UL, 0L), (log.FirstSequence, log.LastSequence, log.Bytes));
        Assert.Empty(ReadAll(log));
        Assert.False(log.TryFindByTime(0, out _));
    }

    [Fact]
    public void Reader_SeesEveryBatchOnceAndThenWhatIsNew()
    {
        using var store = Open(new MemoryDisk());
        var log = store.OpenLog(Orders);
        using var reader = log.OpenReader();
        for (var sequence = 1UL; sequence <= 2000; sequence++)
        {
            log.Append(Batch(sequence, payloadBytes: 100), sequence);
            if (sequence % 7 == 0)
            {
                for (var expected = sequence - 6; expected <= sequence; expected++)
                {
                    Assert.True(reader.TryRead(out var batch));
                    Assert.Equal(expected, batch.BaseSequence);
                }

                Assert.False(reader.TryRead(out _));
            }
        }

        Assert.Equal(Enumerable.Range(1, 2000).Select(i => (ulong)i), ReadAll(log).Select(batch => batch.BaseSequence));
    }

    [Fact]
    public void BatchLargerThanASegment_HasASegmentOfItsOwn()
    {
        using var store = Open(new MemoryDisk());
        var log = store.OpenLog(Orders);
        log.Append(Batch(1, payloadBytes: 10), 1);
        log.Append(Batch(2, payloadBytes: 100_000), 2);
        log.Append(Batch(3, payloadBytes: 10), 3);
        Assert.Equal([1UL, 2, 3], ReadAll(log).Select(batch => batch.BaseSequence));
    }

    [Fact]
    public void Append_OutOfOrder_IsRefused()
    {
        using var store = Open(new MemoryDisk());
        var log = store.OpenLog(Orders);
        log.Append(Batch(1, count: 3), 5);
        Assert.Throws<InvalidOperationException>(() => log.Append(Batch(5), 6));
        Assert.Throws<InvalidOperationException>(() => log.Append(Batch(3), 6));
        Assert.Throws<InvalidOperationException>(() => log.Append(Batch(4), 5));
        log.Append(Batch(4), 6);
        Assert.Equal(4UL, log.LastSequence);
    }

    [Fact]
    public void ManySmallChannels_KeepFewFilesOpenAndComeBack()
    {
        using var disk = new MemoryDisk();
        var groups = Enumerable.Range(1, 500).Select(i => new GroupId((ulong)i)).ToList();
        using (var store = Open(disk))
        {
            foreach (var group in groups)
            {
                store.Commit(Write(group, Entry(1)));
                store.OpenLog(group).Append(Batch(1), 1);
            }

            CheckIn(store, applied: 1);
            Assert.InRange(store.OpenSegmentFiles, 1, Small.MaxOpenSegments);
        }

        using var again = Open(disk);
        Assert.Equal(0, again.OpenSegmentFiles);
        Assert.All(groups, group => Assert.Single(ReadAll(again.OpenLog(group))));
        Assert.InRange(again.OpenSegmentFiles, 1, Small.MaxOpenSegments);
    }

    [Fact]
    public void Scan_ShowsWhatReadersDo()
    {
        using var store = Open(new MemoryDisk());
        var log = store.OpenLog(Orders);
        for (var sequence = 1UL; sequence <= 500; sequence++)
        {
            log.Append(Batch(sequence, payloadBytes: (int)(sequence * 37 % 6000)), sequence);
        }

        using var scan = log.OpenScan();
        foreach (var expected in ReadAll(log))
        {
            Assert.True(scan.TryRead(out var batch));
            Assert.Equal(expected.Bytes.ToArray(), batch.Bytes.ToArray());
        }

        Assert.False(scan.TryRead(out _));
    }

    [Fact]
    public void TailCache_IsBoundedOverAllChannels()
    {
        using var store = Open(new MemoryDisk());
        for (var sequence = 1UL; sequence <= 50; sequence++)
        {
            for (var group = 1UL; group <= 20; group++)
            {
                store.OpenLog(new GroupId(group)).Append(Batch(sequence, payloadBytes: 200), sequence);
                Assert.InRange(store.TailCacheBytes, 0, Small.TailCacheBytes);
            }
        }

        Assert.All(Enumerable.Range(1, 20), group => Assert.Equal(50, ReadAll(store.OpenLog(new GroupId((ulong)group))).Count));
    }

    [Fact]
    [Trait("Features", "S7")]
    public void Trim_RemovesWholeSegmentsAfterTheNextCheckpoint()
    {
        using var disk = new MemoryDisk();
        using var store = Open(disk);
        var log = store.OpenLog(Orders);
        for (var sequence = 1UL; sequence <= 500; sequence++)
        {
            store.Commit(Write(Orders, Entry(sequence)));
            log.Append(Batch(sequence, payloadBytes: 300), sequence);
        }

        CheckIn(store, applied: 500);
        var files = Segments(disk).Count;
        Assert.True(files > 5);
        store.Commit(Write(Orders, Entry(501)));
        log.TrimTo(400);
        Assert.Equal(400UL, ReadAll(log)[0].BaseSequence);
        Assert.Equal(files, Segments(disk).Count);
        CheckIn(store, applied: 501);
        Assert.InRange(Segments(disk).Count, 1, 3);
        log.TrimTo(10_000);
        Assert.Equal((501UL, 500UL), (log.FirstSequence, log.LastSequence));
        Assert.Empty(ReadAll(log));
        log.Append(Batch(501), 502);
        Assert.Equal([501UL], ReadAll(log).Select(batch => batch.BaseSequence));
    }

    [Theory]
    [InlineData("trim")]
    [InlineData("compaction")]
    [InlineData("deletion")]
    public void PinnedMessages_StayReadable_AndTheirFilesGoWithThePin(string loss)
    {
        using var disk = new MemoryDisk();
        using var store = Open(disk);
        var log = store.OpenLog(Orders);
        for (var sequence = 1UL; sequence <= 500; sequence++)
        {
            log.Append(Batch(sequence, payloadBytes: 300), sequence);
        }

        var pin = log.Pin();
        Assert.False(pin.KeepsSpace);
        log.Append(Batch(501), 501);
        switch (loss)
        {
            case "trim":
                log.TrimTo(502);
                break;
            case "compaction":
                log.Compact(502, first: 1, last: 501, floor: 501, new Bayou.Storage.Subjects.SequenceSet(), isErasure: false);
                while (!store.Compact(byteBudget: 1 << 20).IsDone)
                {
                    // A piece per call.
                }

                break;
            default:
                log.Delete();
                break;
        }

        store.Commit(Write(Orders, Entry(1)));
        CheckIn(store, applied: 1);
        Assert.True(pin.KeepsSpace);
        var (reader, count) = (pin.OpenReader(), 0UL);
        while (reader.TryRead(out var batch))
        {
            Assert.Equal(Batch(++count, payloadBytes: 300).Bytes.ToArray(), batch.Bytes.ToArray());
        }

        Assert.Equal(500UL, count);
        reader.Dispose();
        pin.Dispose();

        // The channel has not changed since the last checkpoint.
        CheckIn(store, applied: 1);
        Assert.Equal(loss == "compaction" ? 1 : 0, Segments(disk).Count(static name => !name.EndsWith(".idx", StringComparison.Ordinal)));
    }

    [Fact]
    public void TrimmedMessages_AreKeptForThoseWhoAskForThem_UntilATrimSaysOtherwise()
    {
        using var disk = new MemoryDisk();
        using (var store = Open(disk))
        {
            var log = store.OpenLog(Orders);
            store.Commit(Write(Orders, Entry(1)));
            for (var sequence = 1UL; sequence <= 500; sequence++)
            {
                log.Append(Batch(sequence, payloadBytes: 300), sequence);
            }

            log.TrimTo(501, kept: 300);
            Assert.Empty(ReadAll(log));
            CheckIn(store, applied: 1);
        }

        using var again = Open(disk);
        var recovered = again.OpenLog(Orders);
        Assert.Equal(recovered.Describe(), ChannelManifest.Decode(recovered.Describe().Encode()));
        Assert.True(recovered.HoldsTrimmed);
        Assert.Empty(ReadAll(recovered));
        Assert.False(recovered.TryFindByTime(400_000, out _));
        Assert.InRange(Trimmed(0)[0], 200UL, 300UL);
        Assert.InRange(Trimmed(400_000)[0], 300UL, 400UL);
        Assert.Equal(500UL, Trimmed(400_000)[^1]);
        Assert.Empty(Trimmed(501_000));

        again.Commit(Write(Orders, Entry(2)));
        recovered.TrimTo(501);
        Assert.False(recovered.HoldsTrimmed);
        CheckIn(again, applied: 2);
        Assert.Empty(Segments(disk));

        List<ulong> Trimmed(long timestamp)
        {
            using var reader = recovered.OpenTrimmed(timestamp);
            var sequences = new List<ulong>();
            while (reader.TryRead(out var batch))
            {
                sequences.Add(batch.BaseSequence);
            }

            return sequences;
        }
    }

    [Fact]
    public void TrimWhileACheckpointIsUnderWay_LosesNothingThatItNames()
    {
        using var disk = new MemoryDisk();
        using (var store = Open(disk))
        {
            store.Commit(Write(Orders, Entry(1)));
            store.OpenLog(Orders).Append(Batch(1), 1);
            var checkpoint = store.BeginCheckpoint();
            checkpoint.Add(State(Orders, applied: 1));
            store.OpenLog(Orders).TrimTo(2);
            checkpoint.Complete();
        }

        using var again = Open(disk);
        Assert.Equal([1UL], ReadAll(again.OpenLog(Orders)).Select(batch => batch.BaseSequence));
    }

    [Fact]
    [Trait("Features", "S7")]
    public void DeletedChannel_LeavesNoFile()
    {
        using var disk = new MemoryDisk();
        using var store = Open(disk);
        var log = store.OpenLog(Orders);
        store.Commit(Write(Orders, Entry(1)));
        log.Append(Batch(1, payloadBytes: 5000), 1);
        CheckIn(store, applied: 1);
        using var reader = log.OpenReader();
        log.Delete();
        Assert.False(reader.TryRead(out _));
        store.Commit(new JournalWrite { Group = Orders, GroupDeleted = true });
        Assert.NotEmpty(Segments(disk));
        CheckIn(store, applied: 1);
        Assert.Empty(Segments(disk));
        Assert.Throws<InvalidOperationException>(() => log.Append(Batch(2), 2));
    }

    [Fact]
    public void DeletedChannel_AsksForTheCheckpointThatFreesItsSpace_AndIsForgottenThen()
    {
        using var disk = new MemoryDisk();
        using var store = Open(disk);
        var log = store.OpenLog(Orders);
        store.Commit(Write(Orders, Entry(1)));
        log.Append(Batch(1, payloadBytes: 5000), 1);
        CheckIn(store, applied: 1);
        var length = Segments(disk).Sum(disk.LengthOf);
        var (isAsked, freed) = (false, 0L);
        store.FilesGivenUp += () => isAsked = true;
        store.SpaceFreed += bytes => freed += bytes;
        log.Delete();
        store.Commit(new JournalWrite { Group = Orders, GroupDeleted = true });
        Assert.Equal((true, 0L), (isAsked, freed));
        CheckIn(store, applied: 1);
        Assert.Equal(length, freed);
        Assert.NotSame(log, store.OpenLog(Orders));
    }

    [Fact]
    public void AfterARestart_AppendsGoOnWhereTheCheckpointStood()
    {
        using var disk = new MemoryDisk();
        using (var store = Open(disk))
        {
            var log = store.OpenLog(Orders);
            for (var sequence = 1UL; sequence <= 300; sequence++)
            {
                store.Commit(Write(Orders, Entry(sequence)));
                log.Append(Batch(sequence, payloadBytes: 150), sequence);
                if (sequence == 170)
                {
                    CheckIn(store, applied: 170);
                }
            }
        }

        var before = Segments(disk).ToDictionary(path => path, path => ReadFile(disk, path));
        using var again = Open(disk);
        var recovered = again.OpenLog(Orders);
        Assert.Equal((170UL, 170UL), (recovered.LastSequence, again.Groups[0].AppliedIndex));
        Assert.Equal(130, again.Groups[0].Entries.Count);
        for (var sequence = 171UL; sequence <= 300; sequence++)
        {
            recovered.Append(Batch(sequence, payloadBytes: 150), sequence);
        }

        Assert.Equal(Enumerable.Range(1, 300).Select(i => (ulong)i), ReadAll(recovered).Select(batch => batch.BaseSequence));
        recovered.Flush();
        foreach (var path in Segments(disk).SkipLast(1))
        {
            Assert.Equal(before[path], ReadFile(disk, path));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void SkippedSequences_LeaveNothingBeforeThem(bool isInCheckpoint)
    {
        using var disk = new MemoryDisk();
        using (var store = Open(disk))
        {
            var log = store.OpenLog(Orders);
            store.Commit(Write(Orders, Entry(1)));
            for (var sequence = 1UL; sequence <= 100; sequence++)
            {
                log.Append(Batch(sequence, payloadBytes: 400), sequence);
            }

            if (!isInCheckpoint)
            {
                CheckIn(store, applied: 1);
            }

            using var reader = log.OpenReader();
            log.SkipTo(5_000);
            Assert.Equal((5_000UL, 4_999UL, 0L), (log.FirstSequence, log.LastSequence, log.Bytes));
            Assert.False(reader.TryRead(out _));
            log.Append(Batch(5_000, count: 3), 102);
            log.SkipTo(4_000);
            Assert.True(reader.TryRead(out var batch));
            Assert.Equal(5_000UL, batch.BaseSequence);
            if (isInCheckpoint)
            {
                CheckIn(store, applied: 1);
            }
        }

        using var again = Open(disk);
        var recovered = again.OpenLog(Orders);
        recovered.SkipTo(5_000);
        Assert.Equal(isInCheckpoint ? (5_000UL, 5_002UL) : (5_000UL, 4_999UL), (recovered.FirstSequence, recovered.LastSequence));
    }

    [Fact]
    public void BytesBeyondTheManifest_AreCutBeforeTheFirstWrite()
    {
        using var disk = new MemoryDisk();
        using (var store = Open(disk))
        {
            store.Commit(Write(Orders, Entry(1)));
            store.OpenLog(Orders).Append(Batch(1), 1);
            CheckIn(store, applied: 1);
        }

        var path = Assert.Single(Segments(disk));
        WriteFile(disk, path, [.. ReadFile(disk, path), .. new byte[40_000]]);
        using var again = Open(disk);
        var log = again.OpenLog(Orders);
        for (var sequence = 2UL; sequence <= 200; sequence++)
        {
            log.Append(Batch(sequence, payloadBytes: 300), sequence);
        }

        Assert.InRange(ReadFile(disk, path).Length, 20_000, 25_000);
        Assert.Equal(30UL, ReadAll(log, from: 30)[0].BaseSequence);
    }

    [Fact]
    public void EveryFlippedBitOfASegment_IsReportedToItsReaderOnly()
    {
        using var disk = new MemoryDisk();
        using var store = Open(disk, Small with { TailCacheBytes = 0 });
        var log = store.OpenLog(Orders);
        for (var sequence = 1UL; sequence <= 20; sequence++)
        {
            log.Append(Batch(sequence, payloadBytes: 40), sequence);
        }

        var path = Assert.Single(Segments(disk));
        var whole = ReadFile(disk, path);
        for (var at = 0; at < whole.Length; at++)
        {
            var damaged = whole.ToArray();
            damaged[at] ^= (byte)(1 << (at % 8));
            WriteFile(disk, path, damaged);
            var damage = Assert.Throws<StorageCorruptException>(() => ReadAll(log));
            Assert.Equal(path, damage.Path);
            Assert.InRange(damage.Offset, 0, at);
        }

        WriteFile(disk, path, whole);
        Assert.Equal(20, ReadAll(log).Count);
    }
}
