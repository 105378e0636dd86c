using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Compresses the batches of one channel's leader, and pauses while they do not shrink, as encrypted messages and images do not.</summary>
internal sealed class BatchCompressor
{
    /// <summary>A smaller batch has too little that repeats.</summary>
    private const int SmallestBatchBytes = 512;

    /// <summary>A smaller batch waits for the sync and not for its bytes, so compression would only delay its acknowledgement.</summary>
    private const int BurstBytes = 16 * 1024;

    /// <summary>Bytes that pass untried for each byte that did not shrink.</summary>
    private const int PauseFactor = 16;

    private long _pauseBytes;

    /// <summary>
    /// Whether to try a batch of this stream. The default leaves out streams that delete single messages: their readers would expand a batch for each
    /// message, and their compactions write plain batches anyway.
    /// </summary>
    public static bool IsWanted(StreamSettings? stream, int batchBytes, bool isDefault) => stream is { IsCompressed: true }
        || (isDefault && batchBytes >= BurstBytes
            && stream is { Retention: StreamRetention.Limits, MaxMessagesPerSubject: <= 0, AllowsRollup: false, AllowsTtl: false });

    /// <summary>The log entry for a stamped batch: the batch itself, or its compressed form.</summary>
    public ReadOnlyMemory<byte> Compress(ReadOnlyMemory<byte> batch)
    {
        _pauseBytes = Math.Max(0, _pauseBytes - batch.Length);
        if (_pauseBytes > 0 || batch.Length < SmallestBatchBytes)
        {
            return batch;
        }

        if (CompressedBatch.TryCompress(batch.Span, out var compressed))
        {
            return compressed.Bytes;
        }

        _pauseBytes = (long)batch.Length * PauseFactor;
        return batch;
    }
}
