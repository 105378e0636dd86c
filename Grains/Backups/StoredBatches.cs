using Bayou.Grains.Channels;
using Bayou.Records;

namespace Bayou.Grains.Backups;

/// <summary>Splits concatenated record batches.</summary>
internal static class StoredBatches
{
    public static IEnumerable<RecordBatch> In(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var batch = LoggedBatch.Read(bytes);
            bytes = bytes[batch.Bytes.Length..];
            yield return batch;
        }
    }
}
