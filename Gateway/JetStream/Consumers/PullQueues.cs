using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.JetStream.Consumers;

/// <summary>
/// Passes on the pulls of one connection for one consumer in the order in which they came: each waits until the consumer has taken the one before it.
/// Any thread.
/// </summary>
internal sealed class PullQueues(TimeProvider time)
{
    /// <summary>
    /// A pull that has waited this long behind a failing one fails with it. Otherwise the pulls for an absent stream would time out one after the other.
    /// </summary>
    private static readonly TimeSpan SharesFailureAfter = TimeSpan.FromSeconds(1);

    /// <summary>The longest time for which a request for a consumer's figures waits for earlier pulls.</summary>
    private static readonly TimeSpan InfoPatience = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(StreamingConnection Client, string Subject), Task<ApiReply?>> _newest = [];

    /// <summary>Queues that have a pull under way.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _newest.Count;
            }
        }
    }

    /// <summary>Calls <paramref name="pull"/> once the client's earlier pulls on this subject have ended.</summary>
    public async Task<ApiReply?> RunAsync(StreamingConnection client, string subject, Func<Task<ApiReply?>> pull)
    {
        var (key, ended) = ((client, subject), new TaskCompletionSource<ApiReply?>(TaskCreationOptions.RunContinuationsAsynchronously));
        Task<ApiReply?>? previous;
        lock (_gate)
        {
            previous = _newest.GetValueOrDefault(key);
            _newest[key] = ended.Task;
        }

        ApiReply? reply = null;
        try
        {
            var since = time.GetTimestamp();
            var before = previous is null ? null : await previous;
            return reply = IsFailure(before) && time.GetElapsedTime(since) >= SharesFailureAfter ? before : await pull();
        }
        finally
        {
            lock (_gate)
            {
                if (_newest.GetValueOrDefault(key) == ended.Task)
                {
                    _newest.Remove(key);
                }
            }

            ended.SetResult(reply);
        }
    }

    /// <summary>Waits until the consumer has taken the pulls that have come on this subject so far, so that its figures count them.</summary>
    public async Task WaitForEarlierAsync(string subject)
    {
        Task earlier;
        lock (_gate)
        {
            earlier = Task.WhenAll(_newest.Where(queue => queue.Key.Subject == subject).Select(static queue => queue.Value));
        }

        await earlier.WaitAsync(InfoPatience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Whether a pull has reached no consumer. One that is refused for what it asks gets another status.</summary>
    private static bool IsFailure(ApiReply? reply) => reply is { } given && given.Headers.Span.SequenceEqual(ServerWriter.NoResponders);
}
