namespace Bayou.Records.Retries;

/// <summary>
/// The time that one client request may wait for the cluster. It follows the request through its awaits, so all calls and retries on the way take what is left
/// of it. Work that the request starts and that outlives it is not limited once the deadline is disposed.
/// </summary>
/// <remarks>
/// A grain call that changes something carries <see cref="Left"/> as an argument. Orleans' request context would not do: all that the callee starts inherits
/// it, so a job on an older server would send a long expired deadline with each of its calls.
/// </remarks>
public sealed class RequestDeadline : IDisposable
{
    private static readonly AsyncLocal<RequestDeadline?> Current = new();

    private readonly TimeSpan _timeout;
    private readonly TimeProvider _time;
    private readonly long _begun;
    private readonly CancellationTokenSource _timer;
    private readonly CancellationToken _passed;
    private volatile bool _isDisposed;

    private RequestDeadline(TimeSpan timeout, TimeProvider time)
    {
        (_timeout, _time, _begun) = (timeout, time, time.GetTimestamp());
        _timer = new CancellationTokenSource(timeout, time);
        _passed = _timer.Token;
    }

    /// <summary>Cancelled when the deadline of the running request has passed; never outside a request.</summary>
    public static CancellationToken Passed => Current.Value is { _isDisposed: false } deadline ? deadline._passed : CancellationToken.None;

    /// <summary>The time that the running request has left; null outside a request. A duration, since the clocks of two servers may differ.</summary>
    public static TimeSpan? Left => Current.Value is { _isDisposed: false } deadline ? deadline.Rest : null;

    private TimeSpan Rest => _timeout - _time.GetElapsedTime(_begun) is { Ticks: > 0 } rest ? rest : TimeSpan.Zero;

    /// <summary>Sets the deadline for the rest of the calling async method, and for all that it calls.</summary>
    public static RequestDeadline Begin(TimeSpan timeout, TimeProvider time) => Current.Value = new RequestDeadline(timeout, time);

    /// <summary>The same for a request that has just come in; null on a server without peers, which waits only for its store.</summary>
    public static RequestDeadline? BeginRequest(bool hasPeers, TimeSpan timeout, TimeProvider time) => hasPeers ? Begin(TimerRange.Fit(timeout), time) : null;

    /// <summary>Takes over the deadline of a caller on another server, who has sent its <see cref="Left"/>; null if it has none.</summary>
    public static RequestDeadline? Continue(TimeSpan? timeLeft, TimeProvider time) => timeLeft is { } left ? Begin(TimerRange.Fit(left), time) : null;

    /// <summary>The failure of a request whose deadline has passed.</summary>
    public static TimeoutException Expired(Exception? cause = null) => new("The request has waited for the cluster as long as request_timeout allows.", cause);

    public void Dispose()
    {
        _isDisposed = true;
        _timer.Dispose();
    }
}
