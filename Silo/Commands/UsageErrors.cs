using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;

namespace Bayou.Silo.Commands;

/// <summary>Reports a wrong command line: the usage first, so that the error comes last, just above the prompt, where people look.</summary>
internal static class UsageErrors
{
    /// <summary>Writes the usage and the error, if the command line has one.</summary>
    public static bool TryWrite(ParseResult parsed, TextWriter errors)
    {
        // A misspelt option would be taken for a name or be published, and the argument after it would be blamed.
        var stray = parsed.Tokens.TakeWhile(static token => token.Type != TokenType.DoubleDash)
            .FirstOrDefault(static token =>
                token.Type == TokenType.Argument && token.Value is ['-', var next, ..] && (next == '-' || char.IsAsciiLetter(next)));
        if (stray is not null)
        {
            WriteHelp(parsed, errors);
            errors.WriteLine($"There is no option '{stray.Value}'. Text that begins like one comes last, behind --");
            return true;
        }

        if (parsed.Errors.Count == 0)
        {
            return false;
        }

        Write(parsed, errors);
        return true;
    }

    /// <summary>Writes the usage and the errors.</summary>
    public static void Write(ParseResult parsed, TextWriter errors)
    {
        WriteHelp(parsed, errors);
        if (parsed.Action is ParseErrorAction mistakes)
        {
            mistakes.ShowHelp = false;
        }

        parsed.Invoke(new InvocationConfiguration { Output = errors, Error = errors });
    }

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
