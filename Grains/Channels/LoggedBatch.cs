using Bayou.Records;

namespace Bayou.Grains.Channels;

/// <summary>Reads batches that are in a channel's log or on their way there. They were checked before, so a fault is damage.</summary>
internal static class LoggedBatch
{
    public static RecordBatch Read(ReadOnlyMemory<byte> bytes)
    {
        var error = RecordBatch.TryRead(bytes, out var batch);
        return error == RecordBatchError.None
            ? batch
            : throw new InvalidDataException($"The log holds a damaged record batch: {error}.");
    }
}
