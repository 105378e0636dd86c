namespace Bayou.Gateway.Channels;

/// <summary>Counts the bytes that one client has published to channels and that are not stored yet.</summary>
internal sealed class OpenPublishes
{
    private long _readBytes;
    private long _bytes;
    private long _enough;
    private TaskCompletionSource? _caughtUp;

    /// <summary>Bytes not stored yet. Any thread.</summary>
    public long Bytes => Interlocked.Read(ref _bytes) + Volatile.Read(ref _readBytes);

    /// <summary>On the connection's read loop only.</summary>
    public void Add(int bytes) => _readBytes += bytes;

    /// <summary>Subtracts publishes that were stored or refused. Any thread.</summary>
    public void Remove(long bytes, bool areRefused)
    {
        var left = Interlocked.Add(ref _bytes, -bytes);
        if (Volatile.Read(ref _caughtUp) is { } caughtUp && (areRefused || left <= Volatile.Read(ref _enough)))
        {
            caughtUp.TrySetResult();
        }
    }

    /// <summary>
    /// Returns whether more than <paramref name="limit"/> bytes are open. If so, <paramref name="caughtUp"/> completes when the store has caught up or has
    /// refused a publish, since the rest may be refused as well. Called on the read loop at the end of a read.
    /// </summary>
    public bool CompleteRead(long limit, out Task caughtUp)
    {
        Interlocked.Add(ref _bytes, _readBytes);
        _readBytes = 0;
        if (Bytes <= limit)
        {
            caughtUp = Task.CompletedTask;
            return false;
        }

        // Resume at half the limit, or the client would be woken for every batch.
        Volatile.Write(ref _enough, limit / 2);
        var answered = Volatile.Read(ref _caughtUp);
        if (answered is null or { Task.IsCompleted: true })
        {
            // A pending task is kept, because the read loop already waits for it: this method is called once for each stream that the read published to.
            answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _caughtUp, answered);
        }

        if (Bytes <= _enough)
        {
            answered.TrySetResult();
        }

        caughtUp = answered.Task;
        return true;
    }
}
