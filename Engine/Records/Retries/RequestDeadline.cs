namespace Bayou.Records.Retries;

/// <summary>
/// The time that one client request may wait for the cluster. It follows the request through its awaits, so all calls and retries on the way take what is left
/// of it. Work that the request starts and that outlives it is not limited once the deadline is disposed.
/// </summary>
public sealed class RequestDeadline : IDisposable
{
    private static readonly AsyncLocal<RequestDeadline?> Current = new();

    private readonly CancellationTokenSource _timer;
    private readonly CancellationToken _passed;
    private volatile bool _isDisposed;

    private RequestDeadline(TimeSpan timeout, TimeProvider time)
    {
        _timer = new CancellationTokenSource(timeout, time);
        _passed = _timer.Token;
    }

    /// <summary>Cancelled when the deadline of the running request has passed; never outside a request.</summary>
    public static CancellationToken Passed => Current.Value is { _isDisposed: false } deadline ? deadline._passed : CancellationToken.None;

    /// <summary>Sets the deadline for the rest of the calling async method, and for all that it calls.</summary>
    public static RequestDeadline Begin(TimeSpan timeout, TimeProvider time) => Current.Value = new RequestDeadline(timeout, time);

    public void Dispose()
    {
        _isDisposed = true;
        _timer.Dispose();
    }
}
