namespace Bayou.Hosting.Logging;

/// <summary>Options of the log. Names are those of nats-server's configuration and flags.</summary>
internal sealed record LoggingOptions
{
    /// <summary>Debugging output (<c>debug</c>, <c>-D</c>), the host's own log lines included.</summary>
    public bool Debug { get; init; }

    /// <summary>Every protocol line (<c>trace</c>, <c>-V</c>). Independent of <see cref="Debug"/>.</summary>
    public bool Trace { get; init; }

    /// <summary>Debugging output of the streaming side (<c>sd</c>, <c>-SD</c>).</summary>
    public bool StreamingDebug { get; init; }

    /// <summary>Every message of the streaming side (<c>sv</c>, <c>-SV</c>).</summary>
    public bool StreamingTrace { get; init; }

    /// <summary>Whether a line carries the time (<c>logtime</c>, <c>-T</c>). Default true.</summary>
    public bool LogTime { get; init; } = true;

    /// <summary>Whether the time is UTC rather than local (<c>logtime_utc</c>). Default false.</summary>
    public bool LogTimeUtc { get; init; }

    /// <summary>Whether each line is a JSON object (<c>log_format: json</c>). Default false.</summary>
    public bool IsJson { get; init; }

    /// <summary>File that receives the log instead of standard error (<c>logfile</c>, <c>-l</c>); appended to.</summary>
    public string? LogFile { get; init; }

    /// <summary>Size in bytes at which the file is rotated (<c>logfile_size_limit</c>). Default 0: never.</summary>
    public long LogFileSizeLimit { get; init; }

    /// <summary>Files to keep at most, with the one in use (<c>logfile_max_num</c>). Default 0: all.</summary>
    public int LogFileMaxNumber { get; init; }

    /// <summary>Log to the syslog of this machine, if there is no <see cref="LogFile"/> (<c>syslog</c>, <c>-s</c>). Default false.</summary>
    public bool Syslog { get; init; }

    /// <summary>
    /// Log to a syslog elsewhere, if there is no <see cref="LogFile"/>: <c>udp://host:514</c>, <c>tcp://host:514</c> or <c>unix:///path</c>
    /// (<c>remote_syslog</c>, <c>-r</c>). Default null.
    /// </summary>
    public string? RemoteSyslog { get; init; }

    /// <summary>Name of the program in syslog lines (<c>syslog_name</c>). Default bayou.</summary>
    public string SyslogName { get; init; } = "bayou";

    /// <summary>Whether both options name the same log target.</summary>
    internal bool HasSameTarget(LoggingOptions other) =>
        (LogFile, LogFileSizeLimit, LogFileMaxNumber, Syslog, RemoteSyslog, SyslogName)
        == (other.LogFile, other.LogFileSizeLimit, other.LogFileMaxNumber, other.Syslog, other.RemoteSyslog, other.SyslogName);
}
