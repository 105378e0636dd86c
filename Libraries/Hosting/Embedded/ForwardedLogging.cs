using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Embedded;

/// <summary>Forwards log lines to the logging of another host, and leaves that open.</summary>
internal sealed class ForwardedLogging(ILoggerFactory loggers) : ILoggerProvider
{
    public ILogger CreateLogger(string categoryName) => loggers.CreateLogger(categoryName);

    public void Dispose()
    {
        // The other host still uses the logger factory.
    }
}
