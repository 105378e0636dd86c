using Bayou.Grains.Channels;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Importing;

/// <summary>
/// Encodes imported messages as the batches that a leader would have stamped. A batch has one timestamp, so only messages with the same time share one.
/// </summary>
internal static class ImportedBatches
{
    /// <summary>About what gateways send at a time.</summary>
    private const int TargetBytes = 64 * 1024;

    public static IEnumerable<RecordBatch> Encode(IEnumerable<ChannelSlot> places, int nameBytes, ulong term, PayloadCipher? cipher)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.OfPayloads(cipher));
        var first = default(ChannelSlot);
        foreach (var place in places)
        {
            if (builder.Count > 0 && (place.Message.Timestamp != first.Message.Timestamp || builder.Length >= TargetBytes))
            {
                yield return Complete(builder, first, nameBytes, term);
            }

            if (builder.Count == 0)
            {
                first = place;
            }

            if (place.IsMissing)
            {
                builder.AddSkipped();
            }
            else
            {
                var replyTo = place.LosesReply ? [] : place.Message.ReplyTo.Span;
                builder.Add(NewRecord.Of(subject: [], replyTo, messageId: [], headers: [], place.Message.Data.Span));
            }
        }

        if (builder.Count > 0)
        {
            yield return Complete(builder, first, nameBytes, term);
        }
    }

    /// <summary>Encodes sequences without a message, for servers that know streams: there may be millions between two messages of a bucket.</summary>
    public static IEnumerable<RecordBatch> EncodeGap(ulong first, ulong next, long timestamp, ulong term)
    {
        while (first < next)
        {
            var count = (int)Math.Min(next - first, int.MaxValue);
            var bytes = RecordBatchBuilder.BuildGap(count);
            RecordBatchStamp.Apply(bytes, first, timestamp, term, accountedBytes: 0);
            yield return LoggedBatch.Read(bytes);
            first += (ulong)count;
        }
    }

    private static RecordBatch Complete(RecordBatchBuilder builder, in ChannelSlot first, int nameBytes, ulong term)
    {
        var (sequence, timestamp) = (first.Message.Sequence, first.Message.Timestamp);
        var bytes = builder.Build(producerId: 0, batchNumber: 0);
        RecordBatchStamp.Apply(bytes, sequence, timestamp, term, accountedBytes: 0);
        RecordBatchStamp.Apply(bytes, sequence, timestamp, term, Accounting.SizeOf(LoggedBatch.Read(bytes), nameBytes));
        return LoggedBatch.Read(bytes);
    }
}
