namespace Bayou.Records;

/// <summary>Converts message timestamps: nanoseconds since 1970, in steps of 100.</summary>
public static class UnixTime
{
    public static long ToNanoseconds(DateTimeOffset time) => (time.UtcTicks - DateTimeOffset.UnixEpoch.Ticks) * TimeSpan.NanosecondsPerTick;

    /// <summary>Converts a timestamp; 0 means "no time" and gives the default value, the first day of year 1.</summary>
    public static DateTimeOffset FromNanoseconds(long nanoseconds) =>
        nanoseconds == 0 ? default : DateTimeOffset.UnixEpoch.AddTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
}
