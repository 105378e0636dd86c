using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Records;

public sealed class RunMarkTests
{
    [Theory, InlineData(0), InlineData(-1), InlineData(long.MaxValue), InlineData(long.MinValue)]
    public void BatchWithoutItsMarks_IsOneThatNeverHadAny(long run)
    {
        var marked = Build(run);
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(marked, out var batch));
        List<long?> runs = [];
        foreach (var record in batch)
        {
            runs.Add(record.Run);
        }

        Assert.Equal([run, null, run], runs);
        Assert.Equal(Build(run: null).ToArray(), RunMark.RemoveAll(marked).ToArray());
    }

    [Fact]
    public void BatchWithoutMarks_IsNotCopied()
    {
        var plain = Build(run: null);
        Assert.Equal(plain, RunMark.RemoveAll(plain));
    }

    /// <summary>The second message is of NATS Streaming, with a reply subject that looks like a mark. The batch has verdicts.</summary>
    private static Memory<byte> Build(long? run)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        var message = NewRecord.Of("s"u8, replyTo: [], "id"u8, "NATS/1.0\r\n\r\n"u8, "text"u8);
        message = run is { } number ? message.InRun(number, new byte[RunMark.Bytes]) : message;
        builder.Add(message);
        builder.Add(NewRecord.Of(subject: [], [0xFF, .. "12345678"u8], messageId: [], headers: [], []));
        builder.Add(message);
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(builder.Build(producerId: 1, batchNumber: 1), out var batch));
        return batch.Without(new HashSet<int>(), "verdicts"u8);
    }
}
