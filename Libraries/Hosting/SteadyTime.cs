namespace Bayou.Hosting;

/// <summary>
/// Orleans' clock: it starts at the time of day and then runs monotonically. Orleans measures durations by the time of day: if that is set back by an hour, its
/// timers are an hour late, and it activates no grain for nearly as long.
/// </summary>
internal sealed class SteadyTime : TimeProvider
{
    private readonly DateTimeOffset _start = System.GetUtcNow();
    private readonly long _started = System.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => _start + GetElapsedTime(_started);
}
