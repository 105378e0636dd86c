using System.Net.Sockets;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Retention;

/// <summary>
/// Plays random histories on work queues and interest streams, and compares the servers with a <see cref="Ledger"/>. The histories of a round run side by side
/// and share their restarts, which are what takes time.
/// </summary>
internal sealed class RetentionModel : ITrial
{
    private const int Histories = 8;
    private const int Phases = 3;
    private const int StepsPerPhase = 14;

    public int RoundsPerSeed => 5;

    public async Task<RoundResult> PlayAsync(Servers servers, Dice dice, RunPlan plan)
    {
        List<History> all = [];
        List<Finding> findings = [];
        HashSet<History> failed = [];
        var (number, restarts) = (dice.Between(100, 999), 0);
        try
        {
            for (var i = 0; i < Histories; i++)
            {
                var client = new Client(await servers.ConnectAsync(i % servers.Count, reconnects: true), plan.Timeout);
                all.Add(new History($"q{number}{(char)('a' + i)}", client, dice.Fork(), plan));
            }

            await EachAsync(static history => history.BeginAsync());
            var restarted = dice.Between(0, Phases - 1);
            for (var phase = 0; phase < Phases; phase++)
            {
                await EachAsync(static async history =>
                {
                    for (var step = 0; step < StepsPerPhase; step++)
                    {
                        await history.StepAsync();
                    }
                });
                var restart = phase == restarted ? Restart.Draw(dice, servers.Count) : null;
                if (restart is not null)
                {
                    all.ForEach(history => history.Client.Note(restart.ToString()));
                    await servers.RestartAsync(restart);
                    restarts++;
                }

                await EachAsync(async history =>
                {
                    await history.AwaitPushesAsync(restart is null ? "requests" : "a restart");
                    await history.Client.AwaitConnectionAsync();
                    await history.AuditAsync();
                });
            }

            await EachAsync(static async history =>
            {
                await history.AwaitPullsAsync();
                await history.AuditAsync();
            });
            failed.Clear();
            await EachAsync(static history => history.EndAsync());
        }
        catch (FindingException exception)
        {
            findings.Add(exception.Finding);
        }
        catch (SocketException exception)
        {
            findings.Add(new("a server takes no connection", exception.Message) { IsFatal = true });
        }

        foreach (var history in all)
        {
            await history.Client.Connection.DisposeAsync();
        }

        var lines = string.Join("\n\n", all.Select(static history => string.Join('\n', history.Client.Lines)));
        findings.InsertRange(0, (await servers.JudgeAsync()).Select(finding => finding with { History = lines }));
        return new RoundResult(findings, [.. all.SelectMany(static history => history.Counts), new("histories", all.Count), new("restarts", restarts)]);

        // A history ends with its first finding, and the others go on.
        async Task EachAsync(Func<History, Task> play)
        {
            var playing = all.Except(failed).ToList();
            foreach (var (history, finding) in playing.Zip(await Task.WhenAll(playing.Select(history => TryAsync(history, play)))))
            {
                if (finding is not null)
                {
                    failed.Add(history);
                    findings.Add(finding);
                }
            }
        }
    }

    private static async Task<Finding?> TryAsync(History history, Func<History, Task> play)
    {
        try
        {
            await play(history);
            return null;
        }
        catch (FindingException exception)
        {
            return exception.Finding with { History = string.Join('\n', history.Client.Lines) };
        }
    }
}
