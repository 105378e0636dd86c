using System.CommandLine;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Failover;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Command;

/// <summary>Measures how long a channel takes no publish, and delivers none, when the node that leads it goes away.</summary>
internal static class FailoverVerb
{
    public const string Name = "failover";

    private const int Channels = 6;

    public static System.CommandLine.Command Create()
    {
        var rounds = new Option<int>("--rounds") { Description = "How often the leader goes away, each way", DefaultValueFactory = static _ => 30 };
        var logs = new Option<DirectoryInfo?>("--logs") { Description = "Directory for the servers' logs" };
        var peer = new Option<string?>("--peer") { Description = "nats-server 2.11 or later: compare a stream of JetStream on both" };
        var command = new System.CommandLine.Command(Name, "Measure how long publishes and deliveries pause when their leader ends");
        command.Options.Add(rounds);
        command.Options.Add(logs);
        command.Options.Add(peer);
        command.SetAction((parse, _) => parse.GetValue(peer) is { } program
            ? CompareAsync(parse.GetValue(rounds), program)
            : MeasureAsync(parse.GetValue(rounds), parse.GetValue(logs)));
        return command;
    }

    /// <summary>The consumer with its defaults gets one round, since that takes half a minute.</summary>
    private static async Task<int> CompareAsync(int rounds, string peer)
    {
        JetStreamTarget[] targets = [new("Bayou", ServerProgram.Path), new("nats-server", peer), new("nats-server, always", peer, "sync_interval: always")];
        foreach (var target in targets)
        {
            await using var cluster = await ChaosCluster.StartAsync(target.Prepare, FaultScope.Processes, new Random(1));
            await target.OpenChannelsAsync(cluster.Servers(), [StreamFailover.Stream]);
            Console.WriteLine($"{target.Name,-32} {"median",8} {"worst",8}");
            await PrintRoundsAsync("SIGKILL", rounds, static node => node.KillAsync(), PullHabit.Prompt);
            await PrintRoundsAsync("SIGTERM", rounds, static node => node.StopAsync(), PullHabit.Prompt);
            await PrintRoundsAsync("SIGKILL", 1, static node => node.KillAsync(), PullHabit.Default);

            async Task PrintRoundsAsync(string signal, int count, Func<ClusterNode, Task> end, PullHabit habit)
            {
                var measured = new List<StreamFailover>();
                while (measured.Count < count)
                {
                    measured.Add(await StreamFailover.RunAsync(cluster, end, habit));
                }

                Print($"{signal} publisher", [.. measured.Select(static round => round.Publisher)]);
                Print($"{signal} {habit} consumer", [.. measured.Select(static round => round.Consumer)]);
            }
        }

        return 0;
    }

    private static async Task<int> MeasureAsync(int rounds, DirectoryInfo? logs)
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, static node => node with { More = "jetstream: enabled" });
        try
        {
            var channels = await ThreeNodes.OpenChannelsAsync(cluster, Channels);
            await MeasureAsync("SIGKILL", rounds, cluster, channels, static node => node.KillAsync());
            await MeasureAsync("SIGTERM", rounds, cluster, channels, static node => node.StopAsync());
        }
        finally
        {
            if (logs is not null)
            {
                await SaveAsync(cluster, logs);
            }
        }

        return 0;
    }

    private static async Task MeasureAsync(string signal, int rounds, ServerCluster cluster, string[] channels, Func<ClusterNode, Task> end)
    {
        var measured = new List<FailoverRound>();
        for (var i = 1; i <= rounds; i++)
        {
            measured.Add(await FailoverRound.RunAsync(cluster, channels, end, hasReaders: true));
            Console.WriteLine($"{DateTime.UtcNow:HH:mm:ss.fff} {signal} {i}: {measured[^1]}");
        }

        Console.WriteLine($"{signal} {"ms",-24} {"median",8} {"worst",8}");
        Print("next ack", [.. measured.Select(static round => round.Takeover)]);
        Print("pause of the consumer", [.. measured.Select(static round => round.ConsumerSilence)]);
        Print("pause of the subscriber", [.. measured.Select(static round => round.Silence)]);
        Print("slowest publish", [.. measured.Select(static round => round.Slowest)]);
        Print("slowest elsewhere", [.. measured.Select(static round => round.SlowestElsewhere)]);
        Console.WriteLine(
            $"{signal} refused: {measured.Sum(static round => round.Refusals.Count)}, elsewhere {measured.Sum(static round => round.RefusalsElsewhere.Count)}");
    }

    private static async Task SaveAsync(ServerCluster cluster, DirectoryInfo logs)
    {
        logs.Create();
        foreach (var node in cluster.Nodes)
        {
            await File.WriteAllTextAsync(Path.Combine(logs.FullName, $"{node.Name}.log"), node.Log);
        }
    }

    private static void Print(string what, TimeSpan[] times)
    {
        Array.Sort(times);
        Console.WriteLine($"{"",8}{what,-24} {times[times.Length / 2].TotalMilliseconds,8:F0} {times[^1].TotalMilliseconds,8:F0}");
    }
}
