using Xunit;

namespace Bayou.Unit.Gateway.Stan;

/// <summary>
/// Allocations of the gateway on the streaming path once everything is warm: nothing grows with the number of messages but the record batch, whose array goes
/// to the store for good. The cost of a batch, a delivery or a call is bounded whatever it holds.
/// </summary>
public sealed class StreamingAllocationTests
{
    private const int PayloadBytes = 128;
    private const int MessageCount = 100_000;
    private const int Rounds = 8;

    /// <summary>The array of a batch is up to an eighth larger than the batch.</summary>
    private const double ArraySlack = 1.125;

    /// <summary>Bytes of a call with its answer, and of an array of at least 512 bytes for a batch of a single small record.</summary>
    private const int BytesPerBatch = 672;

    /// <summary>Bytes of a call with the ranges of one ack inbox.</summary>
    private const int BytesPerAckCall = 96;

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    [InlineData(250)]
    public void PublishWithItsPubAck_AllocatesItsRecordAlone(int messagesPerRead)
    {
        using var side = new StreamingSide(PayloadBytes);
        side.Publish(messagesPerRead);
        var recordBytes = side.BatchBytesTaken * ArraySlack;

        var allocated = Measure(messagesPerRead, () => side.Publish(messagesPerRead));
        Assert.InRange(allocated, recordBytes, recordBytes + BytesPerBatch);
        Assert.Equal(messagesPerRead * ((Rounds * (MessageCount / messagesPerRead)) + 1), side.ReceivedCount);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    [InlineData(250)]
    public void Delivery_AllocatesNothing(int messagesPerDelivery)
    {
        using var side = new StreamingSide(PayloadBytes);
        var messages = StreamingSide.NewBatch(messagesPerDelivery, PayloadBytes);

        Assert.Equal(0, Measure(messagesPerDelivery, () => side.Deliver(messages)));
        Assert.Equal(Rounds * MessageCount, side.ReceivedCount);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    [InlineData(250)]
    public void Acks_AllocateOneCallForAllThatCameTogether(int acksPerRead)
    {
        using var side = new StreamingSide(PayloadBytes);

        // Without a way to the subscription in this process or over a link, each call takes a new reference to its grain.
        var reference = Measure(acksPerRead, side.FindSubscription);
        Assert.InRange(Measure(acksPerRead, () => side.Acknowledge(acksPerRead)) - reference, 0, BytesPerAckCall);
        Assert.Equal(Rounds * (MessageCount / acksPerRead), side.AckRangeCount);
    }

    /// <summary>
    /// Bytes that this thread allocates for one turn, once everything is warm: the least of some rounds, as the runtime now and then allocates
    /// something for itself.
    /// </summary>
    private static double Measure(int messagesPerTurn, Action turn)
    {
        var turns = MessageCount / messagesPerTurn;
        var least = double.MaxValue;
        for (var round = 0; round < Rounds; round++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < turns; i++)
            {
                turn();
            }

            least = Math.Min(least, (GC.GetAllocatedBytesForCurrentThread() - before) / (double)turns);
        }

        return least;
    }
}
