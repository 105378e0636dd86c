using Bayou.Replication;

namespace Bayou.Grains.Replicas;

/// <summary>Reads that may wait for the disk.</summary>
internal static class SlowReads
{
    /// <summary>Runs a read off the grain threads, since the disk may be slow.</summary>
    public static Task<T> ReadAsync<T>(this IReplicaScheduler scheduler, Func<T> read)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        scheduler.RunLong(() =>
        {
            try
            {
                result.SetResult(read());
            }
            catch (Exception exception)
            {
                result.SetException(exception);
            }

            return Task.CompletedTask;
        });
        return result.Task;
    }
}
