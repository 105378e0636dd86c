using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Bayou.Hosting.Configuration;
using Bayou.Silo.Commands;

namespace Bayou.Silo.StoreCommands;

/// <summary>The command line of <c>bayou import</c>: its own options, and those of the server that is to run on what was imported.</summary>
internal sealed record ImportArguments
{
    private static readonly Option<string[]> FromOption = new("--from")
    {
        Description = "Directory to import: the store_dir of nats-server, or the dir of a streaming server. It is not changed. "
            + "Repeat it for each server of a JetStream cluster.",
        HelpName = "dir",
    };

    private static readonly Option<string?> FromSqlOption = new("--from-sql")
    {
        Description = "PostgreSQL database of the SQL store to import, as in sql_source of the old server. It is not changed. "
            + "A password may be in the environment (PGPASSWORD) or in a file (PGPASSFILE).",
        HelpName = "source",
    };

    private static readonly Option<string?> RegionOption = new("--region")
    {
        Description = "Import only the streams of this cluster of a super-cluster of nats-servers. Give a --from for each server of all its clusters.",
        HelpName = "name",
    };

    private static readonly Option<string?> RaftLogOption = new("--raft-log")
    {
        Description = "Directory of the Raft log, the log_path of the old server, if it was part of a cluster.",
        HelpName = "dir",
    };

    private static readonly Option<string?> KeyFileOption = new("--encryption-key")
    {
        Description = $"File with the key of an encrypted store. Default: {ServerConfiguration.KeyVariable} in the environment.",
        HelpName = "file",
    };

    private static readonly Option<uint?> CrcPolynomialOption = new("--file_crc_poly")
    {
        Description = "file_crc_poly of the old server, if it had one: a number, or 0x and hexadecimal digits.",
        HelpName = "number",
        CustomParser = ParsePolynomial,
    };

    private static readonly Option<bool> DryRunOption = new("--dry-run") { Description = "Show what would be imported, and write nothing." };

    private static readonly Option<bool> SkipDamagedOption = new("--skip-damaged")
    {
        Description = "Import the readable part of a damaged store, which is refused otherwise.",
    };

    private static readonly Option<bool> NotEncryptedOption = new("--not-encrypted")
    {
        Description = "Import payloads unchanged, even if some look encrypted.",
    };

    private static readonly RootCommand Root = MakeRoot();

    /// <summary>Directory of a file store; null if the store is in a database.</summary>
    public string? From => Directories is [var first, ..] ? first : null;

    /// <summary>The same, followed by the directories of the other servers of a JetStream cluster.</summary>
    public IReadOnlyList<string> Directories { get; init; } = [];

    /// <summary>Where the database of a SQL store is; null if the store is in files.</summary>
    public string? FromSql { get; init; }

    public string? Region { get; init; }

    public string? RaftLog { get; init; }

    public string? KeyFile { get; init; }

    public uint? CrcPolynomial { get; init; }

    public bool DryRun { get; init; }

    public bool SkipDamaged { get; init; }

    public bool NotEncrypted { get; init; }

    /// <summary>Command line of the server: its configuration file, directory, cluster id and so on.</summary>
    public required IReadOnlyList<string> ServerArguments { get; init; }

    /// <summary>Parses the arguments; null after help or errors were printed.</summary>
    public static ImportArguments? Read(IReadOnlyList<string> arguments, TextWriter output, TextWriter error, out int exitCode)
    {
        var parsed = Root.Parse([ImportCommand.Name, .. arguments], new ParserConfiguration { EnablePosixBundling = false, ResponseFileTokenReplacer = null });
        if (parsed.Action is not null || parsed.Errors.Count > 0)
        {
            if (parsed.Errors.Count > 0)
            {
                UsageErrors.Write(parsed, error);
                exitCode = 2;
            }
            else
            {
                exitCode = parsed.Invoke(new InvocationConfiguration { Output = output, Error = error });
            }

            return null;
        }

        exitCode = 0;
        return new ImportArguments
        {
            Directories = parsed.GetValue(FromOption) ?? [],
            FromSql = parsed.GetValue(FromSqlOption),
            Region = parsed.GetValue(RegionOption),
            RaftLog = parsed.GetValue(RaftLogOption),
            KeyFile = parsed.GetValue(KeyFileOption),
            CrcPolynomial = parsed.GetValue(CrcPolynomialOption),
            DryRun = parsed.GetValue(DryRunOption),
            SkipDamaged = parsed.GetValue(SkipDamagedOption),
            NotEncrypted = parsed.GetValue(NotEncryptedOption),
            ServerArguments = parsed.UnmatchedTokens,
        };
    }

    private static RootCommand MakeRoot()
    {
        var command = new Command(
            ImportCommand.Name,
            """
            Create a store from that of a stopped nats-server or nats-streaming-server: its directory (--from) or database (--from-sql).

            Add the options of the server that will use the new store: -c or -sc for its configuration, whose limits apply, -cid for the
            cluster id, and -dir for the directory to create, or -st sql with a database.
            """)
        {
            TreatUnmatchedTokensAsErrors = false,
        };
        foreach (
            var option in (Option[])[FromOption, FromSqlOption, RegionOption, RaftLogOption, KeyFileOption, CrcPolynomialOption, DryRunOption,
                SkipDamagedOption, NotEncryptedOption])
        {
            command.Options.Add(option);
        }

        command.Validators.Add(static result =>
        {
            if ((result.GetResult(FromOption) is null) == (result.GetResult(FromSqlOption) is null))
            {
                result.AddError("Say what to import: a file store with --from, or a SQL store with --from-sql.");
            }
        });

        var root = new RootCommand();
        root.Subcommands.Add(command);
        return root;
    }

    private static uint? ParsePolynomial(ArgumentResult argument)
    {
        var text = argument.Tokens[0].Value;
        var isHexadecimal = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        if (uint.TryParse(
            isHexadecimal ? text[2..] : text,
            isHexadecimal ? NumberStyles.AllowHexSpecifier : NumberStyles.None,
            CultureInfo.InvariantCulture,
            out var polynomial))
        {
            return polynomial;
        }

        argument.AddError($"\"{text}\" is no polynomial.");
        return null;
    }
}
