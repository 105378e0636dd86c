using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>
/// A log file that is renamed with a timestamp when it reaches <c>logfile_size_limit</c>, as by nats-server. The oldest renamed files are deleted, so that at
/// most <c>logfile_max_num</c> remain, including the current one.
/// </summary>
internal sealed class RotatedLog(LoggingOptions options, Func<LoggingOptions, StreamWriter> open, int processId) : ILogTarget
{
    private const string NameOfTime = "yyyy.MM.dd.HH.mm.ss.fffffff";

    private readonly string _file = options.LogFile!;
    private StreamWriter _output = open(options);
    private long _limit = options.LogFileSizeLimit;
    private DateTimeOffset _lastTime;
    private bool _isJson;

    public Task WriteAsync(LogLine line, bool withTime)
    {
        (_lastTime, _isJson) = (line.Time, line.Fields is not null);
        return _output.WriteLineAsync(line.Format(processId, withTime));
    }

    /// <summary>Flushes, and rotates the file at its limit. The size is checked only here, so a file may exceed the limit by one batch of lines.</summary>
    public async Task FlushAsync()
    {
        await _output.FlushAsync();
        if (_output.BaseStream.Length < _limit)
        {
            return;
        }

        var old = $"{_file}.{_lastTime.ToString(NameOfTime, CultureInfo.InvariantCulture)}";
        await _output.DisposeAsync();
        var failure = PutAside(old);
        _output = open(options);
        _limit = failure is null ? options.LogFileSizeLimit : _output.BaseStream.Length + options.LogFileSizeLimit;
        LogLine line = failure is null
            ? new(_lastTime, LogLevel.Information, $"Rotated log, backup saved as \"{old}\"")
            : new(_lastTime, LogLevel.Error, $"The log cannot be rotated, and goes on as it is: {failure}");
        await _output.WriteLineAsync((line with { Fields = _isJson ? [] : null }).Format(processId, options.LogTime));
        await _output.FlushAsync();
    }

    public ValueTask DisposeAsync() => _output.DisposeAsync();

    /// <summary>
    /// Renames the log file. Returns null, or the reason for a failure, such as a folder that is not writable or a file that another process has moved.
    /// </summary>
    private string? PutAside(string name)
    {
        try
        {
            File.Move(_file, name, overwrite: true);
            RemoveOldest();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    private void RemoveOldest()
    {
        if (options.LogFileMaxNumber == 0)
        {
            return;
        }

        var path = Path.GetFullPath(_file);
        var old = Directory.GetFiles(Path.GetDirectoryName(path)!, $"{Path.GetFileName(path)}.*")
            .Where(file => file.Length > path.Length
                && DateTime.TryParseExact(file[(path.Length + 1)..], NameOfTime, CultureInfo.InvariantCulture, DateTimeStyles.None, out _))
            .Order(StringComparer.Ordinal);
        foreach (var file in old.SkipLast(options.LogFileMaxNumber - 1))
        {
            File.Delete(file);
        }
    }
}
