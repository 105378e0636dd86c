using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Operators;

/// <summary>The command <c>bayou</c>, as an operator runs it.</summary>
internal static class Commands
{
    private const int WrongCommandLine = 2;
    private const int MostTold = 300;

    /// <summary>Runs a command once, against a server if one is given. Tells its outcome, and reports a crash.</summary>
    public static async Task<CommandResult> RunCommandAsync(this Workload workload, Server? server, IReadOnlyList<string> line, TimeSpan? killAfter = null)
    {
        using var kill = new CancellationTokenSource(killAfter ?? Timeout.InfiniteTimeSpan, workload.World.Time);
        var result = await workload.World.Stage.RunAsync(server is null ? line : [.. line, .. server.AdminOptions], kill.Token);
        var name = line[0] is "backup" or "restore" ? line[0] : $"{line[0]} {line[1]}";
        var (command, said) = ($"bayou {string.Join(' ', line)}", $"{result.Errors}{result.Output}".ReplaceLineEndings(" "));
        workload.Tell($"{command}{(server is null ? "" : $" at {server}")} exits with {result.ExitCode}: {said[..Math.Min(said.Length, MostTold)]}");
        workload.Ledger.Count($"commands: {name}, {(result.IsDone ? "done" : "not done")}");
        if (result.HasCrashed)
        {
            workload.Ledger.Report($"command: {name} crashes, {LogWatch.KindOf(result.Errors)}", $"{command}: {result.Errors}");
        }
        else if (result.ExitCode == WrongCommandLine)
        {
            workload.Ledger.Report($"command: {name} refuses its command line", $"{command}: {result.Errors}");
        }

        return result;
    }
}
