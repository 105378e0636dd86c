using System.Threading.Channels;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// The queue from the workers to one republisher. A stream always uses the same lane, whatever its settings and its leader, which keeps its order. Any thread
/// may add without blocking; one reader.
/// </summary>
/// <param name="maxBytes">Content that waiting batches may hold. Further ones are read from their channels.</param>
/// <param name="maxMessages">Messages that may wait. Further ones are set aside.</param>
internal sealed class RepublishLane(long maxBytes = 64 << 20, long maxMessages = 4_000_000)
{
    private readonly Channel<DueBatch> _waiting = Channel.CreateUnbounded<DueBatch>(new() { SingleReader = true });
    private long _bytes;
    private long _messages;

    public void Add(DueBatch due)
    {
        if (Volatile.Read(ref _messages) >= maxMessages)
        {
            due.Channel.Report(StreamEvent.SetAside(
                due.Stream.Name, origin: null, due.Messages[0].Sequence, "it cannot be republished: too many messages wait for that", due.Messages.Length));
            return;
        }

        due = Volatile.Read(ref _bytes) < maxBytes ? due : due with { Batch = null };
        Count(due, sign: 1);
        _waiting.Writer.TryWrite(due);
    }

    /// <summary>Completes when a batch waits.</summary>
    public async Task WaitAsync(CancellationToken end) => await _waiting.Reader.WaitToReadAsync(end);

    /// <summary>Takes the oldest batch; null if none waits.</summary>
    public DueBatch? Take()
    {
        if (_waiting.Reader.TryRead(out var due))
        {
            Count(due, sign: -1);
        }

        return due;
    }

    private void Count(DueBatch due, int sign)
    {
        Interlocked.Add(ref _bytes, sign * (due.Batch?.Bytes.Length ?? 0));
        Interlocked.Add(ref _messages, sign * due.Messages.Length);
    }
}
