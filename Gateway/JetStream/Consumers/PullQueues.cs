using Bayou.Gateway.Channels;

namespace Bayou.Gateway.JetStream.Consumers;

/// <summary>
/// Passes on the pulls of one connection for one consumer in the order in which they came: each waits until the consumer has taken the one before it.
/// Any thread.
/// </summary>
internal sealed class PullQueues(TimeProvider time)
{
    /// <summary>A pull waits no longer for its turn. Where the stream does not answer, the pulls then fail side by side, not one after the other.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(StreamingConnection Client, string Subject), Task> _newest = [];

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
    public async Task<T> RunAsync<T>(StreamingConnection client, string subject, Func<Task<T>> pull)
    {
        var (key, ended) = ((client, subject), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Task? previous;
        lock (_gate)
        {
            previous = _newest.GetValueOrDefault(key);
            _newest[key] = ended.Task;
        }

        try
        {
            if (previous is not null)
            {
                await previous.WaitAsync(Timeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return await pull();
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

            ended.SetResult();
        }
    }
}
