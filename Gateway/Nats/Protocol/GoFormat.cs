using System.Globalization;

namespace Bayou.Gateway.Protocol;

/// <summary>Formats times as Go's library does, which is what monitoring tools expect.</summary>
public static class GoFormat
{
    /// <summary>Whole seconds with the largest units first: <c>1d2h3m4s</c>.</summary>
    public static string Uptime(TimeSpan value)
    {
        if (value < TimeSpan.Zero)
        {
            value = TimeSpan.Zero;
        }

        var days = value.Days > 0 ? string.Create(CultureInfo.InvariantCulture, $"{value.Days}d") : "";
        var hours = value.TotalHours >= 1 ? string.Create(CultureInfo.InvariantCulture, $"{value.Hours}h") : "";
        var minutes = value.TotalMinutes >= 1 ? string.Create(CultureInfo.InvariantCulture, $"{value.Minutes}m") : "";
        return string.Create(CultureInfo.InvariantCulture, $"{days}{hours}{minutes}{value.Seconds}s");
    }

    /// <summary>A duration in the largest unit that fits: <c>303µs</c>, <c>1.5ms</c>.</summary>
    public static string Duration(TimeSpan value)
    {
        if (value <= TimeSpan.Zero)
        {
            return "0s";
        }

        if (value < TimeSpan.FromMilliseconds(1))
        {
            return string.Create(CultureInfo.InvariantCulture, $"{value.TotalMicroseconds:0.###}µs");
        }

        if (value < TimeSpan.FromSeconds(1))
        {
            return string.Create(CultureInfo.InvariantCulture, $"{value.TotalMilliseconds:0.######}ms");
        }

        var hours = value.TotalHours >= 1 ? string.Create(CultureInfo.InvariantCulture, $"{(long)value.TotalHours}h") : "";
        var minutes = value.TotalMinutes >= 1 ? string.Create(CultureInfo.InvariantCulture, $"{value.Minutes}m") : "";
        var seconds = value.TotalSeconds % 60;
        return string.Create(CultureInfo.InvariantCulture, $"{hours}{minutes}{seconds:0.#######}s");
    }

    /// <summary>RFC 3339 in UTC.</summary>
    public static string Time(DateTimeOffset value) => value.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFFZ", CultureInfo.InvariantCulture);

    public static long Nanoseconds(TimeSpan value) => value.Ticks * TimeSpan.NanosecondsPerTick;
}
