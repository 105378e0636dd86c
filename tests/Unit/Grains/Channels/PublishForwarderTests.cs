using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

public sealed class PublishForwarderTests
{
    private const int Large = PublishProposal.LargeBatchBytes;

    [Theory]
    [InlineData(0, false)]
    [InlineData(100, false)]
    [InlineData(Large, true)]
    [InlineData(1 << 20, true)]
    public void ForwardedBatch_IsRead_AndStaysInItsFrameIfLarge(int length, bool staysInFrame)
    {
        var sent = Sample(length);
        var content = InFrame(sent.ToByteArray());
        var read = PublishForwarder.Read(content);
        Assert.Equal((sent, staysInFrame), (read, content.Span.Overlaps(read.Batch.Span)));
    }

    [Fact]
    public void FieldOfALaterVersion_BehindTheBatch_IsNoPartOfIt()
    {
        var sent = Sample(Large);
        var read = PublishForwarder.Read(InFrame([.. sent.ToByteArray(), 9 << 3, 1]));
        Assert.Equal((sent.Group, sent.Request, sent.Batch), (read.Group, read.Request, read.Batch));
    }

    [Fact]
    public void BatchThatIsCutOff_IsRefused() =>
        Assert.Throws<InvalidProtocolBufferException>(static () => PublishForwarder.Read(InFrame(Sample(2 * Large).ToByteArray())[..^1]));

    private static Publish Sample(int length)
    {
        var batch = new byte[length];
        new Random(length).NextBytes(batch);
        return new Publish { Group = 7, Request = ulong.MaxValue, Batch = ByteString.CopyFrom(batch) };
    }

    /// <summary>Other items of the frame lie before and behind.</summary>
    private static ReadOnlyMemory<byte> InFrame(byte[] content) => ((byte[])[1, 2, 3, .. content, 4, 5]).AsMemory(3, content.Length);
}
