using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Passes the acks of this server's clients to one server that has joined the cluster. Deliveries reach those clients over the routes even while this server
/// waits to join, and would repeat without end.
/// </summary>
internal sealed class AckRelay(LocalInterest interest) : IForwarder
{
    /// <summary>The queue group that marks such an ack on a route. Routes are told of no clients in a group of this name.</summary>
    public static ReadOnlySpan<byte> Group => "$BAYOU.ACKS"u8;

    public PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher) =>
        message.MayBeRequest && interest.FindAckTaker() is { } route ? dispatcher.SendTo(route, message, Group) : default;
}
