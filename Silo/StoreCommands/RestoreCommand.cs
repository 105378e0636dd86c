using System.CommandLine;
using System.Globalization;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Silo.BackupPlaces;

namespace Bayou.Silo.StoreCommands;

/// <summary><c>bayou restore</c>: creates a server's store from a backup.</summary>
internal static class RestoreCommand
{
    public const string Name = "restore";

    private static readonly Option<string> FromOption = new("--from")
    {
        Description = "The backup: a file, - for standard input, a directory, or s3://bucket/folder.",
        HelpName = "place",
        Required = true,
    };

    private static Command CreateCommand(BackupPlace place) => place.AddTo(new(
        Name,
        """
        Create a store from a backup that "bayou backup" has written.

        Add the options of the server that will use the new store: -c or -sc for its configuration, -cid for the cluster id, and
        -dir for the directory to create.

        With --server, streams are restored into a running cluster instead: see "bayou restore --server URL --help".
        """)
    {
        FromOption,
    });

    /// <summary>Returns the exit code: 0, or 1 for a backup that cannot be restored, or 2 for a wrong command line.</summary>
    public static Task<int> RunAsync(
        IReadOnlyList<string> arguments, ConfigurationEnvironment environment, TextWriter output, TextWriter error, CommandEnvironment? outside = null)
    {
        outside ??= CommandEnvironment.OfProcess();
        var place = new BackupPlace();
        return StoreCommand.RunAsync(
            CreateCommand(place), arguments, environment, output, error, (parsed, options) => RestoreAsync(parsed, place, options, output, outside));
    }

    private static async Task RestoreAsync(ParseResult parsed, BackupPlace place, ServerOptions options, TextWriter output, CommandEnvironment outside)
    {
        var from = parsed.GetValue(FromOption)!;
        using var folder = BackupPlace.IsRepository(from, outside.Files) ? BackupPlace.Open(from, outside.Files, CancellationToken.None) : null;
        var generation = folder is null ? null : await place.SelectAsync(parsed, folder);
        using var check = new RestoreCheck(
            new RestoreTarget(outside.Time.GetUtcNow()) { CreateCipher = options.Streaming.CreateCipher, Streaming = options.Streaming });
        await using var file = generation is not null ? null
            : place.IsChosen(parsed) ? throw new IOException("A file is restored whole. Generations, accounts and streams are chosen in a directory or bucket.")
            : from == "-" ? Console.OpenStandardInput()
            : outside.Files.OpenRead(from);
        var backup = file is null ? null : new BackupReader(file, check: check);
        var (clusterId, takenAt) = backup is null ? (generation!.ClusterId, generation.TakenAt) : (backup.ClusterId, backup.TakenAt);
        await output.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture, $"Backup of cluster id \"{clusterId}\", of {takenAt:u}. That id is for NATS Streaming, and no cluster name."));
        if (check.FindOtherId(clusterId) is { } refusal)
        {
            throw new IOException(refusal);
        }

        // A generation may take hours to download, so all that can be refused without it comes first.
        await using var target = await outside.CreateStore(options);
        NewStore.RequireRoom(target, options, generation?.Bytes ?? (file!.CanSeek ? file.Length : 0));
        if (generation is not null)
        {
            await BackupPlace.RequireWholeAsync(generation, check, output);
        }

        await using var pieces = generation is null ? null : outside.ForBlockingReads(GenerationStream.Open(generation, isStateFirst: false));
        backup ??= new BackupReader(pieces!);
        var (restored, guessed) = (default(BackupSummary), new List<string>());
        var excess = await NewStore.FillAsync(
            target, options, outside.Time, writer => restored = writer.Restore(backup, Guess, target.NoteWritten), outside.Serializers);
        await output.WriteLineAsync($"Restored into {options.StoreLocation}. {restored.Noun}: {restored.Channels}, messages: {restored.Messages}");
        await output.WriteAsync(BackupPlace.Show([.. backup.Remarks, .. check.Remarks]) + BackupPlace.Show([.. check.Notes, .. excess]));
        foreach (var stream in guessed)
        {
            await output.WriteLineAsync(
                $"Stream {stream}: an older version made the backup, and left out its settings. Set its subjects and limits with \"nats stream edit\".");
        }

        StreamSettings Guess(string stream)
        {
            guessed.Add(stream);
            return GuessedSettings.Of(stream, Math.Min(options.Replicas, 1 + (options.Peers?.Peers.Count ?? 0)), takenAt);
        }
    }
}
