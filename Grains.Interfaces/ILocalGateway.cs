using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Orleans.Concurrency;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// The gateway in this process, for the grains in the same process. Any gateway reaches any client over its routes, and this one needs no network call.
/// </summary>
public interface ILocalGateway
{
    /// <summary>Null until the gateway can deliver.</summary>
    IGatewayObserver? Current { get; }

    /// <summary>Opens a writer to one receiver of a channel's messages. It is usable for as long as there is a <see cref="Current"/>.</summary>
    IDeliveryWriter Open(ChannelName channel, string inbox);

    /// <summary>
    /// Announces that a subscription's member is served from here, so that its acks are routed here, even through servers outside the cluster.
    /// </summary>
    void ExpectAcks(ChannelName channel, AckInbox inbox);

    /// <summary>Withdraws an ack inbox that is no longer served from here.</summary>
    void ForgetAcks(ChannelName channel, AckInbox inbox);
}

/// <summary>
/// Writes stored messages to one receiver, in the form of its protocol: some calls of <see cref="TryWrite"/>, then <see cref="FlushAsync"/>. One caller at a
/// time.
/// </summary>
public interface IDeliveryWriter
{
    /// <summary>Accepts a message, whose bytes are read only during the call. False if it cannot be sent now, and so was not accepted.</summary>
    bool TryWrite(in Record message, uint redeliveryCount);

    /// <summary>Sends the accepted messages. Completes when the receiver has room for more, or is known to be unreachable.</summary>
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
    /// Sends a heartbeat: an empty request to <paramref name="inbox"/>, which any reply answers. The client's timeout can be of any length, so the caller must
    /// itself avoid waiting for a gateway that is gone.
    /// </summary>
    [AlwaysInterleave, Alias("Request"), ResponseTimeout("49.00:00:00")]
    Task<RequestOutcome> RequestAsync(string inbox, TimeSpan timeout);

    /// <summary>A session has ended: answered once the gateway no longer takes publishes for it.</summary>
    [AlwaysInterleave, Alias("EndSession"), ResponseTimeout("00:00:01")]
    Task EndSessionAsync(SessionInfo session);

    /// <summary>The gateway's own clients or, with a question, those that read one consumer.</summary>
    /// <param name="heartbeatInboxes">By client id; a session belongs to the connection that listens there.</param>
    /// <param name="question">Null for all clients.</param>
    [AlwaysInterleave, Alias("ListClients"), ResponseTimeout("00:00:02")]
    Task<ConnectedClient[]> ListClientsAsync(Dictionary<string, string> heartbeatInboxes, ReaderQuestion? question);

    /// <summary>Closes a connection, if it is one of this gateway's, and describes it; null otherwise.</summary>
    [AlwaysInterleave, Alias("CloseClient"), ResponseTimeout("00:00:02")]
    Task<ConnectedClient?> CloseClientAsync(string serverId, ulong cid, bool dryRun);
}
