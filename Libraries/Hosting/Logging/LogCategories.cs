using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>Decides by category which log lines are written.</summary>
internal static class LogCategories
{
    /// <summary>Prefix that operators of NATS Streaming look for.</summary>
    public const string StreamingPrefix = "STREAM: ";

    private static readonly string[] Streaming =
        ["Bayou.Grains", "Bayou.Gateway.Channels", "Bayou.Gateway.Stan", "Bayou.Storage", "Bayou.Raft", "Bayou.Streaming"];

    /// <summary>
    /// Libraries whose errors are hidden. Orleans logs an error with a stack for each call to a lost silo and each step of a cancelled start. Such calls are
    /// retried, and the server reports the event in one line of its own.
    /// </summary>
    private static readonly string[] Chatty = ["Polly", "Orleans"];

    /// <summary>Whether a category is this program's own rather than Orleans', ASP.NET's or another library's.</summary>
    public static bool IsOurs(string category) => IsWithin(category, "Bayou");

    /// <summary>Whether a category belongs to the streaming side.</summary>
    public static bool IsStreaming(string category) => Array.Exists(Streaming, name => IsWithin(category, name));

    /// <summary>
    /// Whether a line is wanted. Debug and trace are two switches, not two steps: <c>-V</c> alone shows the protocol and
    /// no debugging. Libraries log only errors, or also information and warnings under <c>-D</c>.
    /// </summary>
    public static bool IsEnabled(string category, LogLevel level, LoggingOptions options)
    {
        if (level == LogLevel.None)
        {
            return false;
        }

        if (!IsOurs(category))
        {
            return level >= (options.Debug ? LogLevel.Information
                : Array.Exists(Chatty, name => IsWithin(category, name)) ? LogLevel.Critical
                : LogLevel.Error);
        }

        var isStreaming = IsStreaming(category);
        return level switch
        {
            LogLevel.Trace => isStreaming ? options.StreamingTrace : options.Trace,
            LogLevel.Debug => isStreaming ? options.StreamingDebug : options.Debug,
            _ => true,
        };
    }

    private static bool IsWithin(string category, string name) =>
        category.StartsWith(name, StringComparison.Ordinal) && (category.Length == name.Length || category[name.Length] == '.');
}
