using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Logging;

/// <summary>
/// Sends lines to a syslog, in the form of RFC 3164 as Go's library and so nats-server do. The daemon may be restarted: lines that it does not take are
/// counted, and the count is sent when it is back.
/// </summary>
internal sealed class Syslog(SyslogAddress address, string name, int processId, TimeProvider time) : ILogTarget
{
    /// <summary>Facility of system daemons.</summary>
    private const int Facility = 3 << 3;

    /// <summary>Longest text of a line: more than any daemon keeps, and less than a datagram holds.</summary>
    private const int MaxLength = 8192;

    /// <summary>Timeout for connecting and sending a line, and the pause after a failure.</summary>
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(1);

    private readonly string _host = Dns.GetHostName();
    private Socket? _socket;
    private int _lost;
    private long _failed;

    public async Task WriteAsync(LogLine line, bool withTime)
    {
        if (_socket is null && _lost > 0 && time.GetElapsedTime(_failed) < TimeLimit)
        {
            _lost++;
            return;
        }

        using var deadline = new CancellationTokenSource(TimeLimit);
        try
        {
            _socket ??= await address.ConnectAsync(deadline.Token);
            if (_lost > 0)
            {
                await SendAsync(line with { Level = LogLevel.Warning, Text = $"{_lost} log lines were lost while the syslog did not take them" },
                    deadline.Token);
                _lost = 0;
            }

            await SendAsync(line, deadline.Token);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            _socket?.Dispose();
            _socket = null;
            _lost++;
            _failed = time.GetTimestamp();
        }
    }

    public Task FlushAsync() => Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        _socket?.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>The line as it is sent.</summary>
    internal string Format(in LogLine line)
    {
        var origin = address.IsRemote
            ? $"{line.Time.ToString("yyyy-MM-ddTHH:mm:ssK", CultureInfo.InvariantCulture)} {_host}"
            : $"{line.Time.ToString("MMM", CultureInfo.InvariantCulture)} {line.Time.Day,2} {line.Time.ToString("HH:mm:ss", CultureInfo.InvariantCulture)}";
        var text = line.Text.Length > MaxLength ? line.Text[..MaxLength] : line.Text;
        text = line.Fields is null ? text : JsonLine.Format(line with { Text = text, Fields = text == line.Text ? line.Fields : [] }, processId);
        return string.Create(CultureInfo.InvariantCulture, $"<{Facility | Severity(line.Level)}>{origin} {name}[{processId}]: {text}\n");
    }

    private ValueTask<int> SendAsync(in LogLine line, CancellationToken cancellation) =>
        _socket!.SendAsync((ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(Format(line)), cancellation);

    private static int Severity(LogLevel level) => level switch
    {
        LogLevel.Critical => 2,
        LogLevel.Error => 3,
        LogLevel.Warning => 4,
        LogLevel.Information => 5,
        _ => 7,
    };
}
