using System.CommandLine;
using Bayou.Workloads.Ledgers;
using Bayou.Worlds.Simulated;

namespace Bayou.Worlds.Command;

/// <summary>Command <c>replay</c>: runs one world and tells its story.</summary>
internal static class ReplayVerb
{
    public const string Name = "replay";

    public static System.CommandLine.Command Create()
    {
        var flags = new WorldFlags();
        var log = new Option<bool>("--log") { Description = "Also the logs of the servers" };
        var wire = new Option<bool>("--wire") { Description = "Also the frames of the clients" };
        return flags.Verb(Name, "Run one world and tell its story", Execute, flags.Seed, log, wire);

        int Execute(ParseResult parse)
        {
            var run = WorldRun.Execute(flags.Read(parse), (story, _) =>
            {
                story.Told = Console.WriteLine;
                story.Logged = parse.GetValue(log) ? Console.WriteLine : null;
                story.Spoken = parse.GetValue(wire) ? Console.WriteLine : null;
            });
            Print(run.Findings);
            Console.WriteLine(run);
            return run.NewFindings.Any() ? 1 : 0;
        }
    }

    public static void Print(IEnumerable<Finding> findings)
    {
        foreach (var finding in findings)
        {
            Console.WriteLine($"\n{(KnownFaults.Has(finding) ? "Known" : "NEW")}: {finding.Symptom} ({finding.Count} times)\n{finding.Details}");
        }
    }
}
