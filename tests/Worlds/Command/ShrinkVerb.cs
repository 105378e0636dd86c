using System.CommandLine;
using Bayou.Worlds.Simulated;

namespace Bayou.Worlds.Command;

/// <summary>Command <c>shrink</c>: tells the shortest story of a symptom that can be found.</summary>
internal static class ShrinkVerb
{
    public const string Name = "shrink";
    public const int UsualRuns = 40;

    public static System.CommandLine.Command Create()
    {
        var flags = new WorldFlags();
        var symptom = new Option<string>("--symptom") { Description = "The symptom to keep (default: the first new one)" };
        var runs = new Option<int>("--runs") { Description = "Most worlds to try", DefaultValueFactory = static _ => UsualRuns };
        return flags.Verb(Name, "Leave out of a failed world what its symptom does not need", Execute, flags.Seed, symptom, runs);

        int Execute(ParseResult parse)
        {
            var run = WorldRun.Execute(flags.Read(parse));
            if ((parse.GetValue(symptom) ?? run.NewFindings.FirstOrDefault()?.Symptom) is not { } kept || !run.Shows(kept))
            {
                Console.WriteLine($"This world has no such symptom. It has: {string.Join("; ", run.Findings.Select(static finding => finding.Symptom))}");
                return 1;
            }

            Print(run, kept, parse.GetValue(runs));
            return 0;
        }
    }

    /// <summary>Shrinks a world, and prints its story, the finding, and the command line that repeats it.</summary>
    public static void Print(WorldRun failed, string symptom, int mostRuns)
    {
        var small = new Shrinker(failed, symptom, mostRuns, static options => WorldRun.Execute(options)).Shrink();
        Console.WriteLine(
            $"Seed {failed.Options.Seed} shows \"{symptom}\" with {small.Workloads.Count} of its {failed.Workloads.Count} workloads and "
            + $"{small.Story.Steps.Count} of its {failed.Story.Steps.Count} steps:");
        Console.WriteLine(string.Join('\n', small.Story.Lines));
        ReplayVerb.Print(small.Findings.Where(finding => finding.Symptom == symptom));
        Console.WriteLine(WorldFlags.ReplayLine(small.Options));
    }
}
