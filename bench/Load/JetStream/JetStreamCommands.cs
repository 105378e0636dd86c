using System.CommandLine;
using Bayou.Load.Scenarios;

namespace Bayou.Load.JetStream;

/// <summary>Scenarios for JetStream, most of them the twin of one for STAN.</summary>
public static class JetStreamCommands
{
    public static IEnumerable<ScenarioCommand> All() => [Publish(), Rate(), Consume(), Replay()];

    private static ScenarioCommand Publish()
    {
        var (stream, log) = (new JetStreamOptions(), new LogOptions());
        return new("js-pub", "Publish to a new JetStream stream until all is acknowledged; --sync for one at a time",
            new WorkloadOptions(messages: 200_000, sync: log.Sync), [stream.Storage, stream.Replicas, stream.Compress, stream.Async, log.Window, log.Sync],
            (parse, workload) => new LogPublishScenario(workload, log.BindWindow(parse), stream.Bind(parse, maxInFlight: 1)));
    }

    private static ScenarioCommand Rate()
    {
        var stream = new JetStreamOptions();
        var rate = new Option<int>("--rate") { Description = "Messages a second", DefaultValueFactory = _ => RatePublisher.DefaultRate };
        return new("js-rate", "Publish to a new JetStream stream at a fixed rate; times are from when each message was due until its acknowledgement",
            new WorkloadOptions(messages: 10_000, publishers: 0), [rate, stream.Storage, stream.Replicas, stream.Compress, stream.Async],
            (parse, workload) => parse.GetValue(rate) is > 0 and var perSecond
                ? new RateScenario(workload, perSecond, stream.Bind(parse, maxInFlight: 1))
                : throw new LoadException("--rate must be at least 1."));
    }

    private static ScenarioCommand Consume()
    {
        var (stream, log) = (new JetStreamOptions(), new LogOptions());
        return new("js-consume", "Publish to a new JetStream stream while durable consumers receive and acknowledge all",
            new WorkloadOptions(messages: 200_000, subscribers: 1),
            [stream.Storage, stream.Replicas, stream.Compress, stream.Pull, stream.PullBatch, log.Window, log.MaxInFlight],
            (parse, workload) => new LogConsumeScenario(workload, log.BindWindow(parse), stream.Bind(parse, parse.GetValue(log.MaxInFlight))));
    }

    private static ScenarioCommand Replay()
    {
        var (stream, log) = (new JetStreamOptions(), new LogOptions());
        return new("js-replay", "Fill a new JetStream stream, then replay it from the first message to durable consumers",
            new WorkloadOptions(messages: 100_000, publishers: 0, subscribers: 1),
            [stream.Storage, stream.Replicas, stream.Compress, stream.Pull, stream.PullBatch, log.Window, log.MaxInFlight],
            (parse, workload) => new LogReplayScenario(workload, log.BindWindow(parse), stream.Bind(parse, parse.GetValue(log.MaxInFlight))));
    }
}
