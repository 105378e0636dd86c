namespace Bayou.Grains.Shared.Limits;

/// <summary>
/// Limits how often the set-aside messages of one stream are announced. An advisory may itself be set aside, which would otherwise loop. Any thread.
/// </summary>
public sealed class SetAsideLimit
{
    private const int MaxPerMinute = 60;

    private long _minute;
    private int _count;

    /// <summary>Counts an announcement at a moment of a steady clock; false if this minute has had enough of them.</summary>
    public bool TryTake(TimeSpan now)
    {
        var minute = now.Ticks / TimeSpan.TicksPerMinute;
        if (Interlocked.Exchange(ref _minute, minute) != minute)
        {
            Volatile.Write(ref _count, 0);
        }

        return Interlocked.Increment(ref _count) <= MaxPerMinute;
    }
}
