namespace Bayou.TestKit;

public static class TimedWait
{
    /// <summary>True once the task has ended, however it did; false if the time is up first.</summary>
    public static async Task<bool> EndsWithinAsync(this Task task, TimeSpan limit)
    {
        await task.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }
}
