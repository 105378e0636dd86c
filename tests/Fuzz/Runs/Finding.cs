using System.Text.RegularExpressions;

namespace Bayou.Fuzz.Runs;

/// <summary>A promise that a server has broken.</summary>
/// <param name="Kind">One line, by which a repetition is recognised.</param>
/// <param name="Details">The request, the message or the lines of the log.</param>
internal sealed partial record Finding(string Kind, string Details = "")
{
    /// <summary>The steps that led to it.</summary>
    public string History { get; init; } = "";

    /// <summary>Whether the servers are of no use for further rounds.</summary>
    public bool IsFatal { get; init; }

    /// <summary>Makes a text of bytes printable, with <c>x{70000}</c> for a long repetition.</summary>
    public static string Show(string bytes)
    {
        var folded = Repetition().Replace(bytes, static match => match.Groups["unit"].Value is var unit && unit.Length == 1
            ? $"{unit}{{{match.Length}}}"
            : $"({unit}){{{match.Length / unit.Length}}}");
        return string.Concat(folded.Take(1500).Select(static sign => sign switch
        {
            '\r' => "\\r",
            '\n' => "\\n",
            < ' ' or > '~' => $"\\x{(int)sign:x2}",
            _ => sign.ToString(),
        })) + (folded.Length > 1500 ? $"... ({bytes.Length} bytes)" : "");
    }

    [GeneratedRegex(@"(?<unit>.{1,16}?)(?>\k<unit>{15,})", RegexOptions.Singleline | RegexOptions.ExplicitCapture, 60_000)]
    private static partial Regex Repetition();
}

/// <summary>Ends a round, or a part of it, that cannot go on after a finding.</summary>
internal sealed class FindingException(Finding finding) : Exception(finding.Kind)
{
    public Finding Finding => finding;
}
