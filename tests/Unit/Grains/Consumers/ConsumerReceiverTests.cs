using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Unit.Records;
using Xunit;
using Record = Bayou.Records.Record;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Lifetime of a client's request.</summary>
public sealed class ConsumerReceiverTests
{
    [Theory]
    [InlineData(true, 0, false, false)]
    [InlineData(false, 0, true, true)]
    [InlineData(false, 1, false, true)]
    public void RequestThatDoesNotWait_GoesWithWhatIsThere(bool hasToWait, int expires, bool goesEmpty, bool goesWithSome)
    {
        var order = new PullOrder("inbox", Batch: 2, MaxBytes: 0, TimeSpan.FromSeconds(expires), hasToWait, Heartbeat: TimeSpan.Zero);
        var receiver = new ConsumerReceiver(new Inbox(), order, now: 1);
        Assert.Equal(goesEmpty, receiver.IsHasty);
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(Sample.Build([new Sample("s", "", "", "", "x")]), out var batch));
        foreach (var message in batch)
        {
            Assert.True(receiver.TryWrite(message, default, now: 2));
        }

        Assert.Equal(goesWithSome, receiver.IsHasty);
    }

    private sealed class Inbox : IReceiverWriter
    {
        public bool IsHeard => true;

        public bool TryWrite(in Record message, in DeliveryNumbers numbers) => true;

        public void Tell(ReceiverNotice notice, long pendingMessages = 0, long pendingBytes = 0) => throw new NotSupportedException();

        public ValueTask FlushAsync() => ValueTask.CompletedTask;
    }
}
