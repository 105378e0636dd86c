using System.CommandLine;
using Bayou.Gateway.Pages.Administration;

namespace Bayou.Silo.Administration;

/// <summary>Options whose values are those of an enum in a query, written with the server's words for them.</summary>
internal static class ChoiceOptions
{
    public static Option<string?> AcceptOnly<T>(this Option<string?> option, T[] choices)
        where T : struct, Enum => option.AcceptOnlyFromAmong([.. choices.Select(static choice => RequestText.NameOf(choice))]);

    /// <summary>Null if the option is not given.</summary>
    public static T? GetChoice<T>(this ParseResult parse, Option<string?> option)
        where T : struct, Enum => parse.GetValue(option) is { } word ? Enum.GetValues<T>().Single(choice => RequestText.NameOf(choice) == word) : null;
}
