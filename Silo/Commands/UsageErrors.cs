using System.CommandLine;
using System.CommandLine.Parsing;
using Bayou.Hosting.Configuration.Language;
using Bayou.Silo.Administration;

namespace Bayou.Silo.Commands;

/// <summary>Reports a wrong command line with one line for each mistake. Only a group that lacks its command gets the whole usage.</summary>
internal static class UsageErrors
{
    /// <summary>Writes the error, if the command line has one.</summary>
    public static bool TryWrite(ParseResult parsed, TextWriter errors)
    {
        // A misspelt option would be taken for a name or be published, and the argument after it would be blamed.
        var stray = parsed.Tokens.TakeWhile(static token => token.Type != TokenType.DoubleDash)
            .FirstOrDefault(static token =>
                token.Type == TokenType.Argument && token.Value is ['-', var next, ..] && (next == '-' || char.IsAsciiLetter(next)));

        // After an unknown command, no option is known.
        var lacksCommand = parsed.CommandResult.Command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [[not '-', ..], ..];
        if (stray is not null && !lacksCommand)
        {
            // The nats command skips its question with --force.
            var names = OptionsOf(parsed.CommandResult.Command).Select(static option => option.Name).ToList();
            var meant = stray.Value is "-f" or "--force" && names.Contains("--yes") ? "--yes" : Spelling.Nearest(stray.Value, names);
            var hint = meant is null ? $". If it is a name or a message, end the line with: -- {stray.Value}" : Spelling.Hint(meant);
            errors.WriteLine($"There is no option '{stray.Value}'{hint}");
            return true;
        }

        if (parsed.Errors.Count == 0)
        {
            return false;
        }

        Write(parsed, errors);
        return true;
    }

    /// <summary>Writes the errors.</summary>
    public static void Write(ParseResult parsed, TextWriter errors)
    {
        var command = parsed.CommandResult.Command;
        if (command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [var word, ..])
        {
            var meant = Spelling.Nearest(word, command.Subcommands.Select(static known => known.Name));
            var hint = meant is null ? $". It has {string.Join(", ", command.Subcommands.Select(static known => known.Name))}." : Spelling.Hint(meant);
            hint += (command.Name, word) switch
            {
                (KeyValueCommand.Name, "edit" or "update") => " A bucket's settings are those of its stream: bayou stream edit KV_NAME",
                (ObjectCommand.Name, "edit" or "update") => " A store's settings are those of its stream: bayou stream edit OBJ_NAME",
                (StreamCommand.Name, "delete-message" or "rmm") =>
                    " One message goes with: bayou channel delete-message '*STREAM' SEQUENCE. Leave out the * if it is a channel too.",
                _ => "",
            };
            errors.WriteLine($"'{command.Name}' has no command '{word}'{hint}");
            return;
        }

        if (command.Subcommands.Count > 0)
        {
            WriteHelp(parsed, errors);
        }

        foreach (var error in parsed.Errors)
        {
            errors.WriteLine(error.SymbolResult is ArgumentResult { Tokens: [], Parent: CommandResult, Argument: var missing }
                ? $"'{command.Name}' needs <{missing.Name}>: {missing.Description}."
                : error.Message.ReplaceLineEndings(" ").Replace("\t", "", StringComparison.Ordinal));
        }
    }

    /// <summary>A command's options, with those that it has from the commands above it.</summary>
    public static IEnumerable<Option> OptionsOf(Command command) =>
        command.Options.Concat(command.Parents.OfType<Command>().SelectMany(OptionsOf).Where(static option => option.Recursive));

    private static void WriteHelp(ParseResult parsed, TextWriter errors)
    {
        var path = new List<string>();
        for (var result = parsed.CommandResult; result.Parent is CommandResult parent; result = parent)
        {
            path.Insert(0, result.Command.Name);
        }

        parsed.RootCommandResult.Command.Parse([.. path, "--help"]).Invoke(new InvocationConfiguration { Output = errors, Error = errors });
    }
}
