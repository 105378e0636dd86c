using Microsoft.Extensions.Logging;
using Orleans.CodeGeneration;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>A timer whose ticks are turns of an activation. The period counts from the end of a tick.</summary>
internal sealed class GrainTimer : IGrainTimer
{
    private readonly CancellationTokenSource _disposed = new();
    private readonly Activation _activation;
    private readonly Func<CancellationToken, Task> _callback;
    private readonly ITimer _timer;
    private TimeSpan _period;
    private TimeSpan _next;
    private bool _isTicking;

    public GrainTimer(Activation activation, Func<CancellationToken, Task> callback, GrainTimerCreationOptions options)
    {
        (_activation, _callback) = (activation, callback);
        var tick = new Turn(options.Interleave ? InvokeMethodOptions.AlwaysInterleave : InvokeMethodOptions.None, options.KeepAlive, TickAsync);
        _timer = activation.Silo.Time.CreateTimer(_ => Fire(tick), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        activation.Timers.Add(this);
        Change(options.DueTime, options.Period);
    }

    public void Change(TimeSpan dueTime, TimeSpan period)
    {
        (_next, _period) = (dueTime, period);
        if (!_isTicking && !_disposed.IsCancellationRequested)
        {
            _timer.Change(dueTime, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose()
    {
        if (_activation.Timers.Remove(this))
        {
            _timer.Dispose();
            _disposed.Cancel();
        }
    }

    private void Fire(Turn tick)
    {
        (_isTicking, _next) = (true, _period);
        _activation.Enqueue(tick);
    }

    private async Task TickAsync()
    {
        try
        {
            if (!_disposed.IsCancellationRequested)
            {
                await _callback(_disposed.Token);
            }
        }
        catch (Exception exception)
        {
            _activation.Silo.Logger.LogWarning(exception, "Caught and ignored exception thrown from timer callback of {Grain}", _activation.GrainId);
        }

        _isTicking = false;
        Change(_next, _period);
    }
}
