using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Storage;
using Xunit;

namespace Bayou.Unit.Storage;

/// <summary>Batches come back from compression byte for byte, and those that do not shrink are left alone.</summary>
public sealed class CompressedBatchTests
{
    [Fact]
    public void Text_ShrinksAndComesBack()
    {
        var batch = StoreFixture.TextBatch(first: 7, count: 20);

        Assert.True(CompressedBatch.TryCompress(batch.Bytes.Span, out var written));
        Assert.True(CompressedBatch.TryRead(written.Bytes.ToArray(), out var read));
        Assert.True(read.Bytes.Length < batch.Bytes.Length / 2);
        Assert.Equal((7UL, 26UL, batch.Timestamp), (read.Header.BaseSequence, read.Header.LastSequence, read.Header.Timestamp));
        Assert.True(read.TryExpand(isKept: false, out var expanded));
        Assert.Equal(batch.Bytes.ToArray(), expanded.Bytes.ToArray());
    }

    [Fact]
    public void Zeros_ComeBack_AtTheBestRatio()
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of([], [], [], [], new byte[8 << 20]));

        Assert.True(CompressedBatch.TryCompress(builder.Build(producerId: 1, batchNumber: 1).Span, out var written));
        Assert.True(CompressedBatch.TryRead(written.Bytes, out var read) && read.TryExpand(isKept: false, out _));
    }

    [Fact]
    public void DamagedBytes_NeverGiveOtherMessages()
    {
        var batch = StoreFixture.TextBatch(first: 1, count: 4);
        Assert.True(CompressedBatch.TryCompress(batch.Bytes.Span, out var written));
        for (var i = 0; i < written.Bytes.Length; i++)
        {
            var changed = written.Bytes.ToArray();
            changed[i] ^= 0x10;
            Assert.False(CompressedBatch.TryRead(written.Bytes[..i], out var cut) && cut.TryExpand(isKept: false, out _));
            if (CompressedBatch.TryRead(changed, out var read) && read.TryExpand(isKept: false, out var other) && other.Verify() == RecordBatchError.None)
            {
                Assert.Equal(batch.Bytes.ToArray(), other.Bytes.ToArray());
            }
        }
    }

    [Fact]
    public void Default_TakesBurstsOfStreamsThatOnlyAppend()
    {
        const int Burst = 16 * 1024;
        var plain = new StreamSettings { Name = "S" };
        StreamSettings?[] others =
        [
            null, plain with { Retention = StreamRetention.WorkQueue }, plain with { MaxMessagesPerSubject = 1 }, plain with { AllowsRollup = true },
            plain with { AllowsTtl = true },
        ];

        Assert.True(BatchCompressor.IsWanted(plain, Burst, isDefault: true));
        Assert.False(BatchCompressor.IsWanted(plain, Burst - 1, isDefault: true));
        Assert.False(BatchCompressor.IsWanted(plain, Burst, isDefault: false));
        Assert.DoesNotContain(others, static stream => BatchCompressor.IsWanted(stream, Burst, isDefault: true));
        Assert.True(BatchCompressor.IsWanted(plain with { IsCompressed = true, AllowsTtl = true }, batchBytes: 1, isDefault: false));
    }

    [Fact]
    public void Compressor_PausesAfterRandomBytes_AndTriesAgain()
    {
        var compressor = new BatchCompressor();
        var (random, text) = (StoreFixture.Batch(first: 1, payloadBytes: 4000).Bytes, StoreFixture.TextBatch(first: 2, count: 20).Bytes);

        Assert.Equal(random, compressor.Compress(random));
        var kinds = Enumerable.Range(0, 20).Select(_ => compressor.Compress(text).Span[0]).ToList();
        Assert.Equal((RecordBatch.KindByte, CompressedBatch.KindByte), (kinds[0], kinds[^1]));
    }
}
