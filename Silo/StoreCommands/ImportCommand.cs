using System.Text;
using Bayou.Grains.Importing;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Hosting.Takeover;
using Bayou.Import;
using Bayou.Postgres.Importing;

namespace Bayou.Silo.StoreCommands;

/// <summary>
/// <c>bayou import</c>: reads the whole store of a nats-streaming-server, reports its content, and only then creates the store on which a Bayou server
/// continues. The directory of a nats-server goes to <see cref="NatsImport"/>.
/// </summary>
internal static class ImportCommand
{
    public const string Name = "import";

    private const int Refused = 1;
    private const string Prefix = "bayou import: ";

    /// <summary>Returns the exit code: 0, or 1 for an import that was refused or failed, or 2 for a wrong command line.</summary>
    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, ConfigurationEnvironment environment, TextWriter output, TextWriter error)
    {
        if (ImportArguments.Read(arguments, output, error, out var exitCode) is not { } import)
        {
            return exitCode;
        }

        var loaded = ServerConfiguration.Load(import.ServerArguments, environment);
        if (loaded.Options is null)
        {
            await output.WriteAsync(loaded.Output);
            await error.WriteAsync(loaded.ErrorOutput);
            return loaded.ExitCode;
        }

        try
        {
            var problem = await RunAsync(import, await StoreCommand.ChooseStoreAsync(loaded, error, import.DryRun), environment, output);
            if (problem is null)
            {
                return 0;
            }

            await error.WriteLineAsync(Prefix + problem);
        }
        catch (Exception exception) when (exception is SourceException or IOException or UnauthorizedAccessException or PlatformNotSupportedException)
        {
            await error.WriteLineAsync(Prefix + exception.Message);
        }

        return Refused;
    }

    /// <summary>Runs the import. Returns the reason why it is refused, also in a dry run; null on success.</summary>
    private static async Task<string?> RunAsync(
        ImportArguments import, ServerOptions options, ConfigurationEnvironment environment, TextWriter output)
    {
        if (options.Streaming.Store == StoreKind.Memory)
        {
            return "The configuration asks for a store in memory, into which nothing can be imported.";
        }

        if (import.Directories.Count > 1 || (import.From is { } from && !SourceStore.Exists(from) && StoreTakeover.FindFiles(from, options) is not null))
        {
            await NatsImport.RunAsync(import, options, import.KeyFile is null ? "" : Encoding.UTF8.GetString(KeyOf(import, environment)), output);
            return null;
        }

        if (import.Region is not null)
        {
            return "--region is for the directories of a super-cluster of nats-servers.";
        }

        await using var target = import.DryRun ? null : await ImportTargets.CreateAsync(options);
        var key = KeyOf(import, environment);
        var plan = ImportPlan.Make(report => Open(import, key, report), options.Streaming, TimeProvider.System.GetUtcNow());
        ImportReport.Write(plan, isEncrypting: options.Streaming.EncryptionKey.Length > 0, output);
        if (RefusalOf(plan, import, options, hasKey: key.Length > 0) is { } refusal)
        {
            return refusal;
        }

        if (target is null)
        {
            await output.WriteLineAsync("Nothing was written: this was a dry run");
            return null;
        }

        NewStore.RequireRoom(target, options, plan.Channels.Sum(static one => (long)one.Extent.Bytes));
        var excess = await NewStore.FillAsync(target, options, TimeProvider.System, writer => Write(plan, writer));
        await output.WriteLineAsync(string.Join('\n', [$"Imported into {options.StoreLocation}", .. excess]));
        return null;
    }

    private static string? RefusalOf(ImportPlan plan, ImportArguments import, ServerOptions options, bool hasKey) =>
        plan.Source.StillEncryptedCount > 0 && hasKey && plan.Source.DecryptedCount == 0
            ? $"The key opens none of the {plan.Source.StillEncryptedCount} encrypted messages: it is not the one that they were encrypted with."
        : plan.Source.StillEncryptedCount > 0 && !hasKey && !import.NotEncrypted
            ? $"{plan.Source.StillEncryptedCount} messages look encrypted. Give the key, in a file (--encryption-key) or in the environment "
                + $"({ServerConfiguration.KeyVariable}), or say that they are --not-encrypted."
        : plan.Source.ClusterId != options.Streaming.ClusterId
            ? $"The store's cluster id is \"{plan.Source.ClusterId}\", and the server's would be \"{options.Streaming.ClusterId}\": configure the same one "
                + "(-cid)."
        : plan.Damage.Count > 0 && !import.SkipDamaged
            ? $"The store is damaged in {plan.Damage.Count} places. Import what can be read with --skip-damaged, or mend it first."
        : plan.Overfilled.Count > 0
            ? "Messages count more bytes here if they are encrypted or come from a database, so channels would drop their oldest. "
                + "Raise max_bytes in the configuration first: "
                + $"{string.Join(", ", plan.Overfilled.Select(static one => $"to {one.NeededBytes} for {one.Channel}"))}."
        : null;

    private static byte[] KeyOf(ImportArguments import, ConfigurationEnvironment environment) => Encoding.UTF8.GetBytes(import.KeyFile is { } file
        ? environment.ReadFile(file).TrimEnd('\r', '\n')
        : environment.Variables.GetValueOrDefault(ServerConfiguration.KeyVariable, string.Empty));

    private static SourceStore Open(ImportArguments import, byte[] key, Action<Damage> report)
    {
        if (import.FromSql is { } database)
        {
            return SqlStore.Open(database, key, report);
        }

        var source = new SourceOptions { Directory = import.From!, RaftLogDirectory = import.RaftLog, EncryptionKey = key };
        return SourceStore.Open(import.CrcPolynomial is { } polynomial ? source with { CrcPolynomial = polynomial } : source, report);
    }

    private static void Write(ImportPlan plan, ImportWriter writer)
    {
        writer.ReserveNames(plan.Channels.Select(static one => one.Channel.Name));
        foreach (var client in plan.Source.Clients)
        {
            writer.AddClient(client);
        }

        foreach (var (channel, extent) in plan.Channels)
        {
            // Damage was reported when the plan was made.
            writer.AddChannel(channel, extent, static _ => { });
        }
    }
}
