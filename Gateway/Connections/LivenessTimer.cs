using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Connections;

/// <summary>
/// Asks a silent peer whether it is still there, and ends the connection when it does not answer, or when it does not say
/// in time who it is.
/// </summary>
internal sealed class LivenessTimer(Connection connection, Func<LivenessLimits> limits, TimeProvider time) : IDisposable
{
    private readonly Lock _gate = new();
    private ITimer? _timer;
    private bool _awaitsConnect;
    private bool _isDisposed;
    private int _unansweredCount;
    private long _pingSent;

    public void Start(bool awaitConnect)
    {
        lock (_gate)
        {
            _awaitsConnect = awaitConnect;
            var due = awaitConnect ? limits().AuthTimeout : FirstPingDelay();
            _timer = time.CreateTimer(static state => ((LivenessTimer)state!).OnElapsed(), this, TimerRange.Fit(due), Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Stops the CONNECT timeout: the client has sent its credentials, and the auth callout that checks them has its own timeout.</summary>
    public void OnAsked()
    {
        lock (_gate)
        {
            if (_awaitsConnect && !_isDisposed)
            {
                _timer?.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }
        }
    }

    public void OnConnected()
    {
        lock (_gate)
        {
            if (!_awaitsConnect)
            {
                return;
            }

            _awaitsConnect = false;
            Schedule(FirstPingDelay());
        }
    }

    public void OnPong()
    {
        lock (_gate)
        {
            _unansweredCount = 0;
            if (_pingSent != 0)
            {
                connection.Statistics.RoundTripTime = time.GetElapsedTime(_pingSent);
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
        var error = Decide(out var sendPing);
        if (error != ProtocolError.None)
        {
            connection.Fail(error);
        }
        else if (sendPing)
        {
            connection.Ping();
        }
    }

    private ProtocolError Decide(out bool sendPing)
    {
        lock (_gate)
        {
            sendPing = false;
            if (_isDisposed)
            {
                return ProtocolError.None;
            }

            if (_awaitsConnect)
            {
                return ProtocolError.AuthenticationTimeout;
            }

            var current = limits();
            var hasMeasured = connection.Statistics.RoundTripTime > TimeSpan.Zero;
            var isActive = Moment.ReadMonotonic(time) - connection.Statistics.LastHeard < current.PingInterval;
            if (!hasMeasured || !isActive)
            {
                if (_unansweredCount + 1 > current.MaxPingsOut)
                {
                    return ProtocolError.StaleConnection;
                }

                _unansweredCount++;
                _pingSent = time.GetTimestamp();
                sendPing = true;
            }

            Schedule(current.PingInterval);
            return ProtocolError.None;
        }
    }

    private void Schedule(TimeSpan due)
    {
        if (!_isDisposed)
        {
            _timer?.Change(TimerRange.Fit(due), Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Up to a fifth later, so that many clients that came together are not asked together.</summary>
    private TimeSpan FirstPingDelay()
    {
        var current = limits();
        var first = current.PingInterval < current.FirstPing ? current.PingInterval : current.FirstPing;
        return first + (first * ((connection.Id.Value * 37 % 100) / 500.0));
    }
}

/// <summary>How much silence a connection may keep.</summary>
/// <param name="PingInterval">Between PINGs to a silent peer.</param>
/// <param name="MaxPingsOut">PINGs that may stay unanswered.</param>
/// <param name="FirstPing">The first PING comes early, because it measures the round trip.</param>
/// <param name="AuthTimeout">For CONNECT, where it is needed.</param>
internal readonly record struct LivenessLimits(TimeSpan PingInterval, int MaxPingsOut, TimeSpan FirstPing, TimeSpan AuthTimeout)
{
    /// <summary>While a dead route is taken for a living one, messages between two servers are lost.</summary>
    private static readonly TimeSpan LongestRouteInterval = TimeSpan.FromSeconds(30);

    public static LivenessLimits OfClients(GatewayOptions options, bool isWebSocket = false)
    {
        var (pingInterval, authTimeout) = isWebSocket ? (options.WebSocket.PingInterval, options.WebSocket.AuthTimeout) : (null, null);
        return new(pingInterval ?? options.PingInterval, options.MaxPingsOut, TimeSpan.FromSeconds(2), authTimeout ?? options.AuthTimeout);
    }

    public static LivenessLimits OfRoutes(GatewayOptions options, TimeSpan authTimeout) =>
        new(TimeSpan.FromTicks(Math.Min(options.PingInterval.Ticks, LongestRouteInterval.Ticks)), options.MaxPingsOut, TimeSpan.FromSeconds(1), authTimeout);
}
