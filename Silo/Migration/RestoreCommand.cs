using System.CommandLine;
using System.Globalization;
using Bayou.Gateway.JetStream.Backups;
using Bayou.Grains.Backups;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;

namespace Bayou.Silo.Migration;

/// <summary><c>bayou restore</c>: creates a server's store from a backup.</summary>
internal static class RestoreCommand
{
    public const string Name = "restore";

    private static readonly Option<string> FromOption = new("--from")
    {
        Description = "The backup; - for standard input.",
        HelpName = "file",
        Required = true,
    };

    private static Command Command => new(
        Name,
        """
        Create a store from a backup that "bayou backup" has written.

        Add the options of the server that will use the new store: -c or -sc for its configuration, -cid for the cluster id, and
        -dir for the directory to create.
        """)
    {
        FromOption,
    };

    /// <summary>Returns the exit code: 0, or 1 for a backup that cannot be restored, or 2 for a wrong command line.</summary>
    public static Task<int> RunAsync(IReadOnlyList<string> arguments, ConfigurationEnvironment environment, TextWriter output, TextWriter error) =>
        StoreCommand.RunAsync(Command, arguments, environment, output, error, (parsed, options) => RestoreAsync(parsed.GetValue(FromOption)!, options, output));

    private static async Task RestoreAsync(string file, ServerOptions options, TextWriter output)
    {
        await using var source = file == "-" ? Console.OpenStandardInput() : File.OpenRead(file);
        var backup = new BackupReader(source);
        await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"Backup of cluster id \"{backup.ClusterId}\", of {backup.TakenAt:u}"));
        if (backup.ClusterId != options.Streaming.ClusterId)
        {
            throw new IOException($"The server's cluster id would be \"{options.Streaming.ClusterId}\": configure the same one (-cid).");
        }

        await using var target = await ImportTargets.CreateAsync(options);
        var (restored, guessed) = (default(BackupSummary), new List<string>());
        await NewStore.FillAsync(target, options, writer => restored = writer.Restore(backup, stream =>
        {
            guessed.Add(stream);
            return GuessedSettings.Of(stream, Math.Min(options.Replicas, 1 + (options.Peers?.Peers.Count ?? 0)), backup.TakenAt);
        }));
        await output.WriteLineAsync($"Restored into {options.StoreLocation}. Channels: {restored.Channels}, messages: {restored.Messages}");
        foreach (var stream in guessed)
        {
            await output.WriteLineAsync(
                $"Stream {stream}: an older version made the backup, and left out its settings. Set its subjects and limits with \"nats stream edit\".");
        }
    }
}
