using System.Runtime.CompilerServices;
using Bayou.Hosting;
using Bayou.Simulation.Engine;
using Bayou.Workloads;
using Bayou.Workloads.Ledgers;

namespace Bayou.Worlds.Simulated;

/// <summary>Outcome of one simulated world.</summary>
/// <param name="Options">Its seed, and what was left out.</param>
/// <param name="Story">Its lines and steps.</param>
/// <param name="Findings">Known faults included.</param>
/// <param name="Counts">How often things have happened.</param>
/// <param name="Workloads">Names of those that took part.</param>
internal sealed record WorldRun(
    WorldOptions Options, Story Story, IReadOnlyList<Finding> Findings, IReadOnlyDictionary<string, long> Counts, IReadOnlyList<string> Workloads)
{
    /// <summary>Several times what the busiest sound world needs.</summary>
    private const long MostEvents = 4_000_000;

    /// <summary>A fleet may have so many more for each truck, and for each second that its hub runs.</summary>
    private const long MostEventsOfTruck = 500_000;
    private const long MostEventsOfHubSecond = 200;

    /// <summary>A soak may have so many more for each second of its storm.</summary>
    private const long MostEventsOfSoakSecond = 20_000;

    public TimeSpan Storm { get; init; }

    public TimeSpan VirtualTime { get; private init; }

    public long Events { get; private init; }

    /// <summary>The parts of the server's surface that it has used.</summary>
    public IReadOnlyCollection<string> Used { get; private init; } = [];

    /// <summary>Hash over the story and all bytes on the network, with their times. The same options and sources give the same one.</summary>
    public ulong Hash { get; private init; }

    public IEnumerable<Finding> NewFindings => Findings.Where(static finding => !KnownFaults.Has(finding));

    /// <summary>Whether all workloads that the options ask for fit the seed's world.</summary>
    public static bool Fits(WorldOptions options)
    {
        using var stage = new SimulatedStage(options.Seed, pool: null);
        return new World(stage, options).Workloads.Count >= options.Only.Count;
    }

    /// <summary>The settings that a world begins with. No server is started, so thousands of worlds can be asked.</summary>
    public static IReadOnlyCollection<string> FindSettings(WorldOptions options)
    {
        using var stage = new SimulatedStage(options.Seed, pool: null);
        var world = new World(stage, options);
        world.Configure();
        return world.Usage.Used;
    }

    /// <param name="options">The world.</param>
    /// <param name="listen">May set the listeners of the story and of the events, before they begin.</param>
    /// <param name="faultOf">Gives the server of a name a faulty part, for the tests of the checks.</param>
    /// <param name="script">Takes the place of the world's phases, for the same tests.</param>
    public static WorldRun Execute(
        WorldOptions options, Action<Story, EventLoop>? listen = null, Func<string, ServerFeature>? faultOf = null, Func<World, Task>? script = null)
    {
        using var unobserved = new UnobservedWatch();
        var run = Play(options, unobserved, listen, faultOf, script);
        return run with { Findings = [.. run.Findings, .. unobserved.Collect()] };
    }

    public bool Shows(string symptom) => Findings.Any(finding => finding.Symptom == symptom);

    public override string ToString() =>
        $"seed {Options.Seed}: {Events} events, {VirtualTime.TotalSeconds:F1} virtual seconds, {(NewFindings.Any() ? "FAILED" : "passed")}, hash {Hash:x16}";

    /// <summary>A method of its own, so that the world is garbage when it returns.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WorldRun Play(
        WorldOptions options, UnobservedWatch unobserved, Action<Story, EventLoop>? listen, Func<string, ServerFeature>? faultOf, Func<World, Task>? script)
    {
        using var stage = new SimulatedStage(options.Seed, FixedRuntime.Pool) { HasLargeHub = options.Trucks > 10, FaultOf = faultOf };
        var world = new World(stage, options);
        unobserved.Follow(stage.Loop);
        listen?.Invoke(world.Story, stage.Loop);
        RunToEnd(stage, world, script is null ? world.RunAsync : () => script(world));
        foreach (var line in world.Story.Lines.Where(static line => !line.Contains('\n', StringComparison.Ordinal)))
        {
            // Stacks are left out, since the compiler inlines more as a process gets older.
            stage.Loop.Trace.Write(nameof(Story), $"{line}");
        }

        return new WorldRun(options, world.Story.Copy(), world.Ledger.Findings, world.Ledger.Counts, [.. world.Workloads.Select(static one => one.Name)])
        {
            Storm = world.Storm,
            Used = [.. world.Usage.Used, .. stage.Pages.Select(static page => $"operation {page}")],
            VirtualTime = world.Now,
            Events = stage.Loop.EventCount,
            Hash = stage.Loop.Trace.Hash,
        };
    }

    private static void RunToEnd(SimulatedStage stage, World world, Func<Task> work)
    {
        stage.Found = (symptom, details) => world.Ledger.Report(symptom, details);
        using var bugs = new BugWatch(stage.Loop, (process, bug) =>
            world.Ledger.Report($"process: throws {bug.GetType().Name}", $"{process.Name}: {bug.Message}\n{Environment.StackTrace}"));
        var trucks = world.Options.Trucks;
        var mostEvents = MostEvents + (trucks == 0 ? 0 : (trucks * MostEventsOfTruck) + ((long)world.Storm.TotalSeconds * MostEventsOfHubSecond));
        mostEvents += world.Options.IsSoak ? (long)world.Storm.TotalSeconds * MostEventsOfSoakSecond : 0;
        try
        {
            if (!stage.Run(work, mostEvents))
            {
                world.Ledger.Report("world: never comes to rest", $"It is stopped after {mostEvents} events.");
            }
        }
        catch (Exception failure)
        {
            // As a finding it has a seed and a story, and the batch goes on.
            world.Ledger.Report($"world: the simulation throws {failure.GetType().Name}", failure.ToString());
        }
    }
}
