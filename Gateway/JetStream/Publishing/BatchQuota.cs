using System.Globalization;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>Counts the open batches of all streams at this server, and the bytes that they keep waiting. Any thread.</summary>
internal sealed class BatchQuota(BatchLimits limits, TimeProvider time)
{
    /// <summary>Most characters of a batch's id.</summary>
    public const int MaxIdLength = 64;

    /// <summary>By default all batches together may keep as many bytes waiting as this many of the largest, if the process has the memory.</summary>
    private const long LargestBatches = 8;

    private readonly long _maxTotalBytes = limits.MaxTotalBytes > 0
        ? limits.MaxTotalBytes
        : Math.Min(LargestBatches * limits.MaxBytes, Math.Max(256 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4));

    private long _atomicCount;
    private long _fastCount;
    private long _bytes;

    public BatchLimits Limits => limits;

    public TimeProvider Time => time;

    /// <summary>Takes a place for a batch of a stream that has <paramref name="openCount"/> others of its kind; false if there are too many.</summary>
    public bool TryOpen(bool isAtomic, int openCount) => isAtomic
        ? openCount < Or(limits.MaxOpenPerStream, 50) && TryAdd(ref _atomicCount, 1, Or(limits.MaxOpen, 1000))
        : openCount < Or(limits.MaxOpenPerStream, 1000) && TryAdd(ref _fastCount, 1, Or(limits.MaxOpen, 50_000));

    public void Close(bool isAtomic) => Interlocked.Decrement(ref isAtomic ? ref _atomicCount : ref _fastCount);

    public bool TryHold(long bytes) => TryAdd(ref _bytes, bytes, _maxTotalBytes);

    public string DescribeMaxBytes() => string.Create(CultureInfo.InvariantCulture, $"{limits.MaxBytes} bytes (jetstream.limits.batch.max_bytes)");

    public string DescribeMaxTotalBytes() =>
        string.Create(CultureInfo.InvariantCulture, $"{_maxTotalBytes} bytes in all open batches (jetstream.limits.batch.max_bytes_total)");

    public void Release(long bytes) => Interlocked.Add(ref _bytes, -bytes);

    private static int Or(int limit, int usual) => limit > 0 ? limit : usual;

    private static bool TryAdd(ref long count, long more, long limit)
    {
        if (Interlocked.Add(ref count, more) <= limit)
        {
            return true;
        }

        Interlocked.Add(ref count, -more);
        return false;
    }
}
