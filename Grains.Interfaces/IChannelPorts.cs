using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// The channels that have a replica in this process. A gateway in the same process publishes here instead of through the channel's grain: the grain would only
/// pass the batch on to the leader, each grain call costs several thread switches, and the replica learns of a new leader before Orleans does. On both paths
/// the leader enforces order, limits and fencing.
/// </summary>
public interface IChannelPorts
{
    /// <summary>Whether this process can hold replicas at all.</summary>
    bool HasReplicas => true;

    /// <summary>Grows whenever this process finds that another server has ended or fallen silent. Any thread.</summary>
    int LossCount => 0;

    /// <summary>The channel, or null where its grain has to be asked: it does not exist yet, or has no replica here.</summary>
    IChannelPort? Find(ChannelName channel);

    /// <summary>Whether this process knows that too many of a channel's servers are down for it to have a leader.</summary>
    bool IsAbsent(ChannelName channel) => false;

    /// <summary>
    /// Creates a channel if it does not exist. Consecutive calls are decided in order, so if a limit is reached, the last new channels are refused. Null if the
    /// channel exists, or if its grain has to find out; otherwise the refusal.
    /// </summary>
    Task<PublishResult?> CreateAsync(ChannelName channel);

    /// <summary>
    /// Calls <paramref name="next"/> once a subscription has been sent all that it can currently take of the messages up to <paramref name="sequence"/>, which
    /// are being committed. Callbacks run in the order of the calls. False if this process does not deliver for the subscription.
    /// </summary>
    bool TryFollow(SubscriptionId subscription, ulong sequence, Action next);

    /// <summary>Passes acks to the silo that leads their channel; false if the subscription's grain has to be asked.</summary>
    Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks);

    /// <summary>Passes acks to a consumer without a grain call; false if they may not have reached it.</summary>
    Task<bool> TryAcknowledgeAsync(ChannelName channel, string consumer, ConsumerAck[] acks, bool isConfirmed) => Task.FromResult(false);

    /// <summary>Passes a pull request to a consumer without a grain call; false if it may not have reached it.</summary>
    Task<bool> TryPullAsync(ChannelName channel, string consumer, PullOrder order) => Task.FromResult(false);

    /// <summary>
    /// Forwards a batch to a channel without a local replica, when its grain cannot take it; null if no server with a replica is alive.
    /// </summary>
    Task<PublishResult?> TryForwardAsync(ChannelName channel, BatchBytes batch) => Task.FromResult<PublishResult?>(null);

    /// <summary>Forwards acks to a subscription, when its grain cannot take them; false if they may not have reached it.</summary>
    Task<bool> TryForwardAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);
}

/// <summary>A channel with a replica in this process, for the gateway in the same process.</summary>
public interface IChannelPort
{
    /// <summary>Whether this process is sure to lead the channel.</summary>
    bool HoldsLease => false;

    /// <summary>Whether this process has the only replica, so that a batch waits for nothing but the store. Any thread.</summary>
    bool IsOnlyReplica => false;

    /// <summary>
    /// Queues a record batch under the rules of <see cref="IChannelGrain.PublishAsync"/>. Processing may wait for <see cref="Run"/>, which must be called
    /// outside any lock. If the replica leads, continuations run on its worker.
    /// </summary>
    Task<PublishResult> Enqueue(BatchBytes batch);

    /// <summary>Processes the queued batches, on this thread unless another thread is already doing so.</summary>
    void Run();

    /// <summary>
    /// Reads a message from the current state; <see cref="StoredMessage.None"/> if none matches. Null if this process is not sure that it leads the channel:
    /// ask the grain then. Do not call under a lock.
    /// </summary>
    ValueTask<StoredMessage?> TryReadAsync(MessageQuery query) => default;
}
