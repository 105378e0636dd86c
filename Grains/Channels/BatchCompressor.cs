using Bayou.Storage;

namespace Bayou.Grains.Channels;

/// <summary>Compresses the batches of one channel's leader, and pauses while they do not shrink, as encrypted messages and images do not.</summary>
internal sealed class BatchCompressor
{
    /// <summary>A smaller batch has too little that repeats.</summary>
    private const int SmallestBatchBytes = 512;

    /// <summary>Bytes that pass untried for each byte that did not shrink.</summary>
    private const int PauseFactor = 16;

    private long _pauseBytes;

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
