using System.Text;
using Bayou.Grains.Backups;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Grains.Backups;

/// <summary>The digest of a backup.</summary>
public sealed class BatchOrderTests
{
    [Fact]
    public void Digest_DependsOnContents_AndNotOnBatches()
    {
        var digest = DigestOf(Batch(first: 1, "one", "two"));
        Assert.Equal(digest, DigestOf(Batch(first: 1, "one"), Batch(first: 2, "two")));
        Assert.NotEqual(digest, DigestOf(Batch(first: 1, "one", "six")));
        Assert.NotEqual(digest, DigestOf(Batch(first: 1, "two", "one")));
    }

    private static ulong DigestOf(params Memory<byte>[] batches)
    {
        var order = new BatchOrder("*S");
        Array.ForEach(batches, batch => order.Take(batch));
        return order.Digest;
    }

    private static Memory<byte> Batch(ulong first, params string[] payloads)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var payload in payloads)
        {
            NewRecord.Check("s"u8, replyTo: [], messageId: [], headers: [], Encoding.UTF8.GetBytes(payload), isEncrypted: false, out var record);
            builder.Add(record);
        }

        var bytes = builder.Build(producerId: 0, batchNumber: 0);
        RecordBatchStamp.Apply(bytes, first, 1000, term: 1, accountedBytes: 0);
        return bytes;
    }
}
