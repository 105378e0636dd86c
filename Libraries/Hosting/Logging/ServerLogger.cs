using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Calls;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>The logger of one category.</summary>
internal sealed class ServerLogger(string category, LogWriter writer) : ILogger
{
    private readonly string _prefix = Prefix(category);

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => LogCategories.IsEnabled(category, logLevel, writer.Options);

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (!IsEnabled(logLevel))
        {
            return;
        }

        var text = _prefix + formatter(state, exception);
        var level = logLevel < LogLevel.Error && !LogCategories.IsOurs(category) ? LogLevel.Debug : logLevel;

        // A stack trace helps with a fault of the program. Otherwise it only buries the line, so it is shown only with debug logging.
        // Libraries and other servers quote URLs as they were given.
        text = LoggedText.WithoutLogins(exception is null ? text
            : (logLevel >= LogLevel.Error && !exception.IsFailedCall()) || writer.Options.Debug ? text + Environment.NewLine + exception
            : $"{text}: {ReasonOf(exception)}");
        writer.Write(level, text, writer.Options.IsJson ? JsonLine.FieldsOf(state) : null);
    }

    /// <summary>The first line of the message. Orleans puts whole stacks into some messages, and the whole call into that of a timeout.</summary>
    private static string ReasonOf(Exception exception) => exception is TimeoutException ? "no answer in time" : exception.Message.Split('\r', '\n')[0];

    /// <summary>Streaming lines get the prefix of NATS Streaming. A library's lines get its category, since operators do not expect them in this log.</summary>
    private static string Prefix(string category)
    {
        if (LogCategories.IsStreaming(category))
        {
            return LogCategories.StreamingPrefix;
        }

        return LogCategories.IsOurs(category) ? "" : category + ": ";
    }
}
