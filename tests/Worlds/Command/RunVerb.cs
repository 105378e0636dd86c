using System.CommandLine;
using Bayou.Workloads.Ledgers;
using Bayou.Worlds.Simulated;

namespace Bayou.Worlds.Command;

/// <summary>Command <c>run</c>: runs the worlds of many seeds, one after the other, and prints what they have found.</summary>
internal sealed class RunVerb
{
    public const string Name = "run";

    private const int SeedsShown = 8;

    private readonly WorldFlags _flags = new();
    private readonly Option<int> _firstSeed = new("--first-seed") { Description = "The first seed", DefaultValueFactory = static _ => 1 };
    private readonly Option<int?> _seeds = new("--seeds") { Description = "How many worlds (default: 20)" };
    private readonly Option<double?> _minutes = new("--minutes") { Description = "As many worlds as begin in this time" };
    private readonly Option<bool> _shrink = new("--shrink") { Description = "Tell the shrunk story of the first new symptom" };
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, List<int>> _seedsBySymptom = new(StringComparer.Ordinal);

    public static System.CommandLine.Command Create()
    {
        var verb = new RunVerb();
        return verb._flags.Verb(Name, "Run the worlds of many seeds", verb.Execute, verb._firstSeed, verb._seeds, verb._minutes, verb._shrink);
    }

    private int Execute(ParseResult parse)
    {
        var (begun, minutes) = (TimeProvider.System.GetTimestamp(), parse.GetValue(_minutes));
        var (wanted, worlds, failed, virtualTime) = (parse.GetValue(_seeds) ?? (minutes is null ? 20 : int.MaxValue), 0, 0, TimeSpan.Zero);
        WorldRun? firstFailed = null;
        for (var seed = parse.GetValue(_firstSeed); worlds < wanted && !(TimeProvider.System.GetElapsedTime(begun).TotalMinutes > minutes); seed++)
        {
            var options = _flags.Read(parse, seed);
            if (!WorldRun.Fits(options))
            {
                continue;
            }

            var run = WorldRun.Execute(options);
            (worlds, virtualTime) = (worlds + 1, virtualTime + run.VirtualTime);
            Add(run);
            if (run.NewFindings.Any())
            {
                (failed, firstFailed) = (failed + 1, firstFailed ?? run);
            }
        }

        PrintTables();
        var seconds = Environment.CpuUsage.TotalTime.TotalSeconds;
        if (firstFailed is not null && parse.GetValue(_shrink))
        {
            ShrinkVerb.Print(firstFailed, firstFailed.NewFindings.First().Symptom, ShrinkVerb.UsualRuns);
        }

        Console.WriteLine($"{worlds} worlds, {failed} failed; {virtualTime.TotalSeconds:F0} virtual seconds in {seconds:F0} s of a processor");
        return failed == 0 ? 0 : 1;
    }

    private void Add(WorldRun run)
    {
        Console.WriteLine(run);
        foreach (var (happening, times) in run.Counts.Concat(run.Workloads.Select(static name => KeyValuePair.Create($"worlds with {name}", 1L))))
        {
            _counts[happening] = _counts.GetValueOrDefault(happening) + times;
        }

        foreach (var finding in run.Findings)
        {
            if (_seedsBySymptom.TryAdd(finding.Symptom, []) && !KnownFaults.Has(finding))
            {
                ReplayVerb.Print([finding]);
                Console.WriteLine($"{WorldFlags.ReplayLine(run.Options)}\n");
            }

            _seedsBySymptom[finding.Symptom].Add(run.Options.Seed);
        }
    }

    private void PrintTables()
    {
        Console.WriteLine();
        foreach (var (happening, times) in _counts)
        {
            Console.WriteLine($"{times,10} {happening}");
        }

        Console.WriteLine("\n    worlds symptom");
        foreach (var (symptom, seeds) in _seedsBySymptom)
        {
            Console.WriteLine(
                $"{seeds.Count,10} {(KnownFaults.Symptoms.Contains(symptom) ? "" : "NEW ")}{symptom}; seeds {string.Join(' ', seeds.Take(SeedsShown))}");
        }
    }
}
