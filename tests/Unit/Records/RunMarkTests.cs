using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Records;

public sealed class RunMarkTests
{
    [Theory, InlineData(0), InlineData(-1), InlineData(long.MaxValue), InlineData(long.MinValue)]
    public void Mark_IsNoReplySubject_AndStaysInACopy(long run)
    {
        var stored = Store(NewRecord.Of("s"u8, replyTo: [], "id"u8, headers: [], "text"u8).InRun(run, new byte[RunMark.Bytes]));
        var copy = Store(NewRecord.Of(stored));
        Assert.Equal((run, 0, stored.Crc), (copy.Run, copy.ReplyTo.Length, copy.Crc));
        Assert.Equal("id"u8, copy.MessageId);
    }

    [Fact]
    public void ReplySubjectOfNatsStreaming_IsNoMark()
    {
        var stored = Store(NewRecord.Of(subject: [], " 0123456789abcdef"u8, messageId: [], headers: [], []));
        Assert.Equal((null, RunMark.Bytes), (stored.Run, stored.ReplyTo.Length));
    }

    private static Bayou.Records.Record Store(scoped in NewRecord message)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None, isKept: true);
        builder.Add(message);
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(builder.Build(producerId: 1, 1, 0), out var batch));
        var offset = 0;
        Assert.True(batch.TryReadAt(ref offset, sequence: 1, out var record));
        return record;
    }
}
