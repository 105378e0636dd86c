using Bayou.Simulation.Network;
using Bayou.Storage;

namespace Bayou.Simulation.Swarm;

/// <summary>
/// Plan of a run, drawn from its seed: size of the cluster, clients and faults. Runs differ in kind: most have few kinds of faults, since what only two of
/// them together show would be lost among all of them at once.
/// </summary>
public sealed record SwarmPlan
{
    /// <summary>
    /// Seed of the choice which runs have streams. It is separate from everything else, so that the other runs are as they would be without streams. With
    /// this number the seeds that show mutants of the core have none.
    /// </summary>
    private const int StreamsChance = 460001380;

    /// <summary>Names of the silos.</summary>
    public required IReadOnlyList<string> Silos { get; init; }

    /// <summary>Replicas of each group.</summary>
    public required int Replicas { get; init; }

    /// <summary>Names of the channels of NATS Streaming clients. The numbers of the streams follow theirs.</summary>
    public required IReadOnlyList<string> Channels { get; init; }

    public required WorkloadPlan Workload { get; init; }

    /// <summary>Plan for the subscribers.</summary>
    public required SubscribersPlan Subscribers { get; init; }

    /// <summary>Plan for the JetStream clients.</summary>
    public StreamsPlan Streams { get; init; } = StreamsPlan.None;

    /// <summary>Number of channels for plain publishes: streams that are no buckets come first.</summary>
    public int PlainChannelCount => Channels.Count + Streams.Streams.Count(static stream => !stream.IsBucket);

    /// <summary>Number of channels, those of streams included.</summary>
    public int ChannelCount => Channels.Count + Streams.Streams.Count;

    /// <summary>Faults of this run, with the average time between two of a kind; zero for conditions that hold all the time.</summary>
    public required IReadOnlyDictionary<FaultKind, TimeSpan> Faults { get; init; }

    /// <summary>Quality of the network while faults last.</summary>
    public required NetworkConditions Network { get; init; }

    /// <summary>Average duration of a sync.</summary>
    public required TimeSpan SyncTime { get; init; }

    /// <summary>Average time that a machine stays down.</summary>
    public required TimeSpan DownTime { get; init; }

    /// <summary>Whether the stores are so small that files change all the time.</summary>
    public required bool HasTinyFiles { get; init; }

    /// <summary>Random number from which programs draw options of their own.</summary>
    public required int Variation { get; init; }

    /// <summary>
    /// Whether every full segment is rewritten once, although nothing is deleted: the checks of published messages then show that none got lost.
    /// </summary>
    public bool Compacts => Variation % 5 < 2;

    /// <summary>Whether there is a stream with TTLs, schedules and atomic batches. Its client cannot judge times where clocks jump.</summary>
    public bool HasTimers => Variation % 7 == 3 && !Has(FaultKind.ClockJump);

    /// <summary>Whether there is a consumer that is ordered by key and has dead letters.</summary>
    public bool HasKeyOrder => Variation % 7 == 5;

    /// <summary>Whether a fault may spoil what was durable.</summary>
    public bool HasDamage => Has(FaultKind.BitRot) || Has(FaultKind.MisdirectedWrite) || Has(FaultKind.SpoiledRead);

    /// <summary>Part of the elections and changes of members that a fault follows at once.</summary>
    public required double Ambush { get; init; }

    /// <summary>Level of formats that a silo knows, by its name; read at each of its starts.</summary>
    public Func<string, int> KnownLevelOf { get; init; } = static _ => StorageOptions.NewestLevel;

    /// <summary>Key of a channel, by its number in the run.</summary>
    public string NameOf(int channel) => channel < Channels.Count ? Channels[channel] : Streams.Streams[channel - Channels.Count].Channel;

    /// <summary>Subject of a plain message; empty where it is the name of the channel.</summary>
    public byte[] PlainSubjectOf(int channel) => channel < Channels.Count ? [] : Streams.Streams[channel - Channels.Count].SubjectOf(0);

    public bool Has(FaultKind kind) => Faults.ContainsKey(kind);

    /// <summary>Sizes of the stores.</summary>
    public StorageOptions Storage => new()
    {
        JournalFileBytes = HasTinyFiles ? 64 << 10 : 512 << 10,
        JournalFillBytes = HasTinyFiles ? 16 << 10 : 64 << 10,
        CheckpointBytes = HasTinyFiles ? 128 << 10 : 1 << 20,
        MaxBatchBytes = 64 << 10,
        BurstBytes = (Variation % 11) switch { < 7 => 1, < 10 => 1 << 10, _ => 0 },
        SegmentBytes = HasTinyFiles ? 16 << 10 : 128 << 10,
        SegmentWriteBytes = HasTinyFiles ? 2 << 10 : 16 << 10,
        CompactionPercent = Compacts ? 0 : 40,
        MaxOpenSegments = 4,
        TailCacheBytes = HasTinyFiles ? 16 << 10 : 1 << 20,
        ReadChunkBytes = 4 << 10,
    };

    public static SwarmPlan Draw(Random random)
    {
        ArgumentNullException.ThrowIfNull(random);
        var silos = random.Next(10) switch { < 6 => 3, < 8 => 4, _ => 5 };
        var faults = DrawFaults(random);
        var plan = new SwarmPlan
        {
            Silos = [.. Enumerable.Range(1, silos).Select(static number => $"n{number}")],
            Replicas = silos == 5 && random.Next(2) == 0 ? 5 : 3,
            Channels = [.. Enumerable.Range(1, DrawChannelCount(random)).Select(static number => $"c{number}")],
            Workload = WorkloadPlan.Draw(random),
            Subscribers = SubscribersPlan.None,
            Faults = faults,
            Network = DrawNetwork(random, faults),
            SyncTime = TimeSpan.FromMilliseconds(random.Next(3) switch { 0 => 0.1, 1 => 1, _ => 8 }),
            DownTime = TimeSpan.FromSeconds(random.Next(3) switch { 0 => 0.1, 1 => 1, _ => 4 }),
            HasTinyFiles = random.Next(2) == 0,
            Variation = random.Next(),
            Ambush = random.Next(2) == 0 ? 0 : random.NextDouble() * 0.3,
        };

        // Only runs with subscribers have purges, which remove messages that these have not got.
        var chance = new Random(plan.Variation);
        var subscribers = SubscribersPlan.Draw(chance, plan.Channels.Count);
        var isPurged = subscribers.Subscribers.Count > 0 && chance.Next(3) == 0;
        return plan with
        {
            Subscribers = subscribers,
            Streams = StreamsPlan.Draw(new Random(plan.Variation ^ StreamsChance)),
            Workload = plan.Workload with { PurgeInterval = isPurged ? TimeSpan.FromSeconds(2) : TimeSpan.Zero },
        };
    }

    public override string ToString() =>
        $"{Silos.Count} silos, {Replicas} replicas, {Channels.Count} channels, {Workload}, {Subscribers}, {Streams}, {(HasTimers ? "timers, " : "")}"
            + (HasKeyOrder ? "order by key, " : "")
            + $"sync {SyncTime.TotalMilliseconds} ms, down "
            + $"{DownTime.TotalSeconds} s, "
        + $"{(HasTinyFiles ? "tiny" : "small")} files, ambush {Ambush:F2}, faults: "
        + $"{(Faults.Count == 0 ? "none" : string.Join(", ", Faults.Select(static fault => Describe(fault.Key, fault.Value))))}";

    private static string Describe(FaultKind kind, TimeSpan interval) => interval == TimeSpan.Zero ? $"{kind}" : $"{kind} each {interval.TotalSeconds:F1} s";

    private static int DrawChannelCount(Random random) => random.Next(4) switch
    {
        0 => 1,
        1 or 2 => random.Next(2, 6),
        _ => random.Next(6, 33),
    };

    private static SortedDictionary<FaultKind, TimeSpan> DrawFaults(Random random)
    {
        var left = Enum.GetValues<FaultKind>().ToList();
        var faults = new SortedDictionary<FaultKind, TimeSpan>();
        var most = random.Next(12) switch { 0 => 0, < 9 => random.Next(1, 5), _ => left.Count };
        while (faults.Count < most && left.Count > 0)
        {
            var kind = left[random.Next(left.Count)];
            left.Remove(kind);
            if (most <= 4 || random.Next(2) == 0)
            {
                faults.Add(kind, IsLasting(kind) ? TimeSpan.Zero : TimeSpan.FromSeconds(0.1 * Math.Pow(100, random.NextDouble())));
            }
        }

        return faults;
    }

    private static bool IsLasting(FaultKind kind) =>
        kind is FaultKind.Loss or FaultKind.Duplication or FaultKind.Reordering or FaultKind.SlowNetwork or FaultKind.ClockDrift
            or FaultKind.LeaderIsolation or FaultKind.RollingIsolation;

    private static NetworkConditions DrawNetwork(Random random, SortedDictionary<FaultKind, TimeSpan> faults) => NetworkConditions.Good with
    {
        Loss = faults.ContainsKey(FaultKind.Loss) ? random.NextDouble() * 0.3 : 0,
        Duplication = faults.ContainsKey(FaultKind.Duplication) ? random.NextDouble() * 0.5 : 0,
        Reordering = faults.ContainsKey(FaultKind.Reordering) ? random.NextDouble() * 0.5 : 0,
        MeanExtraDelay = faults.ContainsKey(FaultKind.SlowNetwork)
            ? TimeSpan.FromMilliseconds(5 + (random.NextDouble() * 45))
            : NetworkConditions.Good.MeanExtraDelay,
    };
}
