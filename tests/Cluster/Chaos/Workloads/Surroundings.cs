using System.Diagnostics;
using System.Net;
using Bayou.Checker;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>The cluster as the clients of one kind see it, and where they note what they did and what was wrong.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Tally">What was done.</param>
/// <param name="History">What was wrong.</param>
/// <param name="Channel">The number under which the history has it.</param>
/// <param name="MayBeAlone">Whether streams may have a single replica: no server loses what it has.</param>
internal sealed record Surroundings(ChaosCluster Cluster, Tally Tally, ChaosHistory History, int Channel, bool MayBeAlone)
{
    /// <summary>So much calm is enough for anything.</summary>
    public static readonly TimeSpan CalmNeeded = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>The pause between two rounds of a workload.</summary>
    public TimeSpan Rest { get; init; }

    /// <summary>The pause before each request. Without one the clients keep the servers as busy as they can.</summary>
    public TimeSpan Pace { get; init; }

    /// <summary>Whether machines lose what they have not synced.</summary>
    public bool CutsPower { get; init; }

    /// <summary>Whether a publish that was sent during a fault may stay without an answer, since its server does not learn whether it is stored.</summary>
    public bool LeavesInDoubt { get; init; }

    public Calm Calm => History.Calm;

    public IReadOnlyList<IPEndPoint> Servers(int first) => Cluster.Servers(first);

    public int AnyReplicas(Random random) => MayBeAlone && random.Next(2) == 0 ? 1 : Cluster.Nodes.Count;

    public void Find(Anomaly anomaly, string what) => History.Add(anomaly, Channel, $"{what}, {History.Now.TotalSeconds:F1} s after the beginning");

    /// <summary>
    /// Tries something until it succeeds, and notes how long that took in calm. An attempt returns why it failed. <see cref="TimeoutException"/> if there was
    /// enough calm.
    /// </summary>
    public async Task<T> RepeatAsync<T>(string what, string details, Func<Task<(T? Result, string? Problem)>> attempt)
    {
        var (begun, before) = (Stopwatch.GetTimestamp(), Calm.Total);
        var isLate = false;
        while (true)
        {
            var (result, problem) = await attempt();
            var waited = Calm.Since(begun);
            if (waited > Calm.AnswerLimit && !isLate)
            {
                isLate = true;
                Find(Anomaly.LateAnswer, $"{what} {details} took {waited.TotalSeconds:F1} s with all servers up: {problem ?? "done"}");
            }

            if (problem is null)
            {
                Tally.Add(what, waited);
                return result!;
            }

            if (Calm.Total - before > CalmNeeded)
            {
                throw new TimeoutException($"{what} {details}: {problem}");
            }

            await Task.Delay(Pause);
        }
    }

    /// <summary>Waits until something is so; false if that does not come to be though there was enough calm.</summary>
    public async Task<bool> ReachAsync(Func<bool> isReached)
    {
        for (var before = Calm.Total; !isReached(); await Task.Delay(Pause))
        {
            if (Calm.Total - before > CalmNeeded)
            {
                return false;
            }
        }

        return true;
    }
}
