using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Channels;

/// <summary>A channel as deliveries see it from their own threads. <c>ChannelReplica</c> describes each member.</summary>
internal interface IChannelView
{
    ChannelName Name { get; }

    GroupId Group { get; }

    ChannelPolicy Policy { get; }

    StreamSettings? Stream { get; }

    MessageSubjects Subjects { get; }

    RecordEncryption Encryption { get; }

    ulong FirstSequence { get; }

    ulong LastSequence { get; }

    bool RemovesAcknowledged { get; }

    bool HoldsLease { get; }

    Task ConfirmLeadingAsync();

    Task ProposeAsync(ChannelCommand command);

    /// <summary>Completes when all that was proposed is on the disk, also in a stream that asks for speed.</summary>
    Task SyncAsync();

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
