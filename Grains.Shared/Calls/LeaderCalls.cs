using Bayou.Grains.Interfaces.Streams;
using Bayou.Records.Retries;

namespace Bayou.Grains.Shared.Calls;

/// <summary>
/// Retries calls to grains that live on a channel's leader. Such a call fails at once while leadership moves, or while a dead silo has no successor yet. It is
/// repeated until it reaches its grain, its <see cref="CallTimes.RetryTime"/> is up, or the <see cref="RequestDeadline"/> has passed.
/// </summary>
public static class LeaderCalls
{
    /// <summary>
    /// Returns the result of a call that does no harm when it runs twice, or its last failure. Such a call only reads, or lets the grain recognise a repeat.
    /// Once <paramref name="givenUp"/> is cancelled the caller stops waiting, and the outcome of a call that is under way is unknown.
    /// </summary>
    public static Task<T> RetryAsync<T>(TimeProvider time, Func<Task<T>> call, CancellationToken givenUp = default) =>
        RepeatAsync(time, call, CallFailures.IsPassing, givenUp);

    /// <summary>Retries a call without a result.</summary>
    public static Task RetryAsync(TimeProvider time, Func<Task> call, CancellationToken givenUp = default) => RetryAsync(
        time,
        async () =>
        {
            await call();
            return true;
        },
        givenUp);

    /// <summary>
    /// Makes a call that must not run twice, such as a purge, which would then remove newer messages. It is repeated only while it is known not to be done.
    /// </summary>
    public static Task<T> AtMostOnceAsync<T>(TimeProvider time, Func<Task<T>> call) => RepeatAsync(
        time,
        () =>
        {
            // A change that is sent after the deadline would take effect behind its own error.
            RequestDeadline.Passed.ThrowIfCancellationRequested();
            return call();
        },
        static failure => CallFailures.OutcomeOf(failure) == CallOutcome.NotDone,
        CancellationToken.None);

    /// <summary>
    /// Changes a stream by a call that must not run twice. A read goes first and waits out a change of leader, so that the change seldom meets one.
    /// </summary>
    public static async Task<T> AtMostOnceAsync<T>(TimeProvider time, Func<IStreamGrain> stream, Func<IStreamGrain, Task<T>> change)
    {
        await RetryAsync(time, () => stream().ReadAsync(new MessageQuery(Sequence: long.MaxValue)));
        return await AtMostOnceAsync(time, () => change(stream()));
    }

    private static async Task<T> RepeatAsync<T>(TimeProvider time, Func<Task<T>> call, Func<Exception, bool> mayRepeat, CancellationToken givenUp)
    {
        var search = new LeaderSearch(time);
        while (true)
        {
            // A caller that passes a token has a limit of its own.
            var end = givenUp.CanBeCanceled ? givenUp : RequestDeadline.Passed;
            Task<T>? asked = null;
            try
            {
                asked = call();
                return await asked.WaitAsync(end);
            }
            catch (OperationCanceledException exception) when (end.IsCancellationRequested)
            {
                // The caller has stopped waiting, so a later failure of the call need not be reported.
                asked?.Ignore();
                if (givenUp.IsCancellationRequested)
                {
                    throw;
                }

                throw RequestDeadline.Expired(exception);
            }
            catch (Exception exception) when (mayRepeat(exception))
            {
                if (!search.HasTimeAfter(exception))
                {
                    throw;
                }

                await search.PauseAsync(givenUp);
                if (end.IsCancellationRequested && !givenUp.CanBeCanceled)
                {
                    throw;
                }
            }
        }
    }
}
