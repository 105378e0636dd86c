using System.CommandLine;
using System.Globalization;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces;
using Bayou.Silo.BackupPlaces;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou backup</c>: writes what a running server or cluster holds to a file, or adds it to a repository of generations.</summary>
internal sealed class BackupCommand(AdminConsole console)
{
    public const string Name = "backup";

    private const string Dash = "-";
    private const string NoMatch = "No stream or channel has that name. One of an account is written ACCOUNT/NAME.";

    private readonly Argument<string?> _file = new("file")
    {
        Description = "File to write, which replaces an older one once it is complete; - for standard output",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string?> _channel = new("--channel", "--stream") { Description = "Channel, stream, or pattern such as orders.> (default: all)" };
    private readonly Option<string?> _to = new("--to")
    {
        Description = "Instead of a file: a directory, or s3://bucket/folder, that gets a generation with only what is new",
        HelpName = "place",
    };
    private readonly Option<int> _keep = new("--keep") { Description = "Generations that stay there", DefaultValueFactory = static _ => 24 };
    private readonly Option<string?> _list = new("--list") { Description = "List the generations in a place", HelpName = "place" };
    private readonly Option<string?> _verify = new("--verify") { Description = "Read and check a file, or all generations in a place", HelpName = "place" };
    private readonly Option<string?> _config = new("--config", "-c")
    {
        Description = "With --verify: the configuration of the server that would get the backup, for its keys and limits",
        HelpName = "file",
    };

    public Command Create()
    {
        var command = console.Extend(
            new Command(Name, "Save channels and streams for \"bayou restore\"") { _file, _channel, _to, _keep, _list, _verify, _config });
        command.Validators.Add(result =>
        {
            string?[] places = [result.GetValue(_file), result.GetValue(_to), result.GetValue(_list), result.GetValue(_verify)];
            if (places.Count(static place => place is not null) != 1)
            {
                result.AddError("Name a file, or give one of --to, --list and --verify.");
            }
            else if (result.GetValue(_config) is not null && result.GetValue(_verify) is null)
            {
                result.AddError("--config goes with --verify.");
            }
        });
        _keep.Validators.Add(static result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, CultureInfo.InvariantCulture, out var count) && count < 1)
            {
                result.AddError("--keep is at least 1.");
            }
        });
        command.SetAction((parse, cancellation) =>
            parse.GetValue(_to) is { } place ? console.RunAsync(parse, "Not saved", client => AddAsync(parse, place, client, cancellation))
            : parse.GetValue(_file) is { } file ? console.RunAsync(parse, "Not saved", client => SaveAsync(parse, file, client, cancellation))
            : parse.GetValue(_list) is { } listed ? console.RunAsync(parse, "Not read", _ => new BackupListing(console).ListAsync(listed))
            : console.RunAsync(parse, "Not read", _ => new BackupListing(console).VerifyAsync(parse.GetValue(_verify)!, parse.GetValue(_config))));
        return command;
    }

    private static bool HasFault(IEnumerable<BackupRemark> remarks) => remarks.Any(static remark => remark.IsFault);

    private bool MayHaveChannels(string file)
    {
        try
        {
            using var older = console.Files.OpenRead(file);
            return older.Length > 0 && new BackupReader(older).ReadToEnd().Channels > 0;
        }
        catch (IOException exception)
        {
            return exception is not FileNotFoundException;
        }
    }

    /// <summary>Saves the backup, and returns its reader and a line about it.</summary>
    private (BackupReader Reader, string Line) Save(Stream answer, string file, bool isOfAll)
    {
        if (file == Dash)
        {
            using var output = new StandardOutput();
            var reader = new BackupReader(answer, output);
            return reader.ReadToEnd().Channels > 0 || isOfAll || HasFault(reader.Remarks) ? (reader, "") : throw new IOException(NoMatch);
        }

        // If this fails, another backup may be writing the file, so it must stay.
        var unfinished = file + ".part";
        var created = console.Files.Create(unfinished);
        try
        {
            BackupSummary saved;
            BackupReader reader;
            using (created)
            {
                console.Files.CopyMode(file, unfinished);
                reader = new BackupReader(answer, created);
                saved = reader.ReadToEnd();
                console.Files.Sync(created);
            }

            // An older file may have the only copy of what this one lacks.
            var name = HasFault(reader.Remarks) ? file + ".incomplete" : file;
            if (saved.Channels == 0 && name == file && (!isOfAll || MayHaveChannels(file)))
            {
                throw new IOException(isOfAll ? $"There is nothing to save, and an empty backup would replace {file}." : NoMatch);
            }

            console.Files.Replace(unfinished, name);
            var place = name == file ? "" : $" as {name}";
            return (reader, $"Saved{place}. {saved.Noun}: {saved.Channels}, messages: {saved.Messages}, bytes: {saved.Bytes}\n");
        }
        catch (IOException)
        {
            console.Files.Delete(unfinished);
            throw;
        }
    }

    private async Task<int> SaveAsync(ParseResult parse, string path, AdminClient client, CancellationToken cancellation)
    {
        if (path != Dash && BackupPlace.IsRepository(path, console.Files))
        {
            throw new IOException($"{path} is no file. Generations go there with --to.");
        }

        if (path != Dash && console.Files.IsSpecial(path))
        {
            throw new IOException($"{path} is a link, a pipe or a device, which the backup would replace. Name a file, or - for standard output.");
        }

        if (parse.GetResult(_keep) is { Implicit: false })
        {
            await console.Errors.WriteLineAsync("--keep has no effect on a file. Generations are kept with --to.", CancellationToken.None);
        }

        var query = new BackupFileQuery { Channel = parse.GetValue(_channel), Partial = true };
        var (file, refusal) = await client.DownloadAsync(Operations.Backup, query, RemoteBackupSource.PinTimeout, cancellation);
        await using (file ?? throw new ErrorAnswerException(refusal!))
        {
            var (reader, line) = Save(file, path, isOfAll: query.Channel is null or ChannelPattern.All);
            await console.Output.WriteAsync(line, CancellationToken.None);
            return await ReportAsync(parse, client, reader.TakenAt, reader.Remarks, cancellation);
        }
    }

    private async Task<int> AddAsync(ParseResult parse, string place, AdminClient client, CancellationToken cancellation)
    {
        using var folder = BackupPlace.Open(place, console.Files, cancellation);
        var added = await new BackupRepository(folder).AddAsync(
            new RemoteBackupSource(client, cancellation), parse.GetValue(_channel) ?? ChannelPattern.All, parse.GetValue(_keep), console.Errors.WriteLine);
        var generation = added.Generation;
        await console.Output.WriteLineAsync(
            $"Saved generation {generation.Name}. Streams: {generation.Streams.Count}, bytes: {generation.Bytes}, written: {added.WrittenBytes}, "
            + $"generations removed: {added.Removed}", CancellationToken.None);
        var exitCode = await ReportAsync(parse, client, generation.TakenAt, generation.Remarks, cancellation);
        if (added.PruneFailure is { } failure)
        {
            await console.Errors.WriteLineAsync($"The generation is saved, but old ones were not all removed: {failure}", CancellationToken.None);
            return AdminExitCode.Refused;
        }

        return exitCode;
    }

    /// <summary>
    /// Says what the backup lacks. Tells the cluster of a whole backup of everything, for its metric. The backup is good even if that fails, as it does with an
    /// older server.
    /// </summary>
    private async Task<int> ReportAsync(
        ParseResult parse, AdminClient client, DateTimeOffset takenAt, IReadOnlyList<BackupRemark> remarks, CancellationToken cancellation)
    {
        await console.Errors.WriteAsync(BackupPlace.Show(remarks), CancellationToken.None);
        if (HasFault(remarks))
        {
            return AdminExitCode.Refused;
        }

        try
        {
            if (parse.GetValue(_channel) is null or ChannelPattern.All
                && await client.AskAsync(Operations.NoteBackup, new BackupSavedRequest { TakenAt = takenAt }, cancellation) is { IsSuccess: false } no)
            {
                await console.Errors.WriteAsync($"The metric of the backup's age stays as it was. {AdminTables.Refusal(no)}", CancellationToken.None);
            }
        }
        catch (HttpRequestException exception)
        {
            await console.Errors.WriteLineAsync($"The metric of the backup's age stays as it was. {exception.Message}", CancellationToken.None);
        }

        return AdminExitCode.Done;
    }
}
