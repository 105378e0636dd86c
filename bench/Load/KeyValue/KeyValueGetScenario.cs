using System.Diagnostics;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.KeyValue;

/// <summary>Fills a bucket, then gets values of random keys; each reader (<c>--publishers</c>) has one request outstanding.</summary>
public sealed class KeyValueGetScenario(Workload workload, KeySpread keys, Func<Crew, KeyValueBucket> open) : IScenario
{
    public Workload Workload => workload;

    public RunResult Run(RunContext context)
    {
        using var crew = context.CreateCrew(workload.Timeout);
        var bucket = open(crew);
        LogReplayScenario.Fill(
            crew, bucket, workload with { Messages = keys.Count, Duration = null, Publishers = 1 }, LogOptions.DefaultWindow, new ProgressLine(isQuiet: true));
        Reader[] readers =
            [.. Enumerable.Range(0, workload.Publishers).Select(i => new Reader(new KeyReader(crew.Connect($"load-get-{i}"), bucket.Name, keys), i))];
        foreach (var reader in readers)
        {
            crew.Add(() => reader.Run(workload, keys, context.Progress));
        }

        var meter = context.StartMeter();
        crew.Run();
        var count = readers.Sum(static reader => reader.Count);
        List<Metric> metrics = [new("gets", count / meter.Elapsed.TotalSeconds, "req/s"), .. meter.CostPerMessage(count)];
        var latency = new LatencyHistogram();
        foreach (var reader in readers)
        {
            latency.Add(reader.Latency);
        }

        bucket.Delete();
        return new RunResult([.. metrics, .. latency.ToMetrics()]);
    }

    public IScenario With(Workload other) => new KeyValueGetScenario(other, keys, open);

    private sealed class Reader(KeyReader reader, int index)
    {
        public LatencyHistogram Latency { get; } = new();

        public long Count { get; private set; }

        public void Run(Workload workload, KeySpread keys, ProgressLine progress)
        {
            var quota = workload.QuotaOf(index);
            var random = new Random(index);
            for (var isLast = false; !isLast; Count++)
            {
                isLast = quota.IsLastSync(Count);
                var publish = random.NextInt64(keys.Count);
                var start = Stopwatch.GetTimestamp();
                if (!reader.TryGet(publish))
                {
                    throw new LoadException("The server says that nobody can answer.");
                }

                Latency.RecordSince(start);
                progress.Add(1);
            }
        }
    }
}
