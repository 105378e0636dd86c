using System.CommandLine;
using Bayou.Simulation.Leases;
using Bayou.Simulation.Run;

namespace Bayou.Simulation.Command;

/// <summary>Command <c>run</c>: runs many seeds and prints what happened in them.</summary>
internal sealed class RunVerb
{
    public const string Name = "run";

    private readonly CommonOptions _common;
    private readonly Option<int> _firstSeed = new("--first-seed") { Description = "The first seed", DefaultValueFactory = static _ => 1 };
    private readonly Option<int> _seeds = new("--seeds") { Description = "How many seeds", DefaultValueFactory = static _ => 1000 };
    private readonly Option<int> _jobs = new("--jobs") { Description = "Runs side by side", DefaultValueFactory = static _ => Environment.ProcessorCount };
    private readonly Option<bool> _leases = new("--leases") { Description = "Only the seeds that try reads under a lease" };

    private RunVerb(IMutantSwitch mutants) => _common = new CommonOptions(mutants);

    public static System.CommandLine.Command Create(IMutantSwitch mutants)
    {
        var verb = new RunVerb(mutants);
        var command = new System.CommandLine.Command(Name, "Run many seeds; every failure comes with the command line that repeats it");
        command.Options.Add(verb._firstSeed);
        command.Options.Add(verb._seeds);
        command.Options.Add(verb._jobs);
        command.Options.Add(verb._leases);
        verb._common.AddTo(command);
        command.SetAction(verb.Execute);
        return command;
    }

    private int Execute(ParseResult parse)
    {
        _common.ActivateMutant(parse);
        var startedAt = TimeProvider.System.GetTimestamp();
        var (first, isLeases) = (parse.GetValue(_firstSeed), parse.GetValue(_leases));
        var batch = new SimulationBatch(_common.Events(parse))
        {
            Finished = result => Print(parse, result),
            Step = isLeases ? LeaseRun.Period : 1,
        };
        var report = batch.Execute(isLeases ? LeaseRun.FirstFrom(first) : first, parse.GetValue(_seeds), parse.GetValue(_jobs));
        var seconds = TimeProvider.System.GetElapsedTime(startedAt).TotalSeconds;
        Console.Write(report.ToTable());
        Console.WriteLine($"{seconds:F1} s, {report.RunCount / seconds:F1} seeds a second");
        if (isLeases)
        {
            // Most kinds of events belong to the other runs.
            return report.Failures.Count == 0 ? 0 : 1;
        }

        foreach (var missing in report.Missing)
        {
            Console.WriteLine($"{missing} never happened.");
        }

        return report.IsGood ? 0 : 1;
    }

    private void Print(ParseResult parse, RunResult result)
    {
        if (result.Failure is { } failure)
        {
            Console.WriteLine($"Seed {result.Seed} fails: {failure.Message}");
            Console.WriteLine(_common.ReplayLine(parse, result.Seed));
        }
    }
}
