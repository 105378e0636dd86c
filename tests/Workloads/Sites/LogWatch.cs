using System.Text.RegularExpressions;

namespace Bayou.Workloads.Sites;

/// <summary>Finds faults that a server admits in its log: an error with a stack is an exception that its code did not expect.</summary>
internal static partial class LogWatch
{
    public static void Read(World world, Server server, string line)
    {
        world.Story.Log(server.Name, line);
        if (line.StartsWith("[ERR]", StringComparison.Ordinal) && line.Contains("\n   at ", StringComparison.Ordinal) && !server.MayDie)
        {
            world.Ledger.Report($"server: logs {KindOf(line)}", $"{server.Name}: {line}");
        }
    }

    /// <summary>The type of an exception and the server's class that it came from, or else a text without its numbers and quotes.</summary>
    public static string KindOf(string text) => Thrown().Match(text) is { Success: true } thrown
        ? $"{thrown.Groups["type"].Value} in {thrown.Groups["class"].Value}"
        : Particulars().Replace(text.Split('\n')[0], "_");

    [GeneratedRegex(
        @"(?<type>\w+Exception)\b[\s\S]*?\n   at Bayou\.([\w`]+\.)*?(?<class>[\w`]+)\.([\w`]+[(\[]|<|\.ctor)", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex Thrown();

    [GeneratedRegex("\"[^\"]*\"|\\S*\\d\\S*", RegexOptions.None, 10_000)]
    private static partial Regex Particulars();
}
