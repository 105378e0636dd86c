using Bayou.Replication;
using Bayou.Storage;

namespace Bayou.Grains.Replicas;

/// <summary>
/// Reclaims the space of deleted messages and indexes sealed segments, outside the workers and at a limited rate. One run at a time.
/// </summary>
/// <param name="store">The store to compact.</param>
/// <param name="services">Provides the scheduler and the clock.</param>
/// <param name="bytesPerSecond">Rate limit for reading and writing.</param>
/// <param name="fail">Stops the process.</param>
internal sealed class CompactionRun(ISiloStore store, ReplicaServices services, long bytesPerSecond, Action<Exception> fail) : IDisposable
{
    /// <summary>Small enough to let others use the disk between steps.</summary>
    private const int StepBytes = 1 << 20;

    /// <summary>Pause before a retry when compaction is blocked, for example by damage that is being repaired.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _underWay = new(1, 1);
    private volatile bool _isEnding;
    private int _wishes;

    /// <summary>Asks for a run, since there may be something to do. Any thread.</summary>
    public void Want()
    {
        if (Interlocked.Increment(ref _wishes) == 1)
        {
            services.Scheduler.RunLong(RunAsync);
        }
    }

    /// <summary>Stops using the store. An unfinished compaction resumes at the next start.</summary>
    public Task StopAsync()
    {
        _isEnding = true;
        return _underWay.WaitAsync();
    }

    public void Dispose() => _underWay.Dispose();

    private async Task RunAsync()
    {
        try
        {
            int wishes;
            do
            {
                wishes = Volatile.Read(ref _wishes);
                while (!_isEnding && await StepAsync() is { IsDone: false } step)
                {
                    await Task.Delay(step.Bytes == 0 ? Pause : TimeSpan.FromSeconds((double)step.Bytes / bytesPerSecond), services.Time);
                }
            }
            while (!_isEnding && Interlocked.CompareExchange(ref _wishes, 0, wishes) != wishes);
        }
        catch (Exception exception)
        {
            fail(exception);
        }
    }

    private async Task<CompactionStep> StepAsync()
    {
        await _underWay.WaitAsync();
        try
        {
            return await services.Scheduler.RunBlockingAsync(() => store.Compact(StepBytes));
        }
        finally
        {
            _underWay.Release();
        }
    }
}
