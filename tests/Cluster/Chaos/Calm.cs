using System.Diagnostics;

namespace Bayou.ClusterTests.Chaos;

/// <summary>The time without faults, in which all servers are up and ready. Clients may expect quick answers then, and only then.</summary>
internal sealed class Calm
{
    /// <summary>In calm each request is answered within this time.</summary>
    public static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private long? _since;
    private TimeSpan _before;

    /// <summary>All of it, however often it was interrupted.</summary>
    public TimeSpan Total
    {
        get
        {
            lock (_gate)
            {
                return _before + (_since is { } since ? Stopwatch.GetElapsedTime(since) : TimeSpan.Zero);
            }
        }
    }

    public void Begin()
    {
        lock (_gate)
        {
            _since ??= Stopwatch.GetTimestamp();
        }
    }

    public void End()
    {
        lock (_gate)
        {
            _before += _since is { } since ? Stopwatch.GetElapsedTime(since) : TimeSpan.Zero;
            _since = null;
        }
    }

    /// <summary>Whether it is calm now, and was not yet at <paramref name="begun"/>.</summary>
    public bool HasBegunAfter(long begun)
    {
        lock (_gate)
        {
            return _since > begun;
        }
    }

    /// <summary>For how long it has been calm without a break, <paramref name="begun"/> at the earliest; zero while a fault lasts.</summary>
    public TimeSpan Since(long begun)
    {
        lock (_gate)
        {
            return _since is { } since ? Stopwatch.GetElapsedTime(Math.Max(begun, since)) : TimeSpan.Zero;
        }
    }
}
