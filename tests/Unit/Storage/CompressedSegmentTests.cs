using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.Storage.Subjects;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

/// <summary>Segments with compressed batches are smaller, and otherwise like any others.</summary>
public sealed class CompressedSegmentTests : IDisposable
{
    private const int Batches = 100;
    private const int PerBatch = 5;

    private readonly MemoryDisk _disk = new();
    private readonly MemoryDisk _otherDisk = new();
    private readonly SiloStore _other;
    private SiloStore _store;
    private ChannelLog _log;

    public CompressedSegmentTests()
    {
        (_store, _other) = (Open(_disk), Open(_otherDisk));
        _store.Commit(Write(Orders, Entry(1)));
        _log = _store.OpenLog(Orders);
    }

    public void Dispose()
    {
        _store.Dispose();
        _other.Dispose();
        _disk.Dispose();
        _otherDisk.Dispose();
    }

    [Fact]
    public void Messages_AreFoundBySequenceAndTime_AfterARestart()
    {
        Fill(_log, 0, Batches);
        Restart(Batches);

        Assert.Equal(Enumerable.Range(0, Batches).Select(static i => BatchOf(i).Bytes.ToArray()), ReadAll(_log).Select(static batch => batch.Bytes.ToArray()));
        Assert.All(Enumerable.Range(1, Batches * PerBatch), sequence =>
            Assert.Equal(BatchOf((sequence - 1) / PerBatch).BaseSequence, ReadAll(_log, (ulong)sequence)[0].BaseSequence));
        Assert.True(_log.TryFindByTime(BatchOf(42).Timestamp, out var found));
        Assert.Equal(BatchOf(42).BaseSequence, found);
        Assert.Equal(new ScrubStep(0, 0, true), _store.Scrub(long.MaxValue) with { Bytes = 0 });
    }

    [Fact]
    public void Segments_EndWhereUncompressedOnesDo_EvenAcrossARestart()
    {
        Fill(_log, 0, 37);
        Restart(37);
        Fill(_log, 37, Batches);
        var plain = _other.OpenLog(Orders);
        for (var i = 0; i < Batches; i++)
        {
            plain.Append(BatchOf(i), (ulong)i + 1);
        }

        Assert.Equal(
            plain.Describe().Segments.Select(static segment => (segment.Last, segment.Length)),
            _log.Describe().Segments.Select(static segment => (segment.Last, segment.Length + segment.SavedBytes)));
        Assert.True(_log.Bytes < plain.Bytes * 2 / 3);
    }

    [Fact]
    public void ReplicaThatWasAway_GetsTheSameBytes_AndGoesOnAlike()
    {
        Fill(_log, 0, 50);
        var behind = _other.OpenLog(Orders);
        Fill(behind, 0, 20);
        using (var import = behind.BeginImport(ChannelManifest.Decode(_log.Describe().Encode())))
        {
            foreach (var range in import.Missing)
            {
                var bytes = new byte[range.Length];
                Assert.True(_log.TryRead(range.SegmentFirst, range.Offset, bytes, range.Generation));
                import.Write(range.SegmentFirst, range.Offset, bytes);
            }

            import.Complete();
            behind.Install(import.Manifest);
        }

        Fill(_log, 50, Batches);
        Fill(behind, 50, Batches);
        Assert.Equal(_log.Describe(), behind.Describe());
        Assert.Equal(Batches, ReadAll(behind).Count);
    }

    [Fact]
    public void Compaction_WaitsUntilItMakesTheFilesSmaller()
    {
        const double MessageBytes = 330;
        Fill(_log, 0, Batches);
        var dead = new SequenceSet();
        Delete(static sequence => sequence % 2 == 1);
        Assert.Null(Plan());

        Delete(static sequence => sequence % 2 == 0 && sequence % 20 != 0);
        var (before, (first, last)) = (_log.Bytes, Plan()!.Value);
        _log.Compact(logIndex: 1000, first, last, floor: 1, dead, isErasure: false);
        Assert.True(_store.Compact(long.MaxValue).IsDone);
        Assert.True(_log.Bytes < before / 2);
        var kept = ReadAll(_log).Where(batch => batch.LastSequence <= last).Select(static batch => batch.BaseSequence);
        Assert.Equal(Enumerable.Range(1, (int)last / 20).Select(static i => (ulong)i * 20), kept);

        (ulong First, ulong Last)? Plan() => _log.PlanCompaction((ulong)(MessageBytes * ((Batches * PerBatch) - dead.Count)), static (_, _) => false);

        void Delete(Func<ulong, bool> isDeleted)
        {
            foreach (var sequence in Enumerable.Range(1, Batches * PerBatch).Select(static i => (ulong)i).Where(isDeleted))
            {
                dead.Add(sequence, sequence);
                _log.CountDeleted(sequence, sequence, MessageBytes);
            }
        }
    }

    [Fact]
    public void Compaction_LeavesLiveSegmentsCompressed()
    {
        const double MessageBytes = 330;
        const ulong Live = Batches * PerBatch / 4;
        const ulong Last = Batches * PerBatch;
        Fill(_log, 0, Batches);
        _log.CountDeleted(Live + 1, Last, MessageBytes * (Last - Live));
        Assert.Null(_log.PlanCompaction((ulong)(MessageBytes * Live), static (_, last) => last > Live));
        Assert.NotNull(_log.PlanCompaction((ulong)(MessageBytes * Live), static (_, _) => false));
    }

    private static RecordBatch BatchOf(int number) => TextBatch((ulong)(number * PerBatch) + 1, PerBatch);

    /// <summary>Every tenth batch is not compressed, like one that was too small.</summary>
    private static void Fill(ChannelLog log, int from, int to)
    {
        for (var i = from; i < to; i++)
        {
            var batch = BatchOf(i);
            Assert.True(CompressedBatch.TryCompress(batch.Bytes.Span, out var compressed));
            log.Append(batch, (ulong)i + 1, i % 10 == 9 ? batch.Bytes : compressed.Bytes);
        }
    }

    private void Restart(ulong applied)
    {
        CheckIn(_store, applied);
        _store.Dispose();
        _store = Open(_disk);
        _log = _store.OpenLog(Orders);
    }
}
