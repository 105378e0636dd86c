using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Orleans.Concurrency;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// A channel: the façade in front of the leader of its replicated log. The key is the channel's name. It comes into being with
/// the first publish or subscribe.
/// </summary>
[Alias("Bayou.IChannelGrain")]
public interface IChannelGrain : IGrainWithStringKey
{
    /// <summary>
    /// Appends a record batch; answered when a quorum has it on disk. Calls of one gateway carry increasing batch numbers and are
    /// taken in that order. The sender gives the memory away: the leader stamps the batch in place. Who hears nothing for two seconds sends
    /// it again, under the same number.
    /// </summary>
    [AlwaysInterleave, Alias("Publish"), ResponseTimeout("00:00:02")]
    ValueTask<PublishResult> PublishAsync(BatchBytes batch);

    [Alias("Subscribe")]
    Task<SubscribeResult> SubscribeAsync(SubscribeRequest request);

    /// <summary>Ends a member's subscription; null, or the error text for the client.</summary>
    [Alias("Unsubscribe")]
    Task<string?> UnsubscribeAsync(UnsubscribeRequest request);

    /// <summary>Takes acks of a subscription by wildcard: what it has on this channel bears the same secret. Answered when they are queued.</summary>
    [AlwaysInterleave, Alias("Ack")]
    Task AckAsync(AckBatch acks);

    /// <summary>Ends every subscription that this session, or an earlier one of the client, has here; durables stay.</summary>
    [Alias("EndSession")]
    Task EndSessionAsync(ClientId client, SessionEpoch session);

    /// <summary>Tells the client's subscriptions whether its heartbeats are answered.</summary>
    [AlwaysInterleave, Alias("SetClientHealth")]
    Task SetClientHealthAsync(ClientId client, bool answers);

    /// <summary>
    /// Removes messages below a sequence, oldest first: as many as one entry of the log takes, so that the channel is not held up. Call it
    /// again until the first sequence is as wanted, or stays where it is.
    /// </summary>
    [Alias("Purge")]
    Task<ChannelChange> PurgeAsync(ulong group, ulong before);

    /// <summary>
    /// Takes one message out: no subscriber is sent it from then on. <see cref="ChannelChangeOutcome.Gone"/> if it is not there,
    /// <see cref="ChannelChangeOutcome.TooMany"/> if so many were taken out that the channel remembers no more of them.
    /// </summary>
    [Alias("DeleteMessage")]
    Task<ChannelChange> DeleteMessageAsync(ulong group, ulong sequence, bool dryRun);

    /// <summary>Ends the channel, and before it, where that is wanted, the subscriptions of clients that receive.</summary>
    [Alias("Delete")]
    Task<ChannelChange> DeleteAsync(ulong group, bool withReceivers, bool dryRun);

    /// <summary>Forgets a durable, or a durable queue group, with its position; with its receivers only where that is wanted.</summary>
    [Alias("DeleteDurable")]
    Task<ChannelChange> DeleteDurableAsync(ulong group, DurableKey durable, bool withReceivers, bool dryRun);

    /// <summary>
    /// Has a durable, or a durable queue group, go on with the message of a sequence, for its receivers, too. The answer says how many messages come again, and
    /// how many it is never sent.
    /// </summary>
    [Alias("MoveDurable")]
    Task<ChannelChange> MoveDurableAsync(ulong group, DurableKey durable, ulong next, bool dryRun);

    /// <summary>
    /// Has a channel that is a copy of another server's take messages of clients, with the durables that go on here. It goes on at
    /// <paramref name="nextSequence"/> at least: the other server may hold nothing more of what it counted.
    /// </summary>
    [Alias("EndMirror")]
    Task<ChannelChange> EndMirrorAsync(ulong group, ulong nextSequence, IReadOnlyList<MirroredDurable> durables);

    /// <summary>The channel's state, as its leader keeps it in checkpoints; null if it has ended.</summary>
    [AlwaysInterleave, Alias("Capture")]
    Task<BatchBytes?> CaptureAsync(ulong group);

    /// <summary>
    /// Record batches, one behind the other, that hold messages between two sequences: from the first that is left on, as many as one call takes. Empty if
    /// there is none; null if the channel has ended.
    /// </summary>
    [AlwaysInterleave, Alias("ReadMessages")]
    Task<BatchBytes?> ReadMessagesAsync(ulong group, ulong first, ulong last);

    /// <summary>
    /// Which messages there are, and with which of them a time begins, in Unix nanoseconds, if one is asked for; null if the channel has ended.
    /// </summary>
    [AlwaysInterleave, Alias("FindMessages")]
    Task<HeldMessages?> FindMessagesAsync(ulong group, long? since);
}
