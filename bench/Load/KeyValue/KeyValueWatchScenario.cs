using System.Diagnostics;
using Bayou.Load.Logs;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.KeyValue;

/// <summary>Puts one value after the other into a bucket, and measures how soon a watcher receives each.</summary>
public sealed class KeyValueWatchScenario(Workload workload, Func<Crew, KeyValueBucket> open) : IScenario
{
    public Workload Workload => workload;

    public RunResult Run(RunContext context)
    {
        using var crew = context.CreateCrew(workload.Timeout);
        var bucket = open(crew);
        var (watcher, publisher) = (bucket.OpenSubscriber(crew, 0, LogStart.NewOnly), bucket.OpenPublisher(crew, 0, workload));
        var latency = new LatencyHistogram();
        crew.Add(() => Watch(watcher, publisher, latency, context.Progress));
        var meter = context.StartMeter();
        crew.Run();
        var count = latency.Count;
        var result = new RunResult([new("changes", count / meter.Elapsed.TotalSeconds, "msg/s"), .. meter.CostPerMessage(count), .. latency.ToMetrics()]);
        publisher.Close();
        watcher.Close();
        bucket.Delete();
        return result;
    }

    public IScenario With(Workload other) => new KeyValueWatchScenario(other, open);

    private void Watch(ISubscribePort watcher, IPublishPort publisher, LatencyHistogram latency, ProgressLine progress)
    {
        var (output, quota) = (workload.CreateOutput(publisher.Connection), workload.QuotaOf(0));
        var check = new OrderCheck(1, workload.SizeBytes, kind: workload.Content);
        while (!check.IsComplete)
        {
            var start = Stopwatch.GetTimestamp();
            publisher.Write(output, new Stamp(0, check.Count, quota.IsLastSync(check.Count)));
            output.Flush();
            check.Accept(watcher.Connection.Receive().Payload);
            latency.RecordSince(start);
            publisher.ReadAck(publisher.Connection.Receive());
            progress.Add(1);
        }
    }
}
