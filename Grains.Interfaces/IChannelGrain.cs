using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Orleans.Concurrency;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// A channel: the façade in front of the leader of its replicated log. The key is the channel's name. The first publish or subscribe creates the channel.
/// </summary>
[Alias("Bayou.IChannelGrain")]
public interface IChannelGrain : IGrainWithStringKey
{
    /// <summary>
    /// Appends a record batch; answered when a quorum has it on disk. Calls of one gateway carry increasing batch numbers and are processed in that order. The
    /// sender hands over the memory: the leader stamps the batch in place. A sender that gets no answer for two seconds resends the batch under the same
    /// number.
    /// </summary>
    [AlwaysInterleave, Alias("Publish"), ResponseTimeout("00:00:02")]
    ValueTask<PublishResult> PublishAsync(BatchBytes batch);

    /// <summary>Makes no subscription once <paramref name="timeLeft"/> is over: its client has had an error, and could not close it.</summary>
    /// <remarks>With a <paramref name="group"/>, only that channel of this name is meant: <see cref="Refusals.UnknownChannel"/> if it is deleted.</remarks>
    [Alias("Subscribe")]
    Task<SubscribeResult> SubscribeAsync(SubscribeRequest request, TimeSpan? timeLeft = null, ulong? group = null);

    /// <summary>Ends a member's subscription; null, or the error text for the client.</summary>
    [Alias("Unsubscribe")]
    Task<string?> UnsubscribeAsync(UnsubscribeRequest request);

    /// <summary>Takes acks of a wildcard subscription, whose members on this channel share its ack secret. Answered when the acks are queued.</summary>
    [AlwaysInterleave, Alias("Ack")]
    Task AckAsync(AckBatch acks);

    /// <summary>Ends all subscriptions on this channel of this session and of the client's earlier sessions; durables stay.</summary>
    [Alias("EndSession")]
    Task EndSessionAsync(ClientId client, SessionEpoch session);

    /// <summary>Tells the client's subscriptions whether its heartbeats are answered.</summary>
    [AlwaysInterleave, Alias("SetClientHealth")]
    Task SetClientHealthAsync(ClientId client, bool answers);

    /// <summary>
    /// Removes messages below a sequence, oldest first, but only as many as one log entry covers, so that the channel is not held up. Call it again until the
    /// first sequence reaches the target or stops advancing.
    /// </summary>
    /// <param name="group">The channel of this name that is meant.</param>
    /// <param name="before">The target. No message is below 0, so that only looks, in every release.</param>
    /// <param name="askedBefore">The bound of a purge whose <see cref="ChannelChange.FirstToStay"/> is asked for; null for all messages.</param>
    /// <param name="askedKeep">The number of messages that such a purge keeps, in place of a bound.</param>
    [Alias("Purge")]
    Task<ChannelChange> PurgeAsync(ulong group, ulong before, ulong? askedBefore = null, ulong? askedKeep = null);

    /// <summary>
    /// Deletes one message, so that it is no longer delivered. <see cref="ChannelChangeOutcome.Gone"/> if it does not exist,
    /// <see cref="ChannelChangeOutcome.TooMany"/> if the channel cannot remember any more deleted messages.
    /// </summary>
    [Alias("DeleteMessage")]
    Task<ChannelChange> DeleteMessageAsync(ulong group, ulong sequence, bool dryRun);

    /// <summary>Deletes the channel. With <c>withReceivers</c> it first ends the active subscriptions.</summary>
    [Alias("Delete")]
    Task<ChannelChange> DeleteAsync(ulong group, bool withReceivers, bool dryRun);

    /// <summary>Deletes a durable, or a durable queue group, with its position. One that has active members needs <c>withReceivers</c>.</summary>
    [Alias("DeleteDurable")]
    Task<ChannelChange> DeleteDurableAsync(ulong group, DurableKey durable, bool withReceivers, bool dryRun);

    /// <summary>
    /// Moves a durable, or a durable queue group, to a sequence, for its active members too. The answer says how many messages are delivered again, and how
    /// many are skipped.
    /// </summary>
    [Alias("MoveDurable")]
    Task<ChannelChange> MoveDurableAsync(ulong group, DurableKey durable, ulong next, bool dryRun);

    /// <summary>
    /// Ends mirroring: the channel accepts publishes from clients, and takes over the given durables. It continues at <paramref name="nextSequence"/> or later,
    /// since the other server may have used sequences whose messages it no longer holds.
    /// </summary>
    [Alias("EndMirror")]
    Task<ChannelChange> EndMirrorAsync(ulong group, ulong nextSequence, IReadOnlyList<MirroredDurable> durables);

    /// <summary>The channel's state, as its leader keeps it in checkpoints; null if it has ended.</summary>
    [AlwaysInterleave, Alias("Capture")]
    Task<BatchBytes?> CaptureAsync(ulong group);

    /// <summary>
    /// Pins the channel for a backup, and returns the name of the silo whose <see cref="IBackupGrain"/> has the pin; null if the channel has ended. Only for
    /// silos that know <see cref="FormatLevels.Moments"/>.
    /// </summary>
    [AlwaysInterleave, Alias("Pin")]
    Task<string?> PinAsync(ulong group, string backup, int round);

    /// <summary>
    /// Reads on in what <see cref="StreamQuestion.Pin"/> has pinned. The last excerpt ends the pin. Null if the present leader does not have it.
    /// </summary>
    [AlwaysInterleave, Alias("ReadPinned")]
    Task<StreamExcerpt?> ReadPinnedAsync(string snapshot, ulong after);

    /// <summary>
    /// Reads concatenated record batches with the messages between two sequences, starting at the first remaining one, as many as fit in one call. Empty if
    /// there are none; null if the channel has ended.
    /// </summary>
    /// <remarks>With <paramref name="withIds"/> a stream also returns the trimmed messages that it keeps for their ids.</remarks>
    [AlwaysInterleave, Alias("ReadMessages")]
    Task<BatchBytes?> ReadMessagesAsync(ulong group, ulong first, ulong last, bool withIds = false);

    /// <summary>
    /// The sequences that the channel holds and, if a time is given in Unix nanoseconds, the first message from that time on; null if the channel has ended.
    /// </summary>
    [AlwaysInterleave, Alias("FindMessages")]
    Task<HeldMessages?> FindMessagesAsync(ulong group, long? since);
}
