using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Interfaces.Messages;

/// <summary>
/// Messages for one member of a subscription, in order. <see cref="Messages"/> holds entries in the form of
/// <see cref="DeliveryBuffer"/>; the receiver must not keep it beyond the call, since the sender uses the buffer again once the
/// call was answered.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.Delivery")]
public sealed record Delivery(
    [property: Id(0)] ChannelName Channel,
    [property: Id(1)] string Inbox,
    [property: Id(2)] BatchBytes Messages);

/// <summary>Outcomes of a delivery to a receiver.</summary>
public enum DeliveryOutcome
{
    /// <summary>Every message is in the connection's queue.</summary>
    Delivered,

    /// <summary>No client subscribes to the inbox now: nothing was sent.</summary>
    NoInterest,

    /// <summary>
    /// The gateway of another process was lost during the call, so the messages may or may not have arrived. Gateways never return this themselves.
    /// </summary>
    GatewayLost,
}

/// <summary>How a request to a client's inbox ended.</summary>
public enum RequestOutcome
{
    Replied,

    /// <summary>No client subscribes to the inbox.</summary>
    NoResponders,

    TimedOut,
}
