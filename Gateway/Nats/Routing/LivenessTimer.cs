using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Routing;

/// <summary>Pings a silent peer, and closes the connection if the peer does not answer or does not send CONNECT in time.</summary>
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

            if (Moment.ReadMonotonic(time) - connection.Statistics.HeldUntil < current.PingInterval)
            {
                // A throttled peer's PONG waits behind its unread messages, so only a failed write can show that it is gone.
                (sendPing, _pingSent) = (true, 0);
            }
            else if (!hasMeasured || !isActive)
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

    /// <summary>Delay of the first PING, up to a fifth longer so that clients that connected together are not pinged together.</summary>
    private TimeSpan FirstPingDelay()
    {
        var current = limits();
        var first = current.PingInterval < current.FirstPing ? current.PingInterval : current.FirstPing;
        return first + (first * ((connection.Id.Value * 37 % 100) / 500.0));
    }
}

/// <summary>Limits on how long a peer may stay silent.</summary>
/// <param name="PingInterval">Interval between PINGs to a silent peer.</param>
/// <param name="MaxPingsOut">PINGs that may stay unanswered.</param>
/// <param name="FirstPing">Delay of the first PING, which comes early because it measures the round trip.</param>
/// <param name="AuthTimeout">Time allowed for CONNECT, if a login is required.</param>
internal readonly record struct LivenessLimits(TimeSpan PingInterval, int MaxPingsOut, TimeSpan FirstPing, TimeSpan AuthTimeout)
{
    /// <summary>Cap on the ping interval of routes: messages between two servers are lost until a dead route is detected.</summary>
    private static readonly TimeSpan LongestRouteInterval = TimeSpan.FromSeconds(30);

    public static LivenessLimits OfClients(GatewayOptions options, bool isWebSocket = false)
    {
        var (pingInterval, authTimeout) = isWebSocket ? (options.WebSocket.PingInterval, options.WebSocket.AuthTimeout) : (null, null);
        return new(pingInterval ?? options.PingInterval, options.MaxPingsOut, TimeSpan.FromSeconds(2), authTimeout ?? options.AuthTimeout);
    }

    public static LivenessLimits OfRoutes(GatewayOptions options, TimeSpan authTimeout) =>
        new(TimeSpan.FromTicks(Math.Min(options.PingInterval.Ticks, LongestRouteInterval.Ticks)), options.MaxPingsOut, TimeSpan.FromSeconds(1), authTimeout);
}
