using System.CommandLine;
using Bayou.Workloads.Ledgers;
using Bayou.Worlds.Processes;

namespace Bayou.Worlds.Command;

/// <summary>Command <c>processes</c>: runs one world on real processes and tells its story.</summary>
internal static class ProcessesVerb
{
    public const string Name = "processes";

    public static System.CommandLine.Command Create()
    {
        var flags = new WorldFlags();
        var log = new Option<bool>("--log") { Description = "Also the logs of the servers" };
        var wire = new Option<bool>("--wire") { Description = "Also the frames of the clients" };
        return flags.Verb(Name, "Run one world on real processes; BAYOU_PROGRAM names another build of the server", Execute, flags.Seed, log, wire);

        int Execute(ParseResult parse)
        {
            var world = ProcessWorld.RunAsync(flags.Read(parse), story =>
            {
                story.Told = Console.WriteLine;
                story.Logged = parse.GetValue(log) ? Console.WriteLine : null;
                story.Spoken = parse.GetValue(wire) ? Console.WriteLine : null;
            }).GetAwaiter().GetResult();
            ReplayVerb.Print(world.Ledger.Findings);
            Console.WriteLine(string.Join('\n', world.Ledger.Counts.Select(static count => $"{count.Value,9} {count.Key}")));
            world.Soak?.Table.ForEach(Console.WriteLine);
            var isGood = world.Ledger.Findings.All(KnownFaults.Has);
            Console.WriteLine($"seed {world.Options.Seed}: {(isGood ? "passed" : "FAILED")}");
            return isGood ? 0 : 1;
        }
    }
}
