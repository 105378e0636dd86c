using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.ChannelReplicas;

public sealed partial class ChannelReplica : IChannelView
{
    private Listeners<Action<SequenceRange>>? _removals;

    StreamSettings? IChannelView.Stream => Stream;

    MessageSubjects IChannelView.Subjects => Subjects;

    RecordEncryption IChannelView.Encryption => Encryption;

    bool IChannelView.RemovesAcknowledged => RemovesAcknowledged;

    Task IChannelView.ProposeAsync(ChannelCommand command) => ProposeAsync(command);

    Task IChannelView.SyncAsync() => MaySkipSync ? _replica.ProposeAsync(ReadOnlyMemory<byte>.Empty) : Task.CompletedTask;

    IDisposable IChannelView.ListenForRemovals(Action<SequenceRange> onRemoved) => LazyInitializer.EnsureInitialized(ref _removals).Add(onRemoved);

    bool IChannelView.IsDeleted(ulong sequence) => IsDeleted(sequence);

    bool IChannelView.HasExpired(ReadOnlySpan<byte> headers, long timestamp) => HasExpired(headers, timestamp);

    ulong IChannelView.NextHeld(ulong sequence) => NextHeld(sequence);

    ulong IChannelView.CountBetween(ulong after, ulong until) => CountBetween(after, until);

    void IChannelView.NoteUse() => NoteUse();

    private void TellRemoved(Remove entry)
    {
        // A listener added concurrently checks the channel afterwards: either that check sees this removal, or this loop sees the listener.
        Interlocked.MemoryBarrier();
        foreach (var listener in Volatile.Read(ref _removals) is { } listeners ? listeners.All : [])
        {
            foreach (var (first, last) in listener is null ? [] : RemovedRuns.Read(entry))
            {
                listener!(new SequenceRange(first, last));
            }
        }
    }
}
