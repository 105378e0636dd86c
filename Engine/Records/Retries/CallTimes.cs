namespace Bayou.Records.Retries;

/// <summary>
/// The times of calls between servers and of their retries (<c>bayou { calls { } }</c>). All code that waits is given the server's clock, so the clock carries
/// these times to it.
/// </summary>
public sealed record CallTimes
{
    public static readonly CallTimes Default = new();

    /// <summary>How long a grain call in a cluster waits for its answer (<c>timeout</c>). Longer than any failover should take.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a publish or an ack that is passed on over a link waits for its answer (<c>link_timeout</c>). It is then sent again, and the leader recognises
    /// the repeat.
    /// </summary>
    public TimeSpan LinkTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long a call is repeated while leaders change (<c>retry_time</c>). Longer than any failover should take.</summary>
    public TimeSpan RetryTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The shorter limit for a channel whose majority is known to be down (<c>no_majority_time</c>): its client is to be told within two seconds.
    /// </summary>
    public TimeSpan NoMajorityTime { get; init; } = TimeSpan.FromMilliseconds(1200);

    /// <summary>The pause before the first repeat (<c>first_pause</c>). Each later one is twice as long.</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The longest pause between repeats (<c>longest_pause</c>).</summary>
    public TimeSpan LongestPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long one step of a call or job waits for another server, or for a quorum (<c>step_timeout</c>). Steps that wait for less or more derive their time
    /// from this one.
    /// </summary>
    public TimeSpan StepTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The usual pause before background work that has failed is tried again (<c>job_pause</c>). The pauses of all jobs derive from it.</summary>
    public TimeSpan JobPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The times of the server that has this clock.</summary>
    public static CallTimes Of(TimeProvider time) => time is Clock clock ? clock.Times : Default;

    /// <summary>Returns new pauses for the repeats of a call that a client or a start waits for.</summary>
    public Backoff CallPauses() => new(FirstPause, LongestPause);

    /// <summary>Returns new pauses for the tries of background work.</summary>
    public Backoff JobPauses(Random? jitter = null) => new(JobPause / 2, JobPause, jitter);

    /// <summary>Returns a clock that carries these times. With the defaults it is the given one: the runtime has faster timers for its own.</summary>
    public TimeProvider AttachTo(TimeProvider time) => this == Of(time) ? time : new Clock(time, this);

    private sealed class Clock(TimeProvider time, CallTimes times) : TimeProvider
    {
        public CallTimes Times => times;

        public override long TimestampFrequency => time.TimestampFrequency;

        public override TimeZoneInfo LocalTimeZone => time.LocalTimeZone;

        public override DateTimeOffset GetUtcNow() => time.GetUtcNow();

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);
    }
}
