namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// Makes one call at a time for any number of callers. Each gets the result of a call that began after it asked, so those who ask while one is under way
/// share the next. Any thread.
/// </summary>
internal sealed class SharedCall<T>(Func<Task<T>> call)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<T>? _next;
    private bool _isRunning;

    public Task<T> CallAsync()
    {
        Task<T> result;
        lock (_gate)
        {
            result = (_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            if (_isRunning)
            {
                return result;
            }

            _isRunning = true;
        }

        _ = RunAsync();
        return result;
    }

    private async Task RunAsync()
    {
        while (TakeNext() is { } waiting)
        {
            try
            {
                waiting.SetResult(await call());
            }
            catch (Exception exception)
            {
                waiting.SetException(exception);
            }
        }
    }

    private TaskCompletionSource<T>? TakeNext()
    {
        lock (_gate)
        {
            (var next, _next) = (_next, null);
            _isRunning = next is not null;
            return next;
        }
    }
}
