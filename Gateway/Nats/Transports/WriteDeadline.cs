using Bayou.Records;

namespace Bayou.Gateway.Transports;

/// <summary>Calls back when a write has been under way for too long, and again each time that as much has passed.</summary>
internal sealed class WriteDeadline(TimeProvider time, TimeSpan duration, Action onExpired) : IDisposable
{
    private ITimer? _timer;
    private long _started;

    /// <summary>How long the write that is under way has taken so far; zero where there is none.</summary>
    public TimeSpan Elapsed => Volatile.Read(ref _started) is var started && started == 0 ? TimeSpan.Zero : time.GetElapsedTime(started);

    public void Start()
    {
        Volatile.Write(ref _started, time.GetTimestamp());
        _timer ??= time.CreateTimer(static state => ((Action)state!)(), onExpired, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(TimerRange.Fit(duration), TimerRange.Fit(duration));
    }

    public void Stop()
    {
        Volatile.Write(ref _started, 0);
        _timer?.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public void Dispose() => _timer?.Dispose();
}
