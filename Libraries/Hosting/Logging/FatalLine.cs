using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>The last words of a process. They go straight to standard error, since the log is not open yet or would be too late.</summary>
internal static class FatalLine
{
    /// <summary>Whether the process logs JSON.</summary>
    public static bool IsJson { get; set; }

    public static void Write(string text) => Console.Error.WriteLine(
        new LogLine(TimeProvider.System.GetLocalNow(), LogLevel.Critical, text) { Fields = IsJson ? [] : null }.Format(Environment.ProcessId, withTime: false));
}
