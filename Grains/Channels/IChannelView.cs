using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Channels;

/// <summary>A channel as deliveries see it from their own threads. <see cref="ChannelReplica"/> describes each member.</summary>
internal interface IChannelView
{
    ChannelName Name { get; }

    GroupId Group { get; }

    ChannelPolicy Policy { get; }

    StreamSettings? Stream { get; }

    MessageSubjects Subjects { get; }

    ulong FirstSequence { get; }

    ulong LastSequence { get; }

    bool RemovesAcknowledged { get; }

    bool HoldsLease { get; }

    Task ConfirmLeadingAsync();

    Task ProposeAsync(ChannelCommand command);

    IDisposable Listen(Action onNews);

    /// <summary>Reports each run of messages that is removed from the middle of the channel, on its worker, until the result is disposed.</summary>
    IDisposable ListenForRemovals(Action<SequenceRange> onRemoved);

    IBatchReader OpenReader();

    IBatchReader OpenScan();

    bool IsDeleted(ulong sequence);

    bool HasExpired(ReadOnlySpan<byte> headers, long timestamp);

    ulong NextHeld(ulong sequence);

    ulong CountBetween(ulong after, ulong until);

    void NoteUse();
}

public sealed partial class ChannelReplica : IChannelView
{
    private Listeners<Action<SequenceRange>>? _removals;

    StreamSettings? IChannelView.Stream => Stream;

    MessageSubjects IChannelView.Subjects => Subjects;

    bool IChannelView.RemovesAcknowledged => RemovesAcknowledged;

    Task IChannelView.ProposeAsync(ChannelCommand command) => ProposeAsync(command);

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
