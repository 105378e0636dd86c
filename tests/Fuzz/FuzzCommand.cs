using System.CommandLine;
using Bayou.Fuzz.Answers;
using Bayou.Fuzz.Requests;
using Bayou.Fuzz.Retention;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz;

/// <summary>The long forms of the fuzzer, the model and the differential test.</summary>
internal static class FuzzCommand
{
    /// <summary>Whether a command line is for this command rather than for the test runner.</summary>
    public static bool Handles(IReadOnlyList<string> args) =>
        args is ["requests" or "retention" or "settings" or "sequences" or "record" or "--help" or "-h", ..];

    /// <summary>Runs a command line; 0 if nothing was found.</summary>
    public static Task<int> InvokeAsync(IReadOnlyList<string> args)
    {
        var root = new RootCommand("Tries whole servers with random requests. BAYOU_PROGRAM names another build to try.");
        root.Subcommands.Add(Create("requests", "Send requests with extreme values, let time pass, and restart", new RequestFuzzer()));
        root.Subcommands.Add(Create("retention", "Compare work queues and interest streams with a model", new RetentionModel()));
        root.Subcommands.Add(Create("sequences", "Compare publishes, pulls and acks with BAYOU_NATS_SERVER", Comparison.Live(SequenceScript.PlayAsync)));
        root.Subcommands.Add(Create("settings", "Compare odd settings with BAYOU_NATS_SERVER", Comparison.Live(SettingsScript.PlayAsync)));
        root.Subcommands.Add(new Command("record", "Record the answers of BAYOU_NATS_SERVER for the quick form"));
        root.Subcommands[^1].SetAction(static _ => Recordings.WriteAsync());
        return root.Parse(args).InvokeAsync();
    }

    private static Command Create(string name, string description, ITrial trial)
    {
        var seed = new Option<int>("--seed") { Description = "The first seed", DefaultValueFactory = static _ => Random.Shared.Next(1 << 30) };
        var minutes = new Option<double>("--minutes") { Description = "No round begins later", DefaultValueFactory = static _ => 60 };
        var servers = new Option<int>("--servers") { Description = "Number of servers", DefaultValueFactory = static _ => 1 };
        var round = new Option<int>("--round") { Description = "First round of the first seed", DefaultValueFactory = static _ => 1 };
        var rounds = new Option<int>("--rounds") { Description = "Most rounds in all", DefaultValueFactory = static _ => int.MaxValue };
        var pause = new Option<int>("--pause") { Description = "Milliseconds before each step, which leave the processors to other work" };
        var timeout = new Option<int>("--timeout") { Description = "Seconds to wait for what must come", DefaultValueFactory = static _ => 30 };
        var logs = new Option<string?>("--logs") { Description = "Folder for each finding's report and the logs of its servers" };
        var command = new Command(name, description) { seed, minutes, servers, round, rounds, pause, timeout, logs };
        servers.AcceptOnlyFromAmong("1", "3");
        command.SetAction(async (parse, cancellation) =>
        {
            var plan = new RunPlan(parse.GetValue(seed), parse.GetValue(servers), TimeSpan.FromMinutes(parse.GetValue(minutes)))
            {
                FirstRound = parse.GetValue(round),
                Rounds = parse.GetValue(rounds),
                Pause = TimeSpan.FromMilliseconds(parse.GetValue(pause)),
                Timeout = TimeSpan.FromSeconds(parse.GetValue(timeout)),
                Logs = parse.GetValue(logs),
            };
            return (await new Run(trial, plan, Console.WriteLine).RunAsync(cancellation)).Count == 0 ? 0 : 1;
        });
        return command;
    }
}
