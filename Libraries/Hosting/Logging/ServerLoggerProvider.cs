using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>
/// Logs as nats-server does, to standard error, to a file, or to a syslog. Disposing it writes the queued lines; a process that ends without doing so may lose
/// its last lines.
/// </summary>
[ProviderAlias("Server")]
internal sealed class ServerLoggerProvider : ILoggerProvider, IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, ServerLogger> _loggers = new(StringComparer.Ordinal);
    private readonly LogWriter _writer;

    /// <summary>Logs where the options say.</summary>
    /// <exception cref="IOException">The log file cannot be opened.</exception>
    /// <exception cref="UnauthorizedAccessException">The log file may not be written.</exception>
    public ServerLoggerProvider(LoggingOptions options)
        : this(options, Open, TimeProvider.System)
    {
    }

    internal ServerLoggerProvider(LoggingOptions options, Func<LoggingOptions, ILogTarget> open, TimeProvider time) =>
        _writer = new LogWriter(options, open, time);

    public ILogger CreateLogger(string categoryName) =>
        _loggers.GetOrAdd(categoryName, name => new ServerLogger(name, _writer));

    /// <summary>Opens the log file again, after it was moved away (SIGUSR1).</summary>
    public void Reopen() => _writer.Reopen();

    /// <summary>Logs by other options from the next line on.</summary>
    /// <exception cref="IOException">The log file cannot be opened; everything stays as it was.</exception>
    /// <exception cref="UnauthorizedAccessException">The log file may not be written; everything stays as it was.</exception>
    public void Change(LoggingOptions options) => _writer.Change(options);

    public ValueTask DisposeAsync() => _writer.DisposeAsync();

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>Opens the log target. A file takes precedence over a syslog, and a remote syslog over the local one.</summary>
    private static ILogTarget Open(LoggingOptions options) => options switch
    {
        { LogFile: not null, LogFileSizeLimit: > 0 } => new RotatedLog(options, OpenText, Environment.ProcessId),
        { LogFile: not null } => new TextLog(OpenText(options), Environment.ProcessId),
        { RemoteSyslog: { } address } => new Syslog(SyslogAddress.Parse(address)!, options.SyslogName, Environment.ProcessId, TimeProvider.System),
        { Syslog: true } => new Syslog(SyslogAddress.Find(), options.SyslogName, Environment.ProcessId, TimeProvider.System),
        _ => new TextLog(OpenText(options), Environment.ProcessId),
    };

    private static StreamWriter OpenText(LoggingOptions options)
    {
        var stream = options.LogFile is null
            ? Console.OpenStandardError()
            : new FileStream(options.LogFile, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        return new StreamWriter(stream, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false));
    }
}
