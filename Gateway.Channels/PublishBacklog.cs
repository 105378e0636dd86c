using Bayou.Grains.Interfaces.Identity;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Channels;

/// <summary>
/// Publishes to channels that the store has not answered yet. A client that is faster than the store may have a share of them open, and is read more slowly
/// from then on. The more there are in all, the smaller the share: many fast clients need no more memory than a few, and there is always room for one more.
/// Any thread.
/// </summary>
public sealed partial class PublishBacklog
{
    /// <summary>A store that answers nothing for so long makes no progress: to wait for it is of no use.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>Why a publish is refused that the store was not even asked to take.</summary>
    public const string IsFull = "more waits to be stored than the server keeps";

    private const long MostBytes = 256 << 20;

    /// <summary>The part of what is free that one client may use: enough to keep a disk busy, and so little that others do not wait long behind it.</summary>
    private const int Share = 32;

    /// <summary>Clients that publish little are not held back for those that publish much.</summary>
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

    /// <summary>Without a <paramref name="limit"/> it is an eighth of the memory that the process may use, and no more than is of use.</summary>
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

    /// <summary>Adds what is on its way to a channel, or takes it off.</summary>
    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Counts an invalid publish. Its client gets the error, so nothing is logged.</summary>
    public void CountInvalid() => Interlocked.Increment(ref _refusedCount);

    /// <summary>
    /// Counts publishes that could not be stored. Many clients do not wait for an answer, so the log says it as well: at once, and then now and then.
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

        LogRefused(channel, reason, news);
    }

    [LoggerMessage(3105, LogLevel.Warning, "Publishes to channel {Channel} are refused: {Reason} ({Count} in all since the last such line)")]
    private partial void LogRefused(ChannelName channel, string reason, long count);
}
