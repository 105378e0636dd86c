using System.Diagnostics;
using Bayou.Load.JetStream;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.SideBySide;

/// <summary>A small stream at a fixed rate beside one kind of <see cref="Neighbour"/>, on fresh servers that sync before they acknowledge.</summary>
/// <param name="Name">For the command line.</param>
/// <param name="Title">For the table.</param>
/// <param name="Replicas">Servers, and copies of each stream.</param>
/// <param name="Prepare">Makes the neighbour; null for none.</param>
public sealed record NeighbourRow(string Name, string Title, int Replicas, Func<Neighbours, Neighbour>? Prepare)
{
    /// <summary>The metric for the whole seconds in which the neighbour got on.</summary>
    public const string Busy = "busy";

    /// <summary>The metric for the messages that the first server has got before the neighbour is prepared.</summary>
    public const string WarmedBy = "warmed by";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan LeadIn = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);

    /// <summary>The rows without a neighbour come before those that are held against them.</summary>
    public static IReadOnlyList<NeighbourRow> All { get; } =
    [
        new("alone", "alone", 1, null),
        new("flood", "beside a stream that takes all it can", 1, static neighbours => neighbours.Flood()),
        new("backup", "beside a backup", 1, static neighbours => neighbours.Backup()),
        new("compaction", "beside a compaction", 1, static neighbours => neighbours.Compaction()),
        new("replay", "beside a replay from the disk", 1, static neighbours => neighbours.ColdReplay()),
        new("three", "three replicas, alone", 3, null),
        new("catch-up", "three replicas, one catches up", 3, static neighbours => neighbours.CatchUp()),
        new("restart", "three replicas, rolling restart", 3, static neighbours => neighbours.RollingRestart()),
    ];

    public static Workload WorkloadOf(int size, PayloadKind content) =>
        new(Messages: long.MaxValue, Duration: null, size, Publishers: 1, Subscribers: 0, OutputBuffer.DefaultBatchBytes, Timeout) { Content = content };

    /// <summary>Creates a stream in files on all servers, whose consumers have 128 messages in hand.</summary>
    public static JetStreamStream CreateStream(Servers servers, Crew crew) =>
        new(crew, new JetStreamSettings("file", servers.Count, MaxInFlight: 128, IsPull: false, PullBatch: 0, IsCompressed: false));

    /// <summary>Measures the small stream for as long as the neighbour works, and adds how much that did.</summary>
    public RunResult Run(MeasuredProgram program, TimeSpan duration, double scale)
    {
        using var servers = Servers.Start(program with { AlwaysSyncs = true }, Replicas);
        if (Replicas > 1)
        {
            Recovery.AwaitPlacement(servers);
        }

        WarmUp(servers);
        var warmth = new Metric(WarmedBy, servers.CountReceived(0), "msgs");
        using Crew crew = new(servers.Url, Timeout), neighbourCrew = new(servers.Url, Timeout);
        var (subject, small) = (CreateStream(servers, crew).Subject, WorkloadOf(128, PayloadKind.Json));
        var neighbour = Prepare?.Invoke(new Neighbours(servers, neighbourCrew, duration, scale)) ?? Neighbours.None();
        new RatePublisher(servers.Urls, subject, small with { Duration = LeadIn }, RatePublisher.DefaultRate).Publish(CancellationToken.None);
        var publisher = new RatePublisher(servers.Urls, subject, small, RatePublisher.DefaultRate);
        neighbour.Begin?.Invoke();

        using var timeIsUp = new CancellationTokenSource(duration);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(neighbour.MayOverrun ? default : timeIsUp.Token);
        IReadOnlyList<Metric> times = [], work = [];
        crew.Add(() => times = publisher.Publish(end.Token).Metrics);
        crew.Add(() => work = Watch(neighbour, end.Token));
        crew.Add(() =>
        {
            try
            {
                neighbour.Work(timeIsUp.Token);
            }
            finally
            {
                end.Cancel();
            }
        });
        crew.Run();
        return new RunResult([warmth, .. times, .. work]);
    }

    /// <summary>Storing a neighbour's data warms a server up, so rows without one would look slow unless all had more work than that.</summary>
    private static void WarmUp(Servers servers)
    {
        var workload = WorkloadOf(128, PayloadKind.Json) with { Duration = WarmUpTime, Publishers = 10 };
        new LogPublishScenario(workload, window: 1, crew => CreateStream(servers, crew)).Run(servers.Context);
    }

    /// <summary>Counts the seconds of the row, those in which the neighbour got on, and its bytes.</summary>
    private static List<Metric> Watch(Neighbour neighbour, CancellationToken end)
    {
        var (start, first, busy) = (Stopwatch.GetTimestamp(), neighbour.Bytes?.Count() ?? 0, new HashSet<int>());
        var (last, elapsed) = (first, 0.0);
        for (var isOver = false; !isOver; elapsed = Stopwatch.GetElapsedTime(start).TotalSeconds)
        {
            isOver = end.WaitHandle.WaitOne(Look);
            var count = neighbour.Bytes?.Count() ?? last + 1;
            if (count > last)
            {
                busy.Add((int)elapsed);
            }

            last = count;
        }

        var seconds = Math.Max(1, Math.Round(elapsed));
        List<Metric> metrics = [new("time", seconds, "s"), new(Busy, busy.Count(second => second < seconds), "s")];
        return neighbour.Bytes is var (verb, _) ? [.. metrics, new(verb, (last - first) / elapsed / 1e6, "MB/s")] : metrics;
    }
}
