namespace Bayou.Grains.Interfaces.Messages;

/// <summary>Results of messages for a receiver.</summary>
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
