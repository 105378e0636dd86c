using System.CommandLine;
using Bayou.Load.Scenarios;

namespace Bayou.Load.Stan;

/// <summary>The scenarios that load a streaming server.</summary>
public static class StanCommands
{
    public static IEnumerable<ScenarioCommand> All() => [Publish(), Consume(), Group(), Replay()];

    private static ScenarioCommand Publish()
    {
        var (stan, log) = (new StanOptions(), new LogOptions());
        return new("stan-pub", "Publish to a STAN channel until all is acknowledged; --sync for one at a time",
            new WorkloadOptions(messages: 200_000, sync: log.Sync), [stan.ClusterId, stan.Channel, stan.Channels, log.Window, log.Sync],
            (parse, workload) => new LogPublishScenario(workload, log.BindWindow(parse), stan.BindSpread(parse)));
    }

    private static ScenarioCommand Consume()
    {
        var (stan, log) = (new StanOptions(), new LogOptions());
        return new("stan-consume", "Publish to a STAN channel while subscribers receive and acknowledge all",
            new WorkloadOptions(messages: 200_000, subscribers: 1), [stan.ClusterId, stan.Channel, log.Window, log.MaxInFlight],
            (parse, workload) => new LogConsumeScenario(workload, log.BindWindow(parse), stan.Bind(parse, parse.GetValue(log.MaxInFlight))));
    }

    private static ScenarioCommand Group()
    {
        var (stan, log) = (new StanOptions(), new LogOptions());
        var members = new Option<int>("--members") { Description = "Members of each subscriber's queue group", DefaultValueFactory = _ => 10 };
        return new("stan-group", "Publish to a STAN channel while the members of a queue group share the messages and acknowledge them",
            new WorkloadOptions(messages: 200_000, subscribers: 1), [stan.ClusterId, stan.Channel, log.Window, log.MaxInFlight, members],
            (parse, workload) => parse.GetValue(members) is >= 1 and var count
                ? new LogConsumeScenario(workload, log.BindWindow(parse), stan.Bind(parse, parse.GetValue(log.MaxInFlight), count))
                : throw new LoadException("--members must be at least 1."));
    }

    private static ScenarioCommand Replay()
    {
        var (stan, log) = (new StanOptions(), new LogOptions());
        return new("stan-replay", "Fill a new STAN channel, then replay it from the first message",
            new WorkloadOptions(messages: 100_000, publishers: 0, subscribers: 1), [stan.ClusterId, log.Window, log.MaxInFlight],
            (parse, workload) => new LogReplayScenario(workload, log.BindWindow(parse), stan.BindNewChannel(parse, parse.GetValue(log.MaxInFlight))));
    }
}
