using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// The channels that have a replica in this process. A gateway beside it publishes here instead of through the channel's grain: the
/// grain would only pass the batch on to the leader, each grain call costs several changes of thread, and the replica knows of a
/// new leader before Orleans does. Order, limits and fencing are the leader's business on either way.
/// </summary>
public interface IChannelPorts
{
    /// <summary>Whether there may be any.</summary>
    bool HasReplicas => true;

    /// <summary>The channel, or null where its grain has to be asked: it does not exist yet, or has no replica here.</summary>
    IChannelPort? Find(ChannelName channel);

    /// <summary>
    /// Has a channel come into being if there is none. Calls that follow each other are decided in their order, so that of many new channels the last ones
    /// find no room. Null where the channel is there, or where it is for its grain to find out; else why there is none.
    /// </summary>
    Task<PublishResult?> CreateAsync(ChannelName channel);

    /// <summary>
    /// Calls <paramref name="next"/> once a subscription was sent what it can be sent for now of the messages up to <paramref name="sequence"/>, which
    /// are being committed; calls follow each other in their order. False where the subscription is not delivered from this process.
    /// </summary>
    bool TryFollow(SubscriptionId subscription, ulong sequence, Action next);

    /// <summary>Takes acks to the silo that leads their channel; false where the subscription's grain has to be asked.</summary>
    Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks);

    /// <summary>Takes acks to a consumer without a grain; false if they may not have reached it.</summary>
    Task<bool> TryAcknowledgeAsync(ChannelName channel, string consumer, ConsumerAck[] acks, bool isConfirmed) => Task.FromResult(false);

    /// <summary>The same for a client's request for messages.</summary>
    Task<bool> TryPullAsync(ChannelName channel, string consumer, PullOrder order) => Task.FromResult(false);

    /// <summary>Takes a batch to a channel that has no replica here, when its grain cannot; null if no server that has a replica leads it.</summary>
    Task<PublishResult?> TryForwardAsync(ChannelName channel, BatchBytes batch) => Task.FromResult<PublishResult?>(null);

    /// <summary>The same for acks to a subscription; false if they may not have reached it.</summary>
    Task<bool> TryForwardAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);
}

/// <summary>A channel with a replica in this process, for the gateway in the same process.</summary>
public interface IChannelPort
{
    /// <summary>
    /// Queues a record batch under the rules of <see cref="IChannelGrain.PublishAsync"/>. Nothing may happen before
    /// <see cref="Run"/>, which is to be called without holding a lock. Continuations
    /// run on the replica's worker where it leads.
    /// </summary>
    Task<PublishResult> Enqueue(BatchBytes batch);

    /// <summary>Processes the queued batches, on this thread unless another thread is already doing so.</summary>
    void Run();

    /// <summary>
    /// Finds a message as of now, <see cref="StoredMessage.None"/> if there is none like this; null where this process is not sure to lead the channel, whose
    /// grain has to be asked then. To be called without holding a lock.
    /// </summary>
    ValueTask<StoredMessage?> TryReadAsync(MessageQuery query) => default;
}
