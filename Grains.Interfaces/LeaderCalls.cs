namespace Bayou.Grains.Interfaces;

/// <summary>
/// Calls of grains that live on the leader of a channel. While leadership moves, or a silo has died and no other silo has taken over yet, such a call fails at
/// once; it is made again until it finds its grain or its time is up.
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
            catch (Exception exception) when (IsPassing(exception) && !search.IsOver())
            {
                await search.PauseAsync(givenUp);
            }
        }
    }

    /// <summary>The same for a call without a result.</summary>
    public static Task RetryAsync(TimeProvider time, Func<Task> call, CancellationToken givenUp = default) => RetryAsync(
        time,
        async () =>
        {
            await call();
            return true;
        },
        givenUp);

    /// <summary>
    /// Whether the call failed because its grain was not where it should be; a moment later it may be. A grain on a silo that has just joined is refused its
    /// place by silos that have not heard of the new one yet, for which Orleans has no exception type of its own.
    /// </summary>
    public static bool IsPassing(Exception exception) =>
        exception is LeaderMovedException or OrleansMessageRejectionException or SiloUnavailableException || exception.GetType() == typeof(OrleansException);
}

/// <summary>
/// The grain that was called is not where its channel is led, or leadership moved while it was at work. Call again: it will be
/// found elsewhere. Whether the request took effect is unknown, so requests that are repeated must say that they are the same.
/// </summary>
[GenerateSerializer, Alias("Bayou.LeaderMovedException")]
public sealed class LeaderMovedException : OrleansException
{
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
}

/// <summary>How long publishes, acks and all other requests are carried after the leader of a channel while it moves.</summary>
internal sealed class LeaderSearch(TimeProvider time)
{
    /// <summary>Longer than any failover should take, and shorter than any client waits.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>The same where a majority is known to be away: the client should hear of it.</summary>
    private static readonly TimeSpan QuorumPatience = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    private readonly long _start = time.GetTimestamp();
    private TimeSpan _pause = TimeSpan.FromMilliseconds(10);

    /// <summary>Whether the last failure is the answer.</summary>
    public bool IsOver(bool majorityIsAway = false) => time.GetElapsedTime(_start) >= (majorityIsAway ? QuorumPatience : Patience);

    /// <summary>Waits before the next try, each time longer.</summary>
    public Task PauseAsync(CancellationToken givenUp = default)
    {
        var pause = _pause;
        _pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        return Task.Delay(pause, time, givenUp);
    }
}
