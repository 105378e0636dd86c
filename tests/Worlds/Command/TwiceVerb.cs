using System.CommandLine;
using Bayou.Workloads;
using Bayou.Worlds.Simulated;

namespace Bayou.Worlds.Command;

/// <summary>Command <c>twice</c>: runs a world two times, and shows where the runs part if something is not repeatable.</summary>
internal static class TwiceVerb
{
    public const string Name = "twice";

    private const int Around = 12;

    public static System.CommandLine.Command Create()
    {
        var flags = new WorldFlags();
        return flags.Verb(Name, "Run a world two times, and show the first event that differs", parse => Execute(flags.Read(parse)), flags.Seed);
    }

    private static int Execute(WorldOptions options)
    {
        var (first, second) = (Record(options), Record(options));
        var same = first.Zip(second).TakeWhile(static pair => pair.First == pair.Second).Count();
        if (same == first.Count && same == second.Count)
        {
            Console.WriteLine($"Both runs are the same: {first[^1]}");
            return 0;
        }

        Console.WriteLine($"The runs part after {same} events. Both end with:\n{string.Join('\n', first[Math.Max(0, same - Around)..same])}");
        Console.WriteLine($"The first goes on with:\n{string.Join('\n', first.Skip(same).Take(Around))}");
        Console.WriteLine($"The second goes on with:\n{string.Join('\n', second.Skip(same).Take(Around))}");
        return 1;
    }

    private static List<string> Record(WorldOptions options)
    {
        var events = new List<string>();
        var run = WorldRun.Execute(options, (_, loop) => loop.Watch = (process, action) =>
            events.Add($"{loop.Now.Ticks,12} {loop.Trace.Hash:x16} {process?.Name ?? "network"} {action.Target} {action.Method.Name}"));
        events.Add($"{run}");
        return events;
    }
}
