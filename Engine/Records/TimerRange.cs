namespace Bayou.Records;

/// <summary>Fits durations to .NET timers, which throw beyond 49.7 days, whereas a configuration may well say a year.</summary>
public static class TimerRange
{
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(uint.MaxValue - 1);

    /// <summary>The duration, capped at the longest one that a timer supports.</summary>
    public static TimeSpan Fit(TimeSpan duration) => duration < Longest ? duration : Longest;
}
