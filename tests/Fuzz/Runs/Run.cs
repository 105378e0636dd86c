using System.Diagnostics;

namespace Bayou.Fuzz.Runs;

/// <summary>Plays rounds, seed after seed, and reports the first finding of each kind with all that is needed to repeat it.</summary>
internal sealed class Run(ITrial trial, RunPlan plan, Action<string> print)
{
    private readonly Stopwatch _clock = new();
    private readonly List<string> _reports = [];
    private readonly SortedDictionary<string, int> _kinds = new(StringComparer.Ordinal);
    private int _rounds;

    /// <summary>How often each thing happened in all rounds.</summary>
    public SortedDictionary<string, int> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>Returns a report for each kind of finding.</summary>
    public async Task<IReadOnlyList<string>> RunAsync(CancellationToken cancellation)
    {
        // A client blocks a thread while its socket is full.
        ThreadPool.SetMinThreads(32, 32);
        for (var seed = plan.Seed; GoesOn(cancellation); seed++)
        {
            await using var servers = new Servers(plan.Servers, trial.SetupOf(seed));
            await servers.StartAsync();
            _clock.Start();
            print($"Seed {seed}: {servers.Setup}");
            var round = seed == plan.Seed ? plan.FirstRound : 1;
            while (await PlayAsync(servers, seed, round++) && round <= trial.RoundsPerSeed && GoesOn(cancellation))
            {
                // Until the seed has had its rounds, or its servers are broken.
            }
        }

        print($"{_rounds} rounds in {_clock.Elapsed.TotalSeconds:0} s: {string.Join(", ", Counts.Select(static count => $"{count.Key} {count.Value}"))}");
        print(_kinds.Count == 0 ? "Nothing was found." : string.Join('\n', _kinds.Select(static kind => $"{kind.Value,5} x {kind.Key}")));
        return _reports;
    }

    private bool GoesOn(CancellationToken cancellation) => _rounds < plan.Rounds && _clock.Elapsed < plan.Duration && !cancellation.IsCancellationRequested;

    /// <summary>Plays a round; false if the servers are of no use after it.</summary>
    private async Task<bool> PlayAsync(Servers servers, int seed, int round)
    {
        _rounds++;
        var (findings, counts) = await trial.PlayAsync(servers, new Dice(seed, round), plan);
        foreach (var (name, count) in counts)
        {
            Counts[name] = Counts.GetValueOrDefault(name) + count;
        }

        foreach (var finding in findings)
        {
            if ((_kinds[finding.Kind] = _kinds.GetValueOrDefault(finding.Kind) + 1) > 1)
            {
                continue;
            }

            var head = $"FOUND after {_clock.Elapsed.TotalSeconds:0} s, with --seed {seed} --round {round} --servers {plan.Servers}: {finding.Kind}";
            _reports.Add($"{head}\n{finding.Details}\nSetup: {servers.Setup}\n{finding.History}\n");
            print(_reports[^1]);
            if (plan.Logs is { } folder)
            {
                var path = Path.Combine(Directory.CreateDirectory(folder).FullName, $"{seed}-{round}");
                await File.WriteAllTextAsync($"{path}-{_reports.Count}.txt", _reports[^1]);
                await File.WriteAllTextAsync($"{path}.log", servers.Logs);
            }
        }

        return !findings.Any(static finding => finding.IsFatal);
    }
}
