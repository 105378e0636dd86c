using Bayou.Gateway.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.Logins;

/// <summary>Ends a client's login when it expires.</summary>
internal sealed class LoginTimer(TimeProvider time, Action<ProtocolError> end) : IDisposable
{
    /// <summary>Cap on the time left; longer than any timer can run.</summary>
    private const long MaxSeconds = 1L << 32;

    private readonly Lock _gate = new();
    private ITimer? _timer;
    private LoginEnd? _login;
    private bool _isDisposed;

    /// <summary>Sets when the login expires; null for never.</summary>
    public void Set(LoginEnd? login)
    {
        lock (_gate)
        {
            _login = login;
            if (login is not null && !_isDisposed)
            {
                _timer ??= time.CreateTimer(static state => ((LoginTimer)state!).OnElapsed(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                Schedule(login);
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer?.Dispose();
        }
    }

    private void OnElapsed()
    {
        ProtocolError notice;
        lock (_gate)
        {
            if (_isDisposed || _login is not { } login)
            {
                return;
            }

            // The timer may fire early: timers have a maximum duration, and the clock may have been set.
            if (Left(login) > TimeSpan.Zero)
            {
                Schedule(login);
                return;
            }

            (_login, notice) = (null, login.Notice);
        }

        end(notice);
    }

    private void Schedule(LoginEnd login) => _timer!.Change(TimerRange.Fit(TimeSpan.FromTicks(Math.Max(Left(login).Ticks, 0))), Timeout.InfiniteTimeSpan);

    private TimeSpan Left(LoginEnd login)
    {
        var now = time.GetUtcNow();
        var seconds = Math.Min(login.Time, now.ToUnixTimeSeconds() + MaxSeconds);
        return TimeSpan.FromMilliseconds((seconds * 1000) - now.ToUnixTimeMilliseconds());
    }
}
