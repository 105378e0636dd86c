using System.CommandLine;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Backups;
using Bayou.Grains.Restores;
using Bayou.Records;
using Bayou.Silo.BackupPlaces;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou restore --server</c>: restores streams from a backup into a running server or cluster.</summary>
internal sealed class LiveRestoreCommand(AdminConsole console)
{
    public const string Name = "restore";

    /// <summary>In base64 this stays below the length of a request that a server takes.</summary>
    private const int PortionBytes = 45 << 10;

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

    /// <summary>Before it answers the last portion, the server reads the whole stream back and creates its consumers.</summary>
    private static TimeSpan TimeoutAfter(long sentBytes) => TimeSpan.FromMinutes(1) + TimeSpan.FromSeconds(sentBytes / 100_000);

    private static async Task<AdminAnswer> SendAsync(AdminClient client, SavedGeneration stream, CancellationToken cancellation)
    {
        await using var backup = GenerationStream.Open(stream, isStateFirst: true);
        var (id, portion) = (Chance.NewGuid().ToString("N"), new byte[PortionBytes]);
        AdminAnswer? answer = null;
        var offset = 0L;
        while (await backup.ReadAtLeastAsync(portion, PortionBytes, throwOnEndOfStream: false, cancellation) is > 0 and var count)
        {
            var request = new RestorePortion { Id = id, Offset = offset, Base64 = portion[..count] };
            answer = await client.AskAsync(Operations.Restore, request, TimeoutAfter(offset), cancellation);
            offset += count;
            if (!answer.IsSuccess)
            {
                throw new ErrorAnswerException(answer);
            }
        }

        return answer!;
    }

    private async Task<int> RestoreAsync(ParseResult parse, AdminClient client, CancellationToken cancellation)
    {
        var from = parse.GetValue(_from)!;
        using var folder = BackupPlace.IsRepository(from, console.Files) ? BackupPlace.Open(from, console.Files, cancellation) : null;
        await using var file = folder is null && from != "-" ? console.Files.OpenRead(from) : null;
        var chosen = folder is not null ? await _place.SelectAsync(parse, folder)
            : file is { CanSeek: true } ? _place.Select(parse, BackupFile.Open(file, Path.GetFileName(from)))
            : throw new IOException("The backup is checked before anything is changed, and so read twice. Save it to a file, and name that.");
        var cluster = new RemoteBackupSource(client, cancellation);
        var (missing, existing) = await chosen.CompareAsync(cluster);
        if (existing.Streams.Count > 0 && !parse.GetValue(_skip))
        {
            throw new IOException(
                $"The cluster has {string.Join(", ", existing.Streams.Take(20))}{(existing.Streams.Count > 20 ? " and more" : "")}, and nothing was changed. "
                + "Delete what is to be replaced, or add --skip-existing.");
        }

        await SubjectConflicts.RequireNoneAsync(missing, cluster);
        var unserved = await missing.FindUnservedCopiesAsync(cluster);

        // Keys and limits are the server's to check.
        using var check = new RestoreCheck(new RestoreTarget(console.Time.GetUtcNow()));
        await BackupPlace.RequireWholeAsync(missing, check, console.Output);
        await console.Output.WriteLineAsync($"Backup {missing.Name}. To restore: {missing.Streams.Count}, left out: {existing.Streams.Count}");
        await console.Errors.WriteAsync(BackupPlace.Show(missing.Remarks) + BackupPlace.Show([.. unserved, .. check.ClosedCopies]));
        foreach (var stream in missing.Split())
        {
            await console.Output.WriteAsync(parse.GetValue(console.DryRun)
                ? $"Would restore {PayloadText.Escape(stream.Streams[0])}.\n"
                : AdminTables.Action((await SendAsync(client, stream, cancellation)).Content));
        }

        return AdminExitCode.Done;
    }
}
