using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Channels;

/// <summary>Cancels a request when it times out, or when the cluster that should answer it is out of reach.</summary>
public sealed class RequestLimit : IDisposable
{
    private readonly CancellationTokenSource _overdue;
    private readonly CancellationTokenSource _either;

    public RequestLimit(TimeSpan patience, TimeProvider time, CancellationToken withdrawn)
    {
        _overdue = new CancellationTokenSource(TimerRange.Fit(patience), time);
        _either = CancellationTokenSource.CreateLinkedTokenSource(_overdue.Token, withdrawn);
        Reached = _either.Token;
    }

    public CancellationToken Reached { get; }

    public void Dispose()
    {
        _either.Dispose();
        _overdue.Dispose();
    }
}
