using System.Collections.Concurrent;

namespace Bayou.Grains.Streams;

/// <summary>The messages that one leader has proposed and is to republish, each with the previous sequence of its subject. One reader at a time.</summary>
internal sealed class RepublishQueue
{
    private readonly ConcurrentQueue<(ulong Sequence, ulong Previous)> _due = new();
    private ulong _limit = ulong.MaxValue;

    public void Add(ulong sequence, ulong previous) => _due.Enqueue((sequence, previous));

    /// <summary>The leader's reign is over. Sequences after the last applied one may go to the messages of its successor.</summary>
    public void EndAt(ulong last) => Volatile.Write(ref _limit, last);

    /// <summary>The next message, if it is stored: not after <paramref name="last"/>.</summary>
    public bool TryPeek(ulong last, out (ulong Sequence, ulong Previous) next) =>
        _due.TryPeek(out next) && next.Sequence <= Math.Min(last, Volatile.Read(ref _limit));

    public void RemoveFirst() => _due.TryDequeue(out _);
}
