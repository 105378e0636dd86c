using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Bayou.Load.Nats;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;
using Bayou.Load.SideBySide;
using Bayou.Load.Stan;
using static Bayou.Load.SideBySide.Target;

namespace Bayou.Load.Verbs;

/// <summary>Starts Bayou and nats-server itself, and prints the figures in which the two are close, or nats-server is ahead. No rate has a warm-up.</summary>
public sealed partial class TableVerb
{
    private const double Mebibyte = 1 << 20;

    private static readonly string[] AllParts = ["one", "first", "three", "tmpfs", "copy", "start", "regions", "subscriptions", "neighbours"];
    private static readonly string[] AllRows = [.. NeighbourRow.All.Select(static row => row.Name)];

    private readonly Option<string> _bayou = new("--bayou") { Description = "The program, as it is published", Required = true };
    private readonly Option<string> _peer = new("--peer")
    {
        Description = "nats-server; BAYOU_NATS_SERVER if not given, else the one on the path",
        DefaultValueFactory = _ => Environment.GetEnvironmentVariable("BAYOU_NATS_SERVER") is { Length: > 0 } named ? named : "nats-server",
    };

    private readonly Option<bool> _always = new("--always") { Description = "Give the peer sync_interval: always" };
    private readonly Option<string?> _nats = new("--nats") { Description = "The nats command, for its benchmark" };
    private readonly Option<FileInfo?> _archive = new("--archive") { Description = "The archive of a release, for its size" };
    private readonly Option<string> _tmpfs = new("--tmpfs") { Description = "A folder in memory, for that part", DefaultValueFactory = _ => "/dev/shm" };
    private readonly Option<int> _pairs = new("--repeat") { Description = "Pairs of runs", DefaultValueFactory = _ => 7 };
    private readonly Option<double> _scale =
        new("--scale") { Description = "Share of the 1 GiB, 2,000 streams, 100,000 subscriptions and data of neighbours", DefaultValueFactory = _ => 1 };

    private readonly Option<string[]> _parts =
        new("--parts") { Description = "Parts to run", AllowMultipleArgumentsPerToken = true, DefaultValueFactory = _ => AllParts };

    private readonly Option<string[]> _rows =
        new("--rows") { Description = "Rows of the part neighbours", AllowMultipleArgumentsPerToken = true, DefaultValueFactory = _ => AllRows };

    private readonly Option<int> _seconds = new("--seconds") { Description = "Time of each of these rows", DefaultValueFactory = _ => 10 };

    public static Command Create()
    {
        var verb = new TableVerb();
        var command = new Command("table", "Start Bayou and nats-server, and print waiting publishers, memory, starts and neighbours side by side")
        {
            verb._bayou, verb._peer, verb._always, verb._nats, verb._archive, verb._tmpfs, verb._pairs, verb._scale,
            verb._parts.AcceptOnlyFromAmong(AllParts), verb._rows.AcceptOnlyFromAmong(AllRows), verb._seconds,
        };
        command.SetAction(verb.Execute);
        return command;
    }

    private static RunResult Run(Servers servers, string scenario) => ScenarioRunner.RunOnce(Comparison.Parse(scenario).A.Scenario, servers.Context, scenario);

    private static double RateOf(RunResult run) => run.Metrics[0].Value;

    private static string ReadOutput(string program, params string[] arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { UseShellExecute = false, RedirectStandardOutput = true, RedirectStandardError = true })!;
        var errors = process.StandardError.ReadToEndAsync();
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 ? output : throw new LoadException($"{program} has failed: {errors.GetAwaiter().GetResult()}");
    }

    [GeneratedRegex(@"(?<rate>[\d,]+) msgs/sec", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex BenchRate { get; }

    private static void MeasureOne(Scoreboard board, (MeasuredProgram Bayou, MeasuredProgram Peer) programs, string? nats)
    {
        using Servers bayou = Servers.Start(programs.Bayou), peer = Servers.Start(programs.Peer);
        AddMemory("idle memory, 20 s after the start, MiB", TimeSpan.FromSeconds(20), 80);
        AddRate("one waiting publisher, memory", "js-pub --sync --storage memory -n 10000", 1.2);
        AddRate("one waiting publisher, persist_mode async", "js-pub --sync --async -n 10000", 1.2);
        AddRate("one waiting kv-put, memory", "kv-put --sync --storage memory -n 10000", 1.2);
        AddRate("ten waiting publishers, file", "js-pub --sync -p 10 -n 15000", 0.8);
        var single = board.InTurn((bayou, peer), servers => Run(servers, "js-pub --sync -n 2000")["p50"]
            + (servers == peer ? DiskProbe.Run(Path.GetTempPath(), count: 500, sizeBytes: 4096)["p50"] : 0));
        board.AddRatio("one waiting publisher, file, median us; for the peer plus a sync", single, static time => time, AtMost(1));
        if (nats is null)
        {
            board.AddGap("nats bench pub, msg/s", "needs --nats");
        }
        else
        {
            var rates = board.InTurn((bayou, peer), servers => double.Parse(
                BenchRate.Match(ReadOutput(nats, "-s", $"{servers.Url}", "bench", "pub", "load", "--no-progress", "--msgs", "1000000")).Groups["rate"].Value,
                CultureInfo.InvariantCulture));
            board.AddRatio("nats bench pub, msg/s", rates, static rate => rate, AtLeast(1));
        }

        AddMemory("memory a minute after load, MiB", TimeSpan.FromMinutes(1), 130);

        void AddRate(string name, string scenario, double target) =>
            board.AddRatio($"{name}, msg/s", board.InTurn((bayou, peer), servers => Run(servers, scenario)), RateOf, AtLeast(target));

        void AddMemory(string name, TimeSpan rest, double target)
        {
            Thread.Sleep(rest);
            board.AddFigure(name, bayou.Processes.ResidentBytes() / Mebibyte, peer.Processes.ResidentBytes() / Mebibyte, AtMost(target));
        }
    }

    private static void MeasureRegions(Scoreboard board, (MeasuredProgram Bayou, MeasuredProgram Peer) programs)
    {
        using Servers bayou = Servers.StartRegions(programs.Bayou), peer = Servers.StartRegions(programs.Peer);
        foreach (var scenario in (string[])["pubsub -n 2000000 -s 16", "pubsub -n 250000 -s 1024", "request -n 10000"])
        {
            board.AddRatio($"between regions, {scenario}, msg/s", board.InTurn((bayou, peer), servers => Run(servers, scenario)), RateOf, AtLeast(1.5));
        }
    }

    private static void MeasureFirstRequests(Scoreboard board, (MeasuredProgram Bayou, MeasuredProgram Peer) programs)
    {
        var runs = board.InTurn(programs, static program =>
        {
            using var servers = Servers.Start(program);
            return FirstRequestsVerb.TimeSlowest(servers.Url);
        });
        var (bayou, peer) = (Statistics.Median(runs.Select(static run => run.Bayou)), Statistics.Median(runs.Select(static run => run.Peer)));
        board.AddFigure("slowest of the first requests, ms", bayou, peer, AtMost(25));
    }

    private static void MeasureHundred(Scoreboard board, (MeasuredProgram Bayou, MeasuredProgram Peer) programs)
    {
        var runs = board.InTurn(programs, static program =>
        {
            using var servers = Servers.Start(program);
            return Run(servers, "js-pub --sync -p 100 -n 30000");
        });
        board.AddRatio("just started, a hundred waiting publishers, msg/s", runs, RateOf, AtLeast(1.1));
    }

    private static void MeasureThree(Scoreboard board, (MeasuredProgram Bayou, MeasuredProgram Peer) programs)
    {
        var runs = board.InTurn(programs, static program =>
        {
            using var servers = Servers.Start(program, count: 3);
            return RunThree(servers);
        });
        board.AddRatio("three replicas, first 200,000 of 1 KiB, msg/s", runs, static run => RateOf(run.First), AtLeast(1.2));
        board.AddRatio("three replicas, ten waiting publishers, msg/s", runs, static run => RateOf(run.Ten), AtLeast(0.7));
        board.AddRatio("their 99th percentile, us", runs, static run => run.Ten["p99"], AtMost(1.5));
    }

    /// <summary>The same where a sync costs nothing, so that only the processors count.</summary>
    private static void MeasureThreeInMemory(Scoreboard board, (MeasuredProgram Bayou, MeasuredProgram Peer) programs, string tmpfs)
    {
        var runs = board.InTurn(programs, program =>
        {
            using var servers = Servers.Start(program, count: 3, parent: tmpfs);
            return RunThree(servers);
        });
        board.AddRatio("on tmpfs, first 200,000 of 1 KiB, msg/s", runs, static run => RateOf(run.First), AtLeast(1.2));
        board.AddRatio("on tmpfs, ten waiting publishers, msg/s", runs, static run => RateOf(run.Ten), AtLeast(1.1));
        board.AddRatio("their 99th percentile, us", runs, static run => run.Ten["p99"], AtMost(1));
    }

    private static (RunResult First, RunResult Ten) RunThree(Servers servers)
    {
        Recovery.AwaitPlacement(servers);
        return (Run(servers, "js-pub --replicas 3 -s 1024 -n 200000"), Run(servers, "js-pub --replicas 3 --sync -p 10 -n 10000"));
    }

    /// <summary>As <c>connect</c> does it: clients with 1,000 subscriptions each, and ten subscriptions on each channel.</summary>
    private static void MeasureSubscriptions(Scoreboard board, MeasuredProgram program, int count)
    {
        using var servers = Servers.Start(program, settings: "streaming { cluster_id: load, store_limits { max_channels: 0 } }");
        var (before, sessions, inbox) = (servers.Processes.PrivateBytes(), new List<StanSession>(), UniqueName.Inbox());
        for (var i = 0; i < count; i++)
        {
            if (i % 1000 == 0)
            {
                SessionKeeper.Keep(sessions, sessions.Count == 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(1));
                sessions.Add(StanSession.Open(NatsConnection.Open(servers.Url, "load-client", TimeSpan.FromMinutes(1), readBuffer: 2048), "load", $"c{i}"));
                sessions[^1].Connection.Subscribe(inbox);
            }

            sessions[^1].Subscribe($"channel.{i % Math.Max(1, count / 10)}", inbox, maxInFlight: 1024, StartPosition.NewOnly);
        }

        SessionKeeper.Keep(sessions, TimeSpan.FromSeconds(45));
        board.AddFigure($"a STAN subscription, of {count:N0}, KB", (servers.Processes.PrivateBytes() - before) / 1000.0 / count, peer: null, AtMost(4));
        sessions.ForEach(static session => session.Connection.Dispose());
    }

    private int Execute(ParseResult parse)
    {
        var (board, scale) = (new Scoreboard(Math.Max(1, parse.GetValue(_pairs))), parse.GetValue(_scale));
        var programs = (
            Bayou: new MeasuredProgram(parse.GetRequiredValue(_bayou)),
            Peer: new MeasuredProgram(parse.GetRequiredValue(_peer), parse.GetValue(_always)));
        var (bytes, streams) = ((long)(scale * (1 << 30)), (int)(scale * 2000));
        Console.Out.WriteLine($"The peer is {ReadOutput(programs.Peer.Path, "-v").Trim()}.");
        foreach (var part in parse.GetRequiredValue(_parts))
        {
            switch (part)
            {
                case "one":
                    MeasureOne(board, programs, parse.GetValue(_nats));
                    break;
                case "first":
                    MeasureFirstRequests(board, programs);
                    MeasureHundred(board, programs);
                    break;
                case "three":
                    MeasureThree(board, programs);
                    break;
                case "tmpfs":
                    MeasureThreeInMemory(board, programs, parse.GetRequiredValue(_tmpfs));
                    break;
                case "regions":
                    MeasureRegions(board, programs);
                    break;
                case "neighbours":
                    NeighbourTable.Measure(board, programs, parse.GetRequiredValue(_rows), TimeSpan.FromSeconds(Math.Max(1, parse.GetValue(_seconds))), scale);
                    break;
                case "copy":
                    AddOnce($"{bytes >> 20:N0} MiB to an empty server, s", program => Recovery.TimeCopy(program, bytes));
                    break;
                case "start":
                    AddOnce($"start of three with {streams:N0} streams, s", program => Recovery.TimeStart(program, streams));
                    break;
                default:
                    MeasureSubscriptions(board, programs.Bayou, Math.Max(1, (int)(scale * 100_000)));
                    break;
            }
        }

        if (parse.GetValue(_archive) is { } archive)
        {
            if (new FileInfo(programs.Bayou.Path) is { Exists: true, LinkTarget: null } file)
            {
                board.AddFigure("the program, MB", file.Length / 1e6, peer: null, AtMost(251));
            }

            board.AddFigure("the program, packed, MB", archive.Length / 1e6, peer: null, AtMost(99.5));
        }
        else
        {
            board.AddGap("the program, packed, MB", "needs --archive");
        }

        board.Print(Console.Out);
        return 0;

        void AddOnce(string name, Func<MeasuredProgram, double> time) =>
            board.AddRatio(name, [(time(programs.Bayou), time(programs.Peer))], static seconds => seconds, AtMost(1));
    }
}
