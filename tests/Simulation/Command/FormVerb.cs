using System.CommandLine;
using Bayou.Simulation.Formation;

namespace Bayou.Simulation.Command;

/// <summary>Command <c>form</c>: runs in which routes form a cluster.</summary>
internal static class FormVerb
{
    public const string Name = "form";

    private static readonly Option<int> FirstSeed = new("--first-seed") { Description = "The first seed", DefaultValueFactory = static _ => 1 };
    private static readonly Option<int> Seeds = new("--seeds") { Description = "How many seeds", DefaultValueFactory = static _ => 1 };
    private static readonly Option<bool> Trace = new("--trace") { Description = "Print every step" };

    public static System.CommandLine.Command Create()
    {
        var command = new System.CommandLine.Command(Name, "Let routes form clusters while servers come late, stall, are renamed or lose their disks")
        {
            FirstSeed, Seeds, Trace,
        };
        command.SetAction(Execute);
        return command;
    }

    private static int Execute(ParseResult parse)
    {
        using var output = parse.GetValue(Trace) ? new TraceWriter(Console.Out, showsFrames: false) : null;
        var failures = FormationRun.FailuresOf(parse.GetValue(FirstSeed), parse.GetValue(Seeds), output);
        failures.ForEach(Console.WriteLine);
        Console.WriteLine($"{parse.GetValue(Seeds)} seeds, {failures.Count} failed");
        return failures.Count == 0 ? 0 : 1;
    }
}
