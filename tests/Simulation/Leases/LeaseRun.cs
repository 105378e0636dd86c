using Bayou.Simulation.Run;
using Bayou.Simulation.Swarm;

namespace Bayou.Simulation.Leases;

/// <summary>
/// A run that tries reads under a lease. Keys are written and read all the time, while <see cref="LeaseNemesis"/> takes the leadership away behind the
/// leader's back. No read may be older than a write that was acknowledged before the read began, and afterwards some leader must have a lease again.
/// </summary>
internal static class LeaseRun
{
    /// <summary>One seed in so many is a run of this kind.</summary>
    public const int Period = 20;

    private static readonly TimeSpan Longest = TimeSpan.FromHours(1);
    private static readonly TimeSpan RecoverWithin = TimeSpan.FromSeconds(20);

    public static bool IsFor(int seed) => seed == FirstFrom(seed);

    /// <summary>The first seed of this kind that is not below another.</summary>
    public static int FirstFrom(int seed) => seed - (seed % Period) + Period - 1;

    /// <summary>Keeps the size of the cluster and the flaws of network and clocks, and replaces the clients and all other faults.</summary>
    public static SwarmPlan Narrow(SwarmPlan plan) => plan with
    {
        Channels = [],
        Subscribers = SubscribersPlan.None,
        Streams = new StreamsPlan { Streams = [LeaseClients.Bucket] },
        Faults = new SortedDictionary<FaultKind, TimeSpan>(plan.Faults
            .Where(static fault =>
                fault.Key is FaultKind.Loss or FaultKind.Duplication or FaultKind.Reordering or FaultKind.SlowNetwork or FaultKind.ClockDrift)
            .ToDictionary()),
        Ambush = 0,
    };

    public static void Execute(SimulatedCluster cluster, Random random, long events)
    {
        var loop = cluster.Loop;
        var clients = new LeaseClients(cluster, new Random(random.Next()));
        var nemesis = new LeaseNemesis(cluster, new Random(random.Next()));

        // Two holders of a lease fail the run only at its end, so that the verdict is the stale read if a client gets one.
        string? overlap = null;
        cluster.Oracle.LeasesOverlap = complaint => overlap ??= complaint;
        foreach (var machine in cluster.Machines)
        {
            machine.Start();
        }

        clients.Start();
        Await(() => clients.LeasedReads > 0, "at the start");
        nemesis.Start();
        var last = loop.EventCount + (2 * events);
        loop.RunUntil(() => loop.EventCount >= last, Longest);

        cluster.Trace.Write("run", $"the faults end");
        nemesis.Heal();
        var (written, read) = (clients.Acknowledged, clients.LeasedReads);
        Await(() => clients.Acknowledged > written && clients.LeasedReads > read, "after the faults");
        if ((overlap ?? clients.Unfounded) is { } failure)
        {
            throw new SimulationFailureException(failure);
        }

        void Await(Func<bool> isServed, string when)
        {
            if (!loop.RunUntil(isServed, loop.Now + RecoverWithin))
            {
                throw new SimulationFailureException($"No key is written and read under a lease within {RecoverWithin} {when}.");
            }
        }
    }
}
