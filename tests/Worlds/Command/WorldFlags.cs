using System.CommandLine;
using System.Globalization;
using Bayou.Workloads;

namespace Bayou.Worlds.Command;

/// <summary>Options of all verbs, which choose the parts of a world.</summary>
internal sealed class WorldFlags
{
    private readonly Option<string> _only = new("--only") { Description = "Workloads in place of those that the seed draws, with commas" };
    private readonly Option<string> _without = new("--without") { Description = "Workloads and steps to leave out, with commas" };
    private readonly Option<double?> _storm = new("--storm") { Description = "Seconds of traffic and faults" };
    private readonly Option<int> _trucks = new("--trucks") { Description = "One hub with so many leaves, for the workload TruckFleet" };
    private readonly Option<bool> _soak = new("--soak") { Description = "Four sites with all workloads and faults for two hours, and a search for leaks" };

    public Option<int> Seed { get; } = new("--seed") { Description = "The seed", Required = true };

    /// <summary>Command line that repeats a world.</summary>
    public static string ReplayLine(WorldOptions options, string verb = ReplayVerb.Name) =>
        $"dotnet run --project tests/Worlds -c Release -- {verb} --seed {options.Seed}"
        + (options.Only.Count == 0 ? "" : $" --only {string.Join(',', options.Only)}")
        + (options.Storm is { } storm ? string.Create(CultureInfo.InvariantCulture, $" --storm {storm.TotalSeconds}") : "")
        + (options.Trucks == 0 ? "" : $" --trucks {options.Trucks}")
        + (options.IsSoak ? " --soak" : "")
        + (options.Without.Count == 0 ? "" : $" --without {string.Join(',', options.Without)}");

    /// <summary>Makes a verb with these options and its own.</summary>
    public System.CommandLine.Command Verb(string name, string description, Func<ParseResult, int> execute, params Option[] own)
    {
        var command = new System.CommandLine.Command(name, description);
        foreach (var option in own.Concat([_only, _without, _storm, _trucks, _soak]))
        {
            command.Options.Add(option);
        }

        command.SetAction(execute);
        return command;
    }

    public WorldOptions Read(ParseResult parse) => Read(parse, parse.GetValue(Seed));

    public WorldOptions Read(ParseResult parse, int seed) => new(seed)
    {
        Only = parse.GetValue(_only)?.Split(',') ?? [],
        Without = parse.GetValue(_without)?.Split(',') ?? [],
        Trucks = parse.GetValue(_trucks),
        IsSoak = parse.GetValue(_soak),
        Storm = parse.GetValue(_storm) is { } seconds ? TimeSpan.FromSeconds(seconds) : null,
    };
}
