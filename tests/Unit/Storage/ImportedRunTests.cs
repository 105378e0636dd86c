using Bayou.Records;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

/// <summary>The fast way of an import, against the way of a server.</summary>
public sealed class ImportedRunTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(500)]
    public void Runs_LeaveTheSegmentsOfSingleAppends(int length)
    {
        var batches = Enumerable.Range(1, 500).Select(static number => Batch((ulong)number, payloadBytes: number % 97 == 0 ? 30_000 : number)).ToArray();
        using MemoryDisk single = new(), inRuns = new();
        using var one = Open(single);
        using var other = Open(inRuns);
        Array.ForEach(batches, batch => one.OpenLog(Orders).Append(batch, batch.BaseSequence + 1));
        one.OpenLog(Orders).Flush();
        other.OpenLog(Orders).Append(batches[0], logIndex: 2);
        foreach (var run in batches.Skip(1).Chunk(length))
        {
            other.OpenLog(Orders).AppendRun(run, run[0].BaseSequence + 1);
        }

        Assert.Equal(one.OpenLog(Orders).ToManifest().Segments, other.OpenLog(Orders).ToManifest().Segments);
        Assert.All(Segments(single), path => Assert.Equal(ReadFile(single, path), ReadFile(inRuns, path)));
        Assert.Equal(batches.Length, ReadAll(other.OpenLog(Orders)).Count);
        Assert.Throws<InvalidOperationException>(() => other.OpenLog(Orders).AppendRun([Batch(501), Batch(503)], logIndex: 502));
    }

    [Fact]
    public void BatchThatIsBuiltStamped_HasTheBytesOfOneThatIsStampedAfterwards()
    {
        var (reused, plain) = (new RecordBatchBuilder(RecordEncryption.None), new RecordBatchBuilder(RecordEncryption.None));
        var target = Enumerable.Repeat(byte.MaxValue, 2000).ToArray();
        foreach (var payload in (byte[][])[new byte[900], [], [1, 2, 3]])
        {
            reused.Add(NewRecord.Of("a"u8, [], "id"u8, [], payload));
            plain.Add(NewRecord.Of("a"u8, [], "id"u8, [], payload));
            var expected = plain.Build(producerId: 0, batchNumber: 0);
            RecordBatchStamp.Apply(expected, baseSequence: 5, timestamp: 6, term: 7, accountedBytes: 8);
            Assert.Equal(expected.ToArray(), reused.BuildStamped(target, baseSequence: 5, timestamp: 6, term: 7, accountedBytes: 8).Bytes.ToArray());
        }
    }
}
