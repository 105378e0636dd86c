using System.Globalization;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Times of the day at which a user may be connected.</summary>
internal static class DailyTimes
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    /// <summary>The end of the current time range, in seconds since 1970; the latest end if several ranges apply, null if none does.</summary>
    /// <param name="times">The daily time ranges.</param>
    /// <param name="location">Their time zone, as <c>Europe/Berlin</c>; empty or <c>Local</c> for that of this machine.</param>
    /// <param name="now">The time in seconds since 1970.</param>
    public static long? FindEnd(IEnumerable<TimeClaims> times, string location, long now)
    {
        var zone = TimeZoneInfo.Local;
        if (location is not ("" or "Local") && !TimeZoneInfo.TryFindSystemTimeZoneById(location, out zone))
        {
            return null;
        }

        var clock = TimeZoneInfo.ConvertTime(DateTimeOffset.FromUnixTimeSeconds(now), zone!).TimeOfDay;
        var left = times.Max(time => LeftOf(time, clock));
        return left is { } seconds ? now + (long)seconds.TotalSeconds : null;
    }

    private static TimeSpan? LeftOf(TimeClaims time, TimeSpan clock)
    {
        if (!TryRead(time.Start, out var start) || !TryRead(time.End, out var end))
        {
            return null;
        }

        // A range that ends before it starts runs past midnight.
        return start <= end
            ? start < clock && clock < end ? end - clock : null
            : clock < end ? end - clock
            : start < clock ? end + Day - clock
            : null;
    }

    private static bool TryRead(string text, out TimeSpan time) => TimeSpan.TryParseExact(text, @"h\:mm\:ss", CultureInfo.InvariantCulture, out time);
}
