using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Orleans.Concurrency;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// The gateway in this process, for the grains beside it: any gateway reaches any client, over its routes, and this one costs no
/// call over a network.
/// </summary>
public interface ILocalGateway
{
    /// <summary>Null until the gateway can deliver.</summary>
    IGatewayObserver? Current { get; }

    /// <summary>The way to a receiver of a channel's messages, for as long as there is a <see cref="Current"/>.</summary>
    IDeliveryWriter Open(ChannelName channel, string inbox);

    /// <summary>
    /// A member of a subscription to a channel is served from here: its acks are to come here, also over servers that have no part in the cluster.
    /// </summary>
    void ExpectAcks(ChannelName channel, AckInbox inbox);

    /// <summary>Forgets an inbox for acks that is not served from here any more.</summary>
    void ForgetAcks(ChannelName channel, AckInbox inbox);
}

/// <summary>
/// Writes stored messages to one receiver, in the form of its protocol: some calls of <see cref="TryWrite"/>, then <see cref="FlushAsync"/>. One caller at a
/// time.
/// </summary>
public interface IDeliveryWriter
{
    /// <summary>Takes a message, whose bytes are read during the call alone. False if it cannot be sent now: it was not taken.</summary>
    bool TryWrite(in Record message, uint redeliveryCount);

    /// <summary>Sends what was taken. Completed when the receiver has room for more, or when it is known that it was not reached.</summary>
    ValueTask<DeliveryOutcome> FlushAsync();
}

/// <summary>
/// Calls of grains to a gateway. Every call is answered, which is the back-pressure: a sender keeps one delivery in flight per member, so order holds although
/// calls interleave.
/// </summary>
[Alias("Bayou.IGatewayObserver")]
public interface IGatewayObserver : IGrainObserver
{
    /// <summary>Writes messages to a member's inbox; answered once the connection has room for more.</summary>
    [AlwaysInterleave, Alias("Deliver")]
    Task<DeliveryOutcome> DeliverAsync(Delivery delivery);

    /// <summary>
    /// Sends an empty request to <paramref name="inbox"/> and waits for any reply: a heartbeat. Clients may be given any time for it, so the caller has
    /// to see to it that it does not wait for a gateway that is gone.
    /// </summary>
    [AlwaysInterleave, Alias("Request"), ResponseTimeout("49.00:00:00")]
    Task<RequestOutcome> RequestAsync(string inbox, TimeSpan timeout);

    /// <summary>A session has ended: answered once the gateway no longer takes publishes for it.</summary>
    [AlwaysInterleave, Alias("EndSession"), ResponseTimeout("00:00:01")]
    Task EndSessionAsync(SessionInfo session);
}
