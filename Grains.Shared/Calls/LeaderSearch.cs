using Bayou.Grains.Interfaces;
using Bayou.Records.Retries;

namespace Bayou.Grains.Shared.Calls;

/// <summary>Times the retries of publishes, acks and all other requests while a channel's leader changes.</summary>
internal sealed class LeaderSearch(TimeProvider time)
{
    private readonly long _start = time.GetTimestamp();
    private long? _lastFailure;
    private long? _serverLost;
    private bool _hasLostCall;
    private bool _hasLostConnect;
    private bool _hasBeenRerouted;
    private Backoff? _backoff;

    private CallTimes Times => CallTimes.Of(time);

    /// <summary>Whether time is up, so that the last failure is final.</summary>
    public bool IsOver(bool majorityIsAway = false) =>
        majorityIsAway ? time.GetElapsedTime(_start) >= Times.NoMajorityTime : time.GetElapsedTime(_serverLost ?? _start) >= Times.RetryTime;

    /// <summary>
    /// Notes a failed try, and says whether there is time for another. A call to a silent server fails only when that server is declared dead, which takes
    /// seconds. So does an attempt to connect to it, and a call that Orleans then passes to a server that does not lead. The time for retries counts from then,
    /// once for each, or none would be left for the successor.
    /// </summary>
    public bool HasTimeAfter(Exception failure)
    {
        var now = time.GetTimestamp();
        var wasSlow = time.GetElapsedTime(_lastFailure ?? _start, now) >= Times.RetryTime / 2;
        if (failure is SiloUnavailableException && !_hasLostCall)
        {
            (_serverLost, _hasLostCall) = (now, true);
        }
        else if (failure is OrleansMessageRejectionException && !_hasLostConnect && wasSlow)
        {
            (_serverLost, _hasLostConnect) = (now, true);
        }
        else if (failure is LeaderMovedException && !_hasBeenRerouted && wasSlow)
        {
            (_serverLost, _hasBeenRerouted) = (now, true);
        }

        _lastFailure = now;
        return !IsOver(majorityIsAway: failure.IsAbsence());
    }

    /// <summary>Waits for the answer to a call, unless its channel is found absent. Orleans would wait for a silent server much longer.</summary>
    /// <exception cref="LeaderMovedException">The channel is absent, and the outcome of the call is unknown.</exception>
    public async Task<T> WatchAsync<T>(Task<T> answer, Func<bool> isAbsent)
    {
        while (!answer.IsCompleted)
        {
            await ((Task)answer).WaitAsync(Times.LongestPause, time)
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
    public Task PauseAsync(CancellationToken givenUp = default) =>
        Task.Delay((_backoff ??= Times.CallPauses()).Next(), time, givenUp);
}
