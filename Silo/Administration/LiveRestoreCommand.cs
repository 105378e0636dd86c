using System.CommandLine;
using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Restores;
using Bayou.Silo.BackupPlaces;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou restore --server</c>: restores streams from a backup into a running server or cluster.</summary>
internal sealed class LiveRestoreCommand(AdminConsole console)
{
    public const string Name = "restore";

    private readonly BackupPlace _place = new();
    private readonly Option<string> _from = new("--from")
    {
        Description = "File, directory, or s3://bucket/folder that \"bayou backup\" has written",
        HelpName = "place",
        Required = true,
    };
    private readonly Option<bool> _skip = new("--skip-existing") { Description = "Leave out the streams that the cluster has, instead of refusing" };

    /// <summary>Whether a command line names a running server. The other form takes a server's own flags, where <c>-s</c> is the syslog.</summary>
    public static bool Handles(IReadOnlyList<string> args) => args is [Name, ..] && args.Index().Any(word =>
        word.Item.Split('=')[0] is "--server" or "--context" || (word.Item == "-s" && word.Index + 1 < args.Count && !args[word.Index + 1].StartsWith('-')));

    public Command Create()
    {
        var command = console.Extend(new Command(Name, "Restore streams and channels: with --server into a running cluster, else into a new store")
        {
            _from, _skip, console.DryRun,
        });
        _place.AddTo(command);
        command.SetAction((parse, cancellation) => console.RunAsync(parse, "Not restored", client => RestoreAsync(parse, client, cancellation)));
        return command;
    }

    /// <summary>Says what to do about streams that the server makes again as soon as they are deleted.</summary>
    private static string[] AdviseOn(SavedGeneration existing) => existing.Streams.Where(ServerStreams.IsOwn).Take(20).ToList() is [_, ..] own
        ? [$"Not restored: {string.Join(", ", own)}. The server makes these itself, so keep devices away and take \"forward\" out before you delete them."]
        : [];

    /// <summary>The log of MQTT keeps messages only for the sessions that are there when the first device connects.</summary>
    private static IEnumerable<string> FindLogsWithoutSessions(SavedGeneration restored) => restored.Streams
        .Where(log => log.EndsWith(ServerStreams.MqttLog, StringComparison.Ordinal)
            && !restored.Streams.Contains(log[..^ServerStreams.MqttLog.Length] + ServerStreams.MqttSessions))
        .Select(static log => $"Stream {log} comes back without its sessions, and will drop the messages that no present session waits for.");

    private async Task<int> RestoreAsync(ParseResult parse, AdminClient client, CancellationToken cancellation)
    {
        var from = parse.GetValue(_from)!;
        using var folder = BackupPlace.IsRepository(from, console.Files) ? BackupPlace.Open(from, console.Files, cancellation) : null;
        await using var file = folder is null && from != "-" ? console.Files.OpenRead(from) : null;
        var chosen = folder is not null ? await _place.SelectAsync(parse, folder)
            : file is { CanSeek: true } ? _place.Select(parse, BackupFile.Open(file, Path.GetFileName(from)))
            : throw new IOException("The backup is checked before anything is changed, and so read twice. Save it to a file, and name that.");
        var plan = await RestorePlan.MakeAsync(chosen, new RemoteBackupSource(client, cancellation), parse.GetValue(_skip));
        var (missing, existing) = (plan.Missing, plan.Existing);
        if (existing.Streams.Count > 0 && !parse.GetValue(_skip))
        {
            throw new IOException(
                $"The cluster has {string.Join(", ", existing.Streams.Take(20))}{(existing.Streams.Count > 20 ? " and more" : "")}, and nothing was changed. "
                + string.Join('\n', ["Delete what is to be replaced, or add --skip-existing.", .. AdviseOn(existing)]));
        }

        plan.RequireFreeSubjects();
        string[] warnings = [.. plan.FindUnservedCopies(), .. FindLogsWithoutSessions(missing), .. AdviseOn(existing)];

        // Keys and limits are the server's to check.
        using var check = new RestoreCheck(new RestoreTarget(console.Time.GetUtcNow()));
        await BackupPlace.RequireWholeAsync(missing, check, console.Output);
        await console.Output.WriteLineAsync(
            $"Backup {missing.Name}. To restore: {missing.Streams.Count}, left out: {existing.Streams.Count}", CancellationToken.None);
        await console.Errors.WriteAsync(BackupPlace.Show(missing.Remarks) + BackupPlace.Show([.. warnings, .. check.ClosedCopies]), CancellationToken.None);
        foreach (var step in plan.Steps)
        {
            await console.Output.WriteAsync(string.Concat(parse.GetValue(console.DryRun)
                ? step.Select(static stream => $"Would restore {PayloadText.Escape(stream.Streams[0])}.\n")
                : (await StreamUpload.SendAsync(client, step, cancellation)).Select(static answer => AdminTables.Action(answer.Content))),
                CancellationToken.None);
        }

        return AdminExitCode.Done;
    }
}
