using Bayou.Hosting.Configuration.Language;
using Bayou.Records.Retries;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>The block <c>bayou { calls { } }</c>.</summary>
internal static class CallsSchema
{
    private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(10);

    /// <summary>A wait for news of a quiet stream is answered after two seconds, and has to fit into a call.</summary>
    private static readonly TimeSpan ShortestTimeout = TimeSpan.FromSeconds(3);

    public static readonly OptionSchema<CallTimes> Keys = new(
        Time("timeout", (times, value) => times with { Timeout = value }, (ShortestTimeout, "3s"))
            .Means("Time that a call within a cluster waits for its answer, 3s at least. A call to a server that is declared dead fails sooner.", "10s"),
        Time("link_timeout", (times, value) => times with { LinkTimeout = value })
            .Means("Time after which a publish or an ack that was passed on to another server is sent again.", "2s"),
        Time("retry_time", (times, value) => times with { RetryTime = value })
            .Means("Time for which a call is repeated while leaders change. Below the time of a failover, clients see each one as an error.", "5s"),
        Time("no_majority_time", (times, value) => times with { NoMajorityTime = value })
            .Means("The same for a stream or channel whose majority is known to be down.", "1200ms"),
        Time("first_pause", (times, value) => times with { FirstPause = value })
            .Means("Pause before the first repeat. Each later one is twice as long.", "10ms"),
        Time("longest_pause", (times, value) => times with { LongestPause = value })
            .Means("Longest pause between repeats.", "100ms"),
        Time("step_timeout", (times, value) => times with { StepTimeout = value })
            .Means("Time that one step of a call or job waits for another server or for a quorum. Some steps take a fraction or a multiple of it.", "2s"),
        Time("job_pause", (times, value) => times with { JobPause = value })
            .Means("Pause before background work that has failed is tried again. Some jobs take a fraction or a multiple of it.", "1s"));

    public static ServerOptions Read(ServerOptions options, ConfigEntry entry, SchemaReader reader) =>
        options with { Streaming = options.Streaming with { Calls = reader.ReadBlock(Keys, entry, "calls", options.Streaming.Calls) } };

    private static ConfigOption<CallTimes> Time(string name, Func<CallTimes, TimeSpan, CallTimes> set, (TimeSpan Time, string Text)? shortest = null) =>
        Option.Checked<CallTimes>(name, OptionType.Duration, (times, value, entry, reader) =>
        {
            if (value is TimeSpan time && time >= (shortest?.Time ?? Shortest) && time <= Longest)
            {
                return set(times, time);
            }

            reader.Refuse(entry, $"a time from {shortest?.Text ?? "1ms"} to 600s");
            return times;
        });
}
