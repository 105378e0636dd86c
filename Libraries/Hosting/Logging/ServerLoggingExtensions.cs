using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>Puts the server's log into a host.</summary>
internal static class ServerLoggingExtensions
{
    /// <summary>Makes this the host's only log. <paramref name="options"/> decides which lines are written, not the host's filters.</summary>
    public static ILoggingBuilder UseServerLog(this ILoggingBuilder logging, LoggingOptions options)
    {
        logging.ClearProviders();
        logging.SetMinimumLevel(LogLevel.Trace);

        // Made by the container, so that the container disposes it, which writes out the last lines.
        logging.Services.AddSingleton<ILoggerProvider>(_ => new ServerLoggerProvider(options));
        return logging;
    }

    /// <summary>Writes the last lines and closes the log, before the process exits without disposing its services.</summary>
    public static void FlushLogs(this IServiceProvider services)
    {
        foreach (var log in services.GetServices<ILoggerProvider>())
        {
            log.Dispose();
        }
    }
}
