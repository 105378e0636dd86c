namespace Bayou.Records.Retries;

/// <summary>Pauses between tries: each is twice as long as the last, up to a limit. One caller at a time.</summary>
/// <param name="first">The first pause.</param>
/// <param name="longest">The limit.</param>
/// <param name="jitter">Shortens each pause by up to a half, so that many servers do not retry in step; null for exact pauses.</param>
public sealed class Backoff(TimeSpan first, TimeSpan longest, Random? jitter = null)
{
    private TimeSpan? _last;

    /// <summary>Whether there has been a pause since the start or the last <see cref="Reset"/>.</summary>
    public bool HasPaused => _last is not null;

    /// <summary>For a caller that counts its failures itself: the first time, doubled that often, up to the limit.</summary>
    public static TimeSpan After(int failureCount, TimeSpan first, TimeSpan longest) =>
        TimeSpan.FromTicks((long)Math.Min(Math.ScaleB(first.Ticks, failureCount), longest.Ticks));

    /// <summary>The length of the next pause.</summary>
    public TimeSpan Next()
    {
        var pause = _last is { } last ? (last < longest / 2 ? last * 2 : longest) : (first < longest ? first : longest);
        _last = pause;
        return jitter is null ? pause : pause * (0.5 + (jitter.NextDouble() / 2));
    }

    /// <summary>Begins with the first pause again.</summary>
    public void Reset() => _last = null;
}
