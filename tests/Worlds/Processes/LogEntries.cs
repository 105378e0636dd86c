using System.Text;
using System.Text.RegularExpressions;

namespace Bayou.Worlds.Processes;

/// <summary>Joins the lines that a server writes to the entries of its log, so that an error comes with its stack, and takes off process id and time.</summary>
internal sealed partial class LogEntries : IDisposable
{
    /// <summary>An entry is written at once, so it is whole when no line has followed for this long.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(20);

    private readonly StringBuilder _entry = new();
    private readonly Action<string> _logged;
    private readonly ITimer _timer;

    public LogEntries(TimeProvider time, Action<string> logged)
    {
        _logged = logged;
        _timer = time.CreateTimer(_ => Flush(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The latest whole entry.</summary>
    public string Last { get; private set; } = "";

    public void Add(string line)
    {
        var beginning = ProcessAndTime().Match(line);
        if (beginning.Success)
        {
            Flush();
        }

        _entry.Append(_entry.Length == 0 ? "" : "\n").Append(line.AsSpan(beginning.Length));
        _timer.Change(Silence, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Hands over the last entry.</summary>
    public void Dispose()
    {
        _timer.Dispose();
        Flush();
    }

    [GeneratedRegex(@"^\[\d+\] [^\[]*(?=\[[A-Z]{3}\] )", RegexOptions.None, 10_000)]
    private static partial Regex ProcessAndTime();

    private void Flush()
    {
        if (_entry.Length > 0)
        {
            Last = _entry.ToString();
            _entry.Clear();
            _logged(Last);
        }
    }
}
