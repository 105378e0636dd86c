using System.Collections.Concurrent;

namespace Bayou.Worlds.Processes;

/// <summary>The one thread on which the code of a world runs. Each <c>await</c> there comes back to it.</summary>
internal sealed class WorldThread : SynchronizationContext, IDisposable
{
    private readonly ConcurrentQueue<(SendOrPostCallback Callback, object? State)> _work = new();
    private readonly SemaphoreSlim _queued = new(0);
    private readonly TaskCompletionSource _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isEnded;

    public WorldThread() => new Thread(Loop) { IsBackground = true, Name = "World" }.Start();

    /// <summary>Fails with the first exception of a callback that no task awaits, such as a timer's. Never succeeds.</summary>
    public Task Failure => _failure.Task;

    /// <summary>Begins <paramref name="work"/> on the thread.</summary>
    public Task<T> RunAsync<T>(Func<Task<T>> work)
    {
        var begun = new TaskCompletionSource<Task<T>>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(_ => begun.SetResult(BeginAsync()), state: null);
        return begun.Task.Unwrap();

        // An exception before the first await belongs to the task too.
        async Task<T> BeginAsync() => await work();
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        _work.Enqueue((d, state));
        _queued.Release();
    }

    public override void Send(SendOrPostCallback d, object? state) => throw new NotSupportedException("No thread may wait for that of a world.");

    public override SynchronizationContext CreateCopy() => this;

    /// <summary>Ends the thread. What a world has left under way is dropped.</summary>
    public void Dispose()
    {
        _isEnded = true;
        _queued.Release();
    }

    private void Loop()
    {
        SetSynchronizationContext(this);
        for (_queued.Wait(); !_isEnded && _work.TryDequeue(out var work); _queued.Wait())
        {
            try
            {
                work.Callback(work.State);
            }
            catch (Exception exception)
            {
                _failure.TrySetException(exception);
            }
        }
    }
}
