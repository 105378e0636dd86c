namespace Bayou.Gateway.Settings;

/// <summary>
/// A point in time on both clocks of the machine. The wall clock is for display, and may be set at any time; intervals are measured with the
/// monotonic clock.
/// </summary>
/// <param name="Utc">The time of day.</param>
/// <param name="Monotonic">How long the machine has run.</param>
public readonly record struct Moment(DateTimeOffset Utc, TimeSpan Monotonic)
{
    public static Moment Now(TimeProvider time) => new(time.GetUtcNow(), ReadMonotonic(time));

    /// <summary>Reads only the monotonic clock, for hot paths.</summary>
    internal static TimeSpan ReadMonotonic(TimeProvider time) => time.GetElapsedTime(startingTimestamp: 0);

    /// <summary>The later moment at which the monotonic clock showed the given value.</summary>
    internal Moment At(TimeSpan monotonic) => new(Utc + (monotonic - Monotonic), monotonic);

    public static TimeSpan operator -(Moment later, Moment earlier) => later.Monotonic - earlier.Monotonic;
}
