using System.Diagnostics.CodeAnalysis;

namespace Bayou.Replication;

/// <summary>Runs steps that read whole streams outside the pool, a few at a time: thousands of groups may ask at once. Any thread.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore whose wait handle is not used holds nothing.")]
internal sealed class BlockingTurns(IReplicaScheduler scheduler, int atOnce)
{
    private readonly SemaphoreSlim _free = new(atOnce, atOnce);

    public async Task<T> RunAsync<T>(Func<T> step)
    {
        await _free.WaitAsync();
        try
        {
            return await scheduler.RunBlockingAsync(step);
        }
        finally
        {
            _free.Release();
        }
    }
}
