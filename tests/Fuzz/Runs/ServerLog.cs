using System.Text.RegularExpressions;

namespace Bayou.Fuzz.Runs;

/// <summary>Finds faults of the program in a server's log. Exceptions that say that another server is away or late are none.</summary>
internal static partial class ServerLog
{
    private const int MaxLines = 14;

    public static IEnumerable<Finding> FindFaults(string log) =>
        from entry in Entry().Split(log)
        let exception = ExceptionLine().Match(entry)
        where IsOurs(entry) && (exception.Success ? !Outage().IsMatch(exception.Groups["type"].Value) : RuntimeText().IsMatch(entry))
        select new Finding($"the log has {Name(entry)}", Shorten(entry));

    /// <summary>Describes a process that has ended by itself.</summary>
    public static Finding DescribeEnd(int exitCode, string log)
    {
        var last = Entry().Split(log).LastOrDefault(static entry => Farewell().IsMatch(entry)) ?? log[Math.Max(0, log.Length - 2000)..];
        last = last[Farewell().Match(last).Index..];
        return new($"a server ended with exit code {exitCode}: {Name(last)}", Shorten(last)) { IsFatal = true };
    }

    /// <summary>Libraries log as debug lines, and Orleans does so for each call that is repeated.</summary>
    private static bool IsOurs(string entry) => Level().IsMatch(entry);

    /// <summary>The type of an entry's exception and the first method of ours on its stack, which do not change from one time to the next.</summary>
    private static string Name(string entry) => ExceptionLine().Match(entry) is { Success: true } exception
        ? $"{exception.Groups["type"].Value} in {OwnFrame().Match(entry).Groups["method"].Value}"
        : $"\"{RuntimeText().Match(entry).Value}\"";

    private static string Shorten(string entry) => string.Join('\n', entry.Split('\n').Take(MaxLines).Select(Finding.Show));

    [GeneratedRegex(@"\n(?=\[\d+\] \d{4}/)", RegexOptions.None, 60_000)]
    private static partial Regex Entry();

    [GeneratedRegex(@"\A\s*\[\d+\] \S+ \S+ \[(INF|WRN|ERR|FTL)\]", RegexOptions.ExplicitCapture, 60_000)]
    private static partial Regex Level();

    [GeneratedRegex(@"(^|Unhandled exception\. )(?<type>[A-Z][\w.+]*Exception)\b", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 60_000)]
    private static partial Regex ExceptionLine();

    [GeneratedRegex(@"^ +at (?<method>Bayou\.[^(\[]+)", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 60_000)]
    private static partial Regex OwnFrame();

    [GeneratedRegex(@"^Orleans\.|(Timeout|Canceled|LeaderMoved|Unavailable|Socket|ConnectionReset)Exception$", RegexOptions.ExplicitCapture, 60_000)]
    private static partial Regex Outage();

    [GeneratedRegex(@"\[FTL\]|Process terminated|Unhandled exception|Stack overflow|Out of memory", RegexOptions.None, 60_000)]
    private static partial Regex Farewell();

    /// <summary>Texts of the runtime's exceptions, for lines that have the message of an exception without its type.</summary>
    [GeneratedRegex(
        @"Arithmetic operation resulted|Specified argument was out|Index was outside|Object reference not set|\(Parameter '\w+'\)|Sequence contains no"
            + "|Destination is too short|Unable to cast|was not present in the dictionary|TimeSpan overflowed|Stack overflow|Out of memory",
        RegexOptions.None,
        60_000)]
    private static partial Regex RuntimeText();
}
