using System.Text.RegularExpressions;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Backups;

/// <summary><c>bayou backup</c> and <c>bayou restore --server</c>, for any workload. The caller makes the <see cref="Workload.Step"/>.</summary>
public static partial class BackupCommands
{
    /// <summary>Runs <c>bayou backup</c> once; null unless it reports the backup good.</summary>
    /// <param name="workload">The operator.</param>
    /// <param name="server">The process that is asked.</param>
    /// <param name="place">A name that is unique in the world.</param>
    /// <param name="keep">Generations that stay in the place; null for a file.</param>
    /// <param name="stream">As <see cref="Account.Qualify"/> gives it; null for everything.</param>
    /// <param name="killAfter">Null to let it end.</param>
    public static async Task<SavedBackup?> BackUpAsync(
        this Workload workload, Server server, string place, int? keep = null, string? stream = null, TimeSpan? killAfter = null)
    {
        await Task.WhenAll(stream is null ? server.Site.BeforeBackup.Select(static prepare => prepare()) : []);
        var (world, path, begun) = (workload.World, workload.World.Stage.PathOf(place), workload.World.Now);
        var firstKey = KeySettings.KeyIn(KeySettings.Of(server));
        List<string> line = keep is null ? ["backup", path] : ["backup", "--to", path, "--keep", $"{keep}"];
        line.AddRange(stream is null ? [] : ["--stream", stream]);
        if (stream is null)
        {
            server.Site.BeginBackup();
        }

        var result = await workload.RunCommandAsync(server, line, killAfter);
        workload.Ledger.Count($"backups: {(result.IsDone ? "good" : result.ExitCode == CommandResult.Killed ? "killed" : "failed")}");
        var generation = keep is null ? null : GenerationName().Match(result.Output).Value;
        return result.IsDone ? new SavedBackup(server.Site, place, generation, begun, world.Now, KeySettings.Of(server)) { FirstKey = firstKey } : null;
    }

    /// <summary>
    /// Runs <c>bayou restore --server</c> once, for one stream that has been deleted. Returns the messages that it reports, or else its complaint, which
    /// is null if it was killed. One that broke off may still complete, or leave an unfinished stream, which must be deleted.
    /// </summary>
    public static async Task<(long? Messages, string? Complaint)> RestoreLiveAsync(
        this Workload workload, Server server, SavedBackup backup, string stream, TimeSpan? killAfter = null)
    {
        var result = await workload.RunCommandAsync(server, [.. backup.RestoreLine(workload.World), "--stream", stream], killAfter);
        var complaint = result.IsDone || result.ExitCode == CommandResult.Killed
            ? null
            : LogWatch.KindOf(result.Errors.Replace(stream, "_", StringComparison.Ordinal));
        workload.Ledger.Count($"restores into a running site: {(result.IsDone ? "good" : complaint ?? "killed")}");
        return (result.IsDone ? CountIn(result) : null, complaint);
    }

    /// <summary>The generations that <c>--list</c> or <c>--verify</c> has printed.</summary>
    internal static List<string> GenerationsIn(CommandResult result) => [.. GenerationName().Matches(result.Output).Select(static name => name.Value)];

    private static long CountIn(CommandResult result) => long.Parse(Count().Match(result.Output).ValueSpan, provider: null);

    [GeneratedRegex(@"\d{4}-\d\d-\d\dT\d{6}Z", RegexOptions.None, 10_000)]
    private static partial Regex GenerationName();

    [GeneratedRegex(@"(?<=Messages: )\d+", RegexOptions.None, 10_000)]
    private static partial Regex Count();
}
