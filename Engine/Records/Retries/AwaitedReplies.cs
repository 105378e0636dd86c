using System.Collections.Concurrent;

namespace Bayou.Records.Retries;

/// <summary>
/// Requests whose senders wait for a reply, each under the key that its reply will carry. The sender decides how long it waits. It goes on in the thread pool,
/// so the thread that reads replies is never held up. Any thread.
/// </summary>
public sealed class AwaitedReplies<TKey, TReply>
    where TKey : notnull
{
    private readonly ConcurrentDictionary<TKey, TaskCompletionSource<TReply>> _waiting = new();

    /// <summary>The keys of the requests that wait now, in no order.</summary>
    public IEnumerable<TKey> Keys => _waiting.Select(static request => request.Key);

    /// <summary>Registers a request until the result is disposed. Call it before the request is sent, since the reply may come at once.</summary>
    /// <param name="key">A key that no other waiting request has.</param>
    /// <param name="isFinal">For a request that gets several replies: says whether one ends the wait. Null if the first one does.</param>
    public Entry Expect(TKey key, Func<TReply, bool>? isFinal = null)
    {
        var reply = new TaskCompletionSource<TReply>(isFinal, TaskCreationOptions.RunContinuationsAsynchronously);
        return _waiting.TryAdd(key, reply) ? new Entry(this, key, reply) : throw new InvalidOperationException($"Another request waits under the key {key}.");
    }

    /// <summary>Hands a reply to its request. False if the reply ends no wait: it is late, a repeat, not final, or was never asked for.</summary>
    public bool Answer(TKey key, TReply reply) =>
        _waiting.TryGetValue(key, out var request)
        && (request.Task.AsyncState is not Func<TReply, bool> isFinal || isFinal(reply))
        && request.TrySetResult(reply);

    /// <summary>Ends a wait with an exception, as when the connection that would bring the reply has closed.</summary>
    public void Fail(TKey key, Exception failure)
    {
        if (_waiting.TryGetValue(key, out var request) && request.TrySetException(failure))
        {
            // The sender may have given up, or may end with its server before it gets its turn. The runtime would report an unread failure as lost.
            _ = request.Task.Exception;
        }
    }

    /// <summary>One request in the table.</summary>
    public readonly struct Entry : IDisposable
    {
        private readonly AwaitedReplies<TKey, TReply> _table;
        private readonly TKey _key;
        private readonly TaskCompletionSource<TReply> _reply;

        internal Entry(AwaitedReplies<TKey, TReply> table, TKey key, TaskCompletionSource<TReply> reply) => (_table, _key, _reply) = (table, key, reply);

        /// <summary>The reply. Cancelled if the entry is disposed before it comes.</summary>
        public Task<TReply> Reply => _reply.Task;

        public void Dispose()
        {
            _table._waiting.TryRemove(KeyValuePair.Create(_key, _reply));
            _reply.TrySetCanceled();
        }
    }
}
