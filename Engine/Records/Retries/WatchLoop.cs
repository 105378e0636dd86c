namespace Bayou.Records.Retries;

/// <summary>
/// Repeats a question to the cluster that a server must keep asking, whatever fails. Unlike a job, such a watch belongs to no stream, so only the log tells of
/// its trouble: once for each outage that lasts.
/// </summary>
public static class WatchLoop
{
    /// <summary>Failovers and restarts end sooner than this, and are not worth a warning.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(30);

    /// <summary>Runs rounds until one returns true, or <paramref name="stopping"/> is cancelled. Throws nothing.</summary>
    /// <param name="round">Waits for news and takes it. The next round follows at once, unless this one fails.</param>
    /// <param name="onOutage">Gets the failure with which an outage has lasted long enough to be logged.</param>
    /// <param name="time">The server's clock.</param>
    /// <param name="stopping">Ends the watch.</param>
    public static async Task RunAsync(Func<Task<bool>> round, Action<Exception> onOutage, TimeProvider time, CancellationToken stopping)
    {
        var (pauses, answered, hasWarned) = (CallTimes.Of(time).CallPauses(), time.GetTimestamp(), false);
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                if (await round())
                {
                    return;
                }

                pauses.Reset();
                (answered, hasWarned) = (time.GetTimestamp(), false);
            }
            catch (Exception exception)
            {
                if (!hasWarned && !stopping.IsCancellationRequested && time.GetElapsedTime(answered) > QuietTime)
                {
                    hasWarned = true;
                    onOutage(exception);
                }

                // Unlike a plain await, this does not throw when the watch is ended meanwhile.
                await Task.WhenAny(Task.Delay(pauses.Next(), time, stopping));
            }
        }
    }
}
