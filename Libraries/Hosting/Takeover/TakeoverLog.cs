using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Takeover;

/// <summary>Where a takeover tells the operator what it finds and does: the log of a server, or the output of a command.</summary>
internal sealed partial class TakeoverLog(Action<string> tell, Action<string> warn)
{
    public static TakeoverLog To(ILogger logger) => new(line => LogLine(logger, line), line => LogWarning(logger, line));

    public void Tell(string line) => tell(line);

    public void Warn(string line) => warn(line);

    [LoggerMessage(5570, LogLevel.Information, "{Line}")]
    private static partial void LogLine(ILogger logger, string line);

    [LoggerMessage(5571, LogLevel.Warning, "{Line}")]
    private static partial void LogWarning(ILogger logger, string line);
}
