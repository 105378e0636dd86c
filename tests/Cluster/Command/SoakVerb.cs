using System.CommandLine;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Chaos.Workloads;
using Bayou.ClusterTests.Hosting;
using Bayou.ClusterTests.Soak;

namespace Bayou.ClusterTests.Command;

/// <summary>Command <c>soak</c>: clients of every kind work at a modest rate on three servers, and the servers' resources are watched for growth.</summary>
internal static class SoakVerb
{
    public const string Name = "soak";

    /// <summary>A run has so many rows in its table, and one server is restarted in every second one.</summary>
    private const int Rows = 12;
    private const int SamplesPerRow = 30;

    /// <summary>Up to this row the servers compile their code and fill their pools.</summary>
    private const int WarmRow = 3;

    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(50);

    public static System.CommandLine.Command Create()
    {
        var minutes = new Option<double>("--minutes") { Description = "How long it goes on", DefaultValueFactory = static _ => 60 };
        var logs = new Option<string?>("--logs") { Description = "Folder for the logs of the servers" };
        var command = new System.CommandLine.Command(Name, "Use a cluster of three for long, restart one server six times, and print what grows");
        command.Options.Add(minutes);
        command.Options.Add(logs);
        command.SetAction((parse, cancellation) => RunAsync(TimeSpan.FromMinutes(parse.GetValue(minutes)), parse.GetValue(logs), cancellation));
        return command;
    }

    private static ClusterNode Prepare(string directory, NodeSettings node, IReadOnlyList<NodeSettings> nodes) =>
        ServerCluster.Prepare(directory, node with { More = "jetstream: enabled", MoreStreaming = SessionWorkload.Limits, Flags = [] }, nodes);

    private static async Task<int> RunAsync(TimeSpan duration, string? logs, CancellationToken cancellation)
    {
        // Each client blocks a thread while it waits for its socket.
        ThreadPool.SetMinThreads(64, 64);
        var (random, history, tally) = (new Random(1), new ChaosHistory(), new Tally());
        await using var cluster = await ChaosCluster.StartAsync(Prepare, FaultScope.Processes, random);
        Workload[] workloads = [new SessionWorkload(), .. Workload.OneOfEach()];
        foreach (var workload in workloads)
        {
            var channel = history.Names.AddChannel(workload.Name);
            var surroundings = new Surroundings(cluster, tally, history, channel, MayBeAlone: true) { Rest = Rest, Pace = Pace };
            await workload.StartAsync(surroundings, new Random(random.Next()));
        }

        await WatchAsync(cluster, history.Calm, duration, cancellation);
        foreach (var workload in workloads)
        {
            await workload.StopAsync();
            await workload.DisposeAsync();
        }

        foreach (var node in logs is null ? [] : cluster.Nodes)
        {
            await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(logs!).FullName, node.Name + ".log"), node.Log, cancellation);
        }

        var report = history.Finish();
        Console.WriteLine($"\n{string.Join('\n', tally.Lines)}\n{(report.IsGood ? "The clients found nothing wrong." : report)}");
        return report.IsGood ? 0 : 1;
    }

    private static async Task WatchAsync(ChaosCluster cluster, Calm calm, TimeSpan duration, CancellationToken cancellation)
    {
        Console.WriteLine($"  minute  server  {Footprint.Heading}");
        var rows = new List<Footprint[]>();
        using var timer = new PeriodicTimer(duration / (Rows * SamplesPerRow));
        for (var row = 1; row <= Rows; row++)
        {
            if (row % 2 == 0)
            {
                calm.End();
                await cluster.Nodes[^1].StopAsync();
                await cluster.RestoreAsync();
            }

            calm.Begin();
            var samples = new List<Footprint[]>();
            while (samples.Count < SamplesPerRow && await timer.WaitForNextTickAsync(cancellation))
            {
                samples.Add([.. cluster.Nodes.Select(Footprint.Of)]);
            }

            rows.Add([.. cluster.Nodes.Select((_, node) => Footprint.Median(samples.ConvertAll(sample => sample[node])))]);
            Print($"{(duration * row / Rows).TotalMinutes:0.#}", rows[^1]);
        }

        var hours = (duration * (Rows - WarmRow) / Rows).TotalHours;
        Print("per hour", [.. rows[^1].Zip(rows[WarmRow - 1], (last, warm) => last.Since(warm, 1 / hours))]);

        void Print(string when, Footprint[] footprints)
        {
            foreach (var (node, footprint) in cluster.Nodes.Zip(footprints))
            {
                Console.WriteLine($"{when,8}  {node.Name,6}  {footprint}");
            }
        }
    }
}
