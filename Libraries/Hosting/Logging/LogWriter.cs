using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>
/// Writes log lines from one task behind a bounded queue. A thread that logs never waits: while the disk or the terminal is
/// slower than the server, lines are dropped and counted, and the count is written once there is room again.
/// </summary>
internal sealed class LogWriter : IAsyncDisposable
{
    /// <summary>Some seconds of a busy server at trace level; about 4 MiB of short lines.</summary>
    public const int QueueCapacity = 16 * 1024;

    /// <summary>Lines written between checks whether the log target has changed or the file has grown too large.</summary>
    private const int LinesPerLook = 1024;

    private readonly Channel<LogLine> _queue;
    private readonly Func<LoggingOptions, ILogTarget> _open;
    private readonly TimeProvider _time;
    private readonly Task _writing;
    private long _dropped;
    private LoggingOptions _options;
    private ILogTarget? _next;
    private int _reopenRequested;

    /// <summary>Starts to write.</summary>
    /// <param name="options">Whether lines carry the time, and where they go.</param>
    /// <param name="open">Opens the log; called again after <see cref="Reopen"/> and for another file.</param>
    /// <param name="time">The clock of the lines.</param>
    /// <param name="capacity">Lines that may wait.</param>
    public LogWriter(LoggingOptions options, Func<LoggingOptions, ILogTarget> open, TimeProvider time, int capacity = QueueCapacity)
    {
        _options = options;
        _open = open;
        _time = time;
        _queue = Channel.CreateBounded<LogLine>(
            new BoundedChannelOptions(capacity) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true },
            _ => Interlocked.Increment(ref _dropped));

        // Opened here, so that a log file that cannot be opened stops the start.
        var output = open(options);
        _writing = Task.Run(() => WriteAsync(output));
    }

    /// <summary>Current options.</summary>
    public LoggingOptions Options => Volatile.Read(ref _options);

    public void Write(LogLevel level, string text, IReadOnlyList<KeyValuePair<string, object?>>? fields = null) =>
        _queue.Writer.TryWrite(new LogLine(Now(), level, text) { Fields = Options.IsJson ? fields ?? [] : null });

    /// <summary>Closes the log and opens it again before the next line, so that a log file can be moved away.</summary>
    public void Reopen()
    {
        Interlocked.Exchange(ref _reopenRequested, 1);
        Write(LogLevel.Information, "File log re-opened");
    }

    /// <summary>Switches to other options from the next line on. If their file cannot be opened, this throws and nothing changes.</summary>
    public void Change(LoggingOptions options)
    {
        if (_writing.IsCompleted)
        {
            throw new IOException("the log cannot be written any more, and needs a restart");
        }

        if (!options.HasSameTarget(Options))
        {
            // A pending target that is replaced has not been written to.
            _ = Interlocked.Exchange(ref _next, _open(options))?.DisposeAsync().AsTask();
        }

        Volatile.Write(ref _options, options);
    }

    /// <summary>Writes the queued lines and closes the log.</summary>
    public async ValueTask DisposeAsync()
    {
        _queue.Writer.TryComplete();
        await _writing.ConfigureAwait(false);
    }

    private DateTimeOffset Now() => Options.LogTimeUtc ? _time.GetUtcNow() : _time.GetLocalNow();

    private async Task WriteAsync(ILogTarget output)
    {
        try
        {
            while (await _queue.Reader.WaitToReadAsync().ConfigureAwait(false))
            {
                if (Interlocked.Exchange(ref _reopenRequested, 0) == 1)
                {
                    await output.DisposeAsync().ConfigureAwait(false);
                    output = _open(Options);
                }

                if (Interlocked.Exchange(ref _next, null) is { } next)
                {
                    await output.DisposeAsync().ConfigureAwait(false);
                    output = next;
                }

                for (var i = 0; i < LinesPerLook && _queue.Reader.TryRead(out var line); i++)
                {
                    await output.WriteAsync(line, Options.LogTime).ConfigureAwait(false);
                }

                await ReportDroppedAsync(output).ConfigureAwait(false);
                await output.FlushAsync().ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The log itself has failed, so this goes to standard error.
            await Console.Error.WriteLineAsync($"bayou: the log cannot be written any more: {failure.Message}").ConfigureAwait(false);
        }
        finally
        {
            await output.DisposeAsync().ConfigureAwait(false);
            if (Interlocked.Exchange(ref _next, null) is { } unused)
            {
                await unused.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task ReportDroppedAsync(ILogTarget output)
    {
        var dropped = Interlocked.Exchange(ref _dropped, 0);
        if (dropped == 0)
        {
            return;
        }

        var line = new LogLine(Now(), LogLevel.Warning, $"{dropped} log lines were dropped because the log could not keep up");
        await output.WriteAsync(line with { Fields = Options.IsJson ? [] : null }, Options.LogTime).ConfigureAwait(false);
    }
}
