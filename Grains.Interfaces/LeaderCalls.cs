namespace Bayou.Grains.Interfaces;

/// <summary>
/// Retries calls to grains that live on a channel's leader. Such a call fails at once while leadership moves, or while a dead silo has no successor yet. It is
/// repeated until it reaches its grain or time is up.
/// </summary>
public static class LeaderCalls
{
    /// <summary>
    /// Returns the result of <paramref name="call"/>, or its last failure. The request itself must let the grain recognise a retry. Once
    /// <paramref name="givenUp"/> is cancelled the caller stops waiting, and the outcome of a call that is under way is unknown.
    /// </summary>
    public static async Task<T> RetryAsync<T>(TimeProvider time, Func<Task<T>> call, CancellationToken givenUp = default)
    {
        var search = new LeaderSearch(time);
        while (true)
        {
            Task<T>? asked = null;
            try
            {
                asked = call();
                return await asked.WaitAsync(givenUp);
            }
            catch (OperationCanceledException) when (givenUp.IsCancellationRequested)
            {
                // The caller has stopped waiting, so a later failure of the call need not be reported.
                asked?.Ignore();
                throw;
            }
            catch (Exception exception) when (IsPassing(exception) && !search.IsOver(majorityIsAway: IsAbsent(exception)))
            {
                await search.PauseAsync(givenUp);
            }
        }
    }

    /// <summary>Retries a call without a result.</summary>
    public static Task RetryAsync(TimeProvider time, Func<Task> call, CancellationToken givenUp = default) => RetryAsync(
        time,
        async () =>
        {
            await call();
            return true;
        },
        givenUp);

    /// <summary>Whether the call failed because too many of its channel's servers are down.</summary>
    public static bool IsAbsent(Exception exception) => exception is LeaderMovedException { IsAbsent: true };

    /// <summary>
    /// Whether the call failed because its grain was not in its expected place, so that a retry may succeed. This includes a plain Orleans exception: silos
    /// that have not heard of a new silo yet refuse to place grains on it, and Orleans has no exception type for that.
    /// </summary>
    public static bool IsPassing(Exception exception) =>
        exception is LeaderMovedException { IsStopped: false } or OrleansMessageRejectionException or SiloUnavailableException
        || exception.GetType() == typeof(OrleansException);
}

/// <summary>
/// The called grain is not on its channel's leader, or leadership moved during the call. Call again to reach the new leader. Whether the request took effect is
/// unknown, so a repeated request must be recognisable as a repeat.
/// </summary>
[GenerateSerializer, Alias("Bayou.LeaderMovedException")]
public sealed class LeaderMovedException : OrleansException
{
    /// <summary>Whether faults have stopped the channel, so that there is no leader to wait for.</summary>
    [Id(1)] public bool IsStopped { get; init; }

    public LeaderMovedException()
    {
    }

    public LeaderMovedException(string message)
        : base(message)
    {
    }

    public LeaderMovedException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    /// <summary>Whether too many of the channel's servers are down for any leader, so that a caller should soon give up.</summary>
    [Id(0)] public bool IsAbsent { get; init; }

    /// <summary>The failure of a call to a channel that is absent.</summary>
    public static LeaderMovedException Absent() => new("Most of the servers that have a copy are down.") { IsAbsent = true };
}

/// <summary>Times the retries of publishes, acks and all other requests while a channel's leader changes.</summary>
internal sealed class LeaderSearch(TimeProvider time)
{
    /// <summary>Longer than any failover should take, and shorter than any client waits.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>The shorter limit for when the majority is known to be unreachable: the client is to be told within two seconds.</summary>
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromMilliseconds(1200);

    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    private readonly long _start = time.GetTimestamp();
    private TimeSpan _pause = TimeSpan.FromMilliseconds(10);

    /// <summary>Whether time is up, so that the last failure is final.</summary>
    public bool IsOver(bool majorityIsAway = false) => time.GetElapsedTime(_start) >= (majorityIsAway ? QuorumTimeout : Timeout);

    /// <summary>Waits for the answer to a call, unless its channel is found absent. Orleans would wait for a silent server much longer.</summary>
    /// <exception cref="LeaderMovedException">The channel is absent, and the outcome of the call is unknown.</exception>
    public async Task<T> WatchAsync<T>(Task<T> answer, Func<bool> isAbsent)
    {
        while (!answer.IsCompleted)
        {
            await ((Task)answer).WaitAsync(LongestPause, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (!answer.IsCompleted && isAbsent())
            {
                answer.Ignore();
                throw LeaderMovedException.Absent();
            }
        }

        return await answer;
    }

    /// <summary>Waits before the next try, each time longer.</summary>
    public Task PauseAsync(CancellationToken givenUp = default)
    {
        var pause = _pause;
        _pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        return Task.Delay(pause, time, givenUp);
    }
}
