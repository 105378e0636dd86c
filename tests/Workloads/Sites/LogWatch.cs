using System.Text.RegularExpressions;

namespace Bayou.Workloads.Sites;

/// <summary>Finds faults that a server admits in its log: an error with a stack is an exception that its code did not expect.</summary>
internal static partial class LogWatch
{
    private const int Words = 6;

    /// <summary>
    /// The type of the innermost exception and the first words of its message, or else a text's first line; without numbers and quotes. The stack is no part of
    /// it, since inlining changes that.
    /// </summary>
    public static string KindOf(string text) => Thrown().Matches(text) is [.., var thrown]
        ? $"{thrown.Groups["type"].Value} {string.Join(' ', Generalize(thrown.Groups["message"].Value).Split(' ').Take(Words))}"
        : Generalize(text.Split('\n')[0]);

    public static void Read(World world, Server server, string line)
    {
        world.Story.Log(server.Name, line);
        if (line.StartsWith("[ERR]", StringComparison.Ordinal) && line.Contains("\n   at ", StringComparison.Ordinal) && !server.MayDie)
        {
            world.Ledger.Report($"server: logs {KindOf(line)}", $"{server.Name}: {line}");
        }
    }

    private static string Generalize(string text) => Particulars().Replace(text, "_");

    [GeneratedRegex(@"(?<type>\w+Exception): (?<message>.*)", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex Thrown();

    [GeneratedRegex("\"[^\"]*\"|\\S*\\d\\S*", RegexOptions.None, 10_000)]
    private static partial Regex Particulars();
}
