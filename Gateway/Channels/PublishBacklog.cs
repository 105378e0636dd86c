using Bayou.Grains.Interfaces.Identity;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Channels;

/// <summary>
/// Counts the publishes to channels that the store has not answered yet. A client that is faster than the store may have a share of the limit open, and is read
/// more slowly beyond that. The share shrinks as the backlog grows: many fast clients need no more memory than a few, and there is always room for one more
/// client. Any thread.
/// </summary>
public sealed partial class PublishBacklog
{
    /// <summary>A store that answers nothing for this long counts as stuck, and is not waited for.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Reason for refusing a publish without passing it to the store.</summary>
    public const string IsFull = "more waits to be stored than the server keeps";

    private const long MostBytes = 256 << 20;

    /// <summary>One client may use the free room divided by this: enough to keep a disk busy, and so little that other clients do not wait long.</summary>
    private const int Share = 32;

    /// <summary>The smallest share, so that light publishers are not held back because of heavy ones.</summary>
    private const long LeastBytes = 64 << 10;

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private readonly long _limit;
    private long _bytes;
    private long _refusedCount;
    private long _warnedAt;
    private long _warnedCount;

    /// <summary>The default <paramref name="limit"/> is an eighth of the memory that the process may use, and at most <c>MostBytes</c>.</summary>
    public PublishBacklog(TimeProvider time, ILogger logger, long? limit = null)
    {
        _time = time;
        _logger = logger;
        _limit = limit ?? Math.Min(MostBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8);
    }

    /// <summary>Bytes that a client may have open now.</summary>
    public long ShareBytes => Math.Max(LeastBytes, (_limit - Interlocked.Read(ref _bytes)) / Share);

    /// <summary>Publishes that were answered with an error, or would have been if their client had asked for an ack.</summary>
    public long RefusedCount => Interlocked.Read(ref _refusedCount);

    /// <summary>Adds bytes that are on their way to a channel; a negative number subtracts them.</summary>
    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Counts an invalid publish. Its client gets the error, so nothing is logged.</summary>
    public void CountInvalid() => Interlocked.Increment(ref _refusedCount);

    /// <summary>
    /// Counts publishes that could not be stored. Many clients do not wait for an ack, so refusals are logged too: the first at once, then at most once a
    /// minute.
    /// </summary>
    public void CountRefused(ChannelName channel, int count, string reason)
    {
        var refused = Interlocked.Add(ref _refusedCount, count);
        long news;
        lock (_gate)
        {
            if (_warnedAt != 0 && _time.GetElapsedTime(_warnedAt) < WarningInterval)
            {
                return;
            }

            news = refused - _warnedCount;
            (_warnedAt, _warnedCount) = (_time.GetTimestamp(), refused);
        }

        LogRefused(channel.Described, reason, news);
    }

    [LoggerMessage(3105, LogLevel.Warning, "Publishes to {Channel} are refused: {Reason} ({Count} in all since the last such line)")]
    private partial void LogRefused(string channel, string reason, long count);
}
