namespace Bayou.Records;

/// <summary>Converts message timestamps: nanoseconds since 1970, in steps of 100.</summary>
public static class UnixTime
{
    private const long MaxTicks = long.MaxValue / TimeSpan.NanosecondsPerTick;

    /// <summary>Converts a time. One that is more than 292 years away from 1970 becomes the nearest timestamp.</summary>
    public static long ToNanoseconds(DateTimeOffset time) =>
        Math.Clamp(time.UtcTicks - DateTimeOffset.UnixEpoch.Ticks, -MaxTicks, MaxTicks) * TimeSpan.NanosecondsPerTick;

    /// <summary>The timestamp that lies a duration after another, or the largest timestamp if it would lie beyond that.</summary>
    public static long Add(long timestamp, TimeSpan duration) =>
        Math.Min((timestamp / TimeSpan.NanosecondsPerTick) + Math.Min(duration.Ticks, MaxTicks), MaxTicks) * TimeSpan.NanosecondsPerTick;

    /// <summary>Converts a timestamp; 0 means "no time" and gives the default value, the first day of year 1.</summary>
    public static DateTimeOffset FromNanoseconds(long nanoseconds) =>
        nanoseconds == 0 ? default : DateTimeOffset.UnixEpoch.AddTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
}
