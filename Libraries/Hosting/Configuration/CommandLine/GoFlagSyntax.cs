using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.CommandLine;

/// <summary>
/// Reader for flags as Go programs take them: <c>-x</c> is <c>--x</c>; a switch takes no argument but may have <c>=false</c>; every other flag takes
/// the next argument, whatever that looks like (<c>-p -1</c>); <c>--</c> ends the flags.
/// </summary>
internal static class GoFlagSyntax
{
    /// <summary>Parses the arguments; those that are not valid flags are reported in <paramref name="errors"/>.</summary>
    public static List<FlagUse> Read(IReadOnlyList<string> arguments, List<string> errors)
    {
        var uses = new List<FlagUse>();
        for (var index = 0; index < arguments.Count; index++)
        {
            var argument = WithPlainDash(arguments[index]);
            if (argument == "--")
            {
                errors.AddRange(arguments.Skip(index + 1).Select(Unrecognized));
                break;
            }

            if (argument.Length < 2 || argument[0] != '-')
            {
                errors.Add(uses.LastOrDefault() is { Flag.IsSecret: true } secret
                    ? $"unknown argument after {secret.Spelling}: put a value with spaces in quotes"
                    : Unrecognized(argument));
                continue;
            }

            var (spelling, value) = Split(argument);
            if (FlagTable.Find(spelling.TrimStart('-')) is not { } flag || spelling.StartsWith("---", StringComparison.Ordinal))
            {
                var meant = Spelling.Nearest(spelling.TrimStart('-'), FlagTable.All.SelectMany(static known => known.Names));
                errors.Add($"unknown flag {spelling}{Spelling.Hint(meant is null ? null : HelpText.Dashed(meant))}");
            }
            else if (flag.IsSwitch)
            {
                AddSwitch(new FlagUse(flag, spelling, value ?? "true"), uses, errors);
            }
            else if (value is not null)
            {
                uses.Add(new FlagUse(flag, spelling, value));
            }
            else if (++index < arguments.Count)
            {
                uses.Add(new FlagUse(flag, spelling, arguments[index]));
            }
            else
            {
                errors.Add($"{spelling} needs an argument: {spelling} <{flag.Argument}>");
            }
        }

        return uses;
    }

    /// <summary>Restores a plain dash, since web pages and word processors turn the dashes before a flag into a longer one.</summary>
    private static string WithPlainDash(string argument) => argument is ['–' or '—' or '−', .. var rest] ? "-" + rest : argument;

    private static (string Spelling, string? Value) Split(string argument)
    {
        var separator = argument.IndexOf('=', StringComparison.Ordinal);
        return separator < 0 ? (argument, null) : (argument[..separator], argument[(separator + 1)..]);
    }

    private static void AddSwitch(FlagUse use, List<FlagUse> uses, List<string> errors)
    {
        switch (use.Value)
        {
            case "1" or "t" or "T" or "true" or "TRUE" or "True":
                uses.Add(use with { Value = "true" });
                break;
            case "0" or "f" or "F" or "false" or "FALSE" or "False":
                uses.Add(use with { Value = "false" });
                break;
            default:
                errors.Add($"{use.Spelling} must be true or false, not \"{use.Value}\"");
                break;
        }
    }

    public static string Unrecognized(string argument) => $"unknown command or argument \"{argument}\"";
}

/// <summary>A flag as it was given.</summary>
/// <param name="Flag">The flag's definition.</param>
/// <param name="Spelling">How it was written, with its dashes.</param>
/// <param name="Value">Its argument; <c>true</c> or <c>false</c> for a switch.</param>
internal sealed record FlagUse(Flag Flag, string Spelling, string Value);
