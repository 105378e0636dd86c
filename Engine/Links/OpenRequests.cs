using Bayou.Records.Retries;

namespace Bayou.Links;

/// <summary>
/// Requests to other silos that are not answered yet. Answers get lost with links and silos, so each request ends by itself: with <paramref name="lost"/>, once
/// its silo is gone or <paramref name="timeout"/> is over. An answer to an earlier start of this silo, which numbered from another
/// <paramref name="firstNumber"/>, matches no request. The continuation of an answer runs on a pool thread, or inline with <paramref name="isFollowedAtOnce"/>.
/// Any thread.
/// </summary>
public sealed class OpenRequests<TAnswer>(TimeProvider time, TimeSpan timeout, ulong firstNumber, TAnswer lost, bool isFollowedAtOnce = false)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, Request> _open = [];
    private ulong _nextNumber = firstNumber;

    /// <summary>Time after which a request is repeated, since it or its answer may have been lost with a link.</summary>
    private TimeSpan RepeatInterval => CallTimes.Of(time).LinkTimeout / 4;

    /// <summary>
    /// Registers a request; returns the number that its answer must carry, and a task for the answer. <paramref name="isLost"/> tells when no answer will come;
    /// <paramref name="repeat"/> resends a request that is safe to repeat.
    /// </summary>
    public (ulong Number, Task<TAnswer> Answer) Add(Func<bool> isLost, Action<ulong>? repeat = null)
    {
        var request = new Request(isLost, repeat, time.GetTimestamp(), isFollowedAtOnce);
        lock (_gate)
        {
            _open.Add(_nextNumber, request);
            return (_nextNumber++, request.Answer.Task);
        }
    }

    public void Answer(ulong number, TAnswer answer)
    {
        Request? request;
        lock (_gate)
        {
            _open.Remove(number, out request);
        }

        request?.Answer.SetResult(answer);
    }

    /// <summary>Ends requests that are lost or timed out, and repeats others. To be called periodically, and when a silo is lost.</summary>
    public void Tick()
    {
        var ended = new List<Request>();
        var repeated = new List<(ulong Number, Action<ulong> Repeat)>();
        lock (_gate)
        {
            foreach (var (number, request) in _open.Where(pair => pair.Value.IsLost() || time.GetElapsedTime(pair.Value.Since) > timeout).ToList())
            {
                _open.Remove(number);
                ended.Add(request);
            }

            foreach (var (number, request) in _open)
            {
                if (request.Repeat is { } repeat && time.GetElapsedTime(request.Asked) > RepeatInterval)
                {
                    request.Asked = time.GetTimestamp();
                    repeated.Add((number, repeat));
                }
            }
        }

        repeated.ForEach(static request => request.Repeat(request.Number));
        ended.ForEach(request => request.Answer.SetResult(lost));
    }

    private sealed record Request(Func<bool> IsLost, Action<ulong>? Repeat, long Since, bool IsFollowedAtOnce)
    {
        public long Asked { get; set; } = Since;

        public TaskCompletionSource<TAnswer> Answer { get; } =
            new(IsFollowedAtOnce ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
