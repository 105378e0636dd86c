using System.Collections.Concurrent;
using Bayou.TestKit;
using Microsoft.Extensions.Logging;

namespace Bayou.Conformance;

/// <summary>Keeps what the gateway logs.</summary>
public sealed class RecordingLog : ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<(LogLevel Level, string Text)> _lines = new();
    private TaskCompletionSource _isLonger = NewSource();

    /// <summary>The lines at level trace, in order.</summary>
    public IEnumerable<string> Traces => At(LogLevel.Trace);

    /// <summary>The errors, in order.</summary>
    public IEnumerable<string> Errors => At(LogLevel.Error);

    /// <summary>Waits for an error with this text.</summary>
    public Task WaitForErrorAsync(string text) => WaitForAsync(text, LogLevel.Error);

    /// <summary>Waits for a line with this text.</summary>
    public async Task WaitForAsync(string text, LogLevel level = LogLevel.Warning)
    {
        // One limit for the whole wait: a server that dials on goes on logging.
        using var limit = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            var isLonger = Volatile.Read(ref _isLonger).Task;
            if (At(level).Any(line => line.Contains(text, StringComparison.Ordinal)))
            {
                return;
            }

            await isLonger.WaitAsync(limit.Token);
        }
    }

    public ILogger CreateLogger(string categoryName) => this;

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        _lines.Enqueue((logLevel, formatter(state, exception)));
        Interlocked.Exchange(ref _isLonger, NewSource()).SetResult();
    }

    public void Dispose()
    {
        // Nothing to release.
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private IEnumerable<string> At(LogLevel level) => _lines.Where(line => line.Level == level).Select(static line => line.Text);
}
