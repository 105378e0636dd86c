using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

internal sealed partial class MessageDispatcher
{
    /// <summary>
    /// Queues a message of this server for the NATS system that it is a client of. This server cannot see the subscriptions there, so only the lack of a
    /// connection counts as no interest.
    /// </summary>
    public PublishOutcome Send(in PublishedMessage message, UplinkConnection? uplink)
    {
        if (uplink is null)
        {
            return default;
        }

        if (uplink.Accepts(message))
        {
            var tally = new Tally();
            Relay(uplink, message, queueGroups: default, message.TotalSizeDigits, ref tally);
            if (tally.ReceiverCount == 0)
            {
                return default;
            }
        }

        return new PublishOutcome(ReceiverCount: 1, uplink);
    }

    /// <summary>Hands a message from the uplink to the part of this server that subscribed to it.</summary>
    public void Receive(in PublishedMessage message, InternalSubscription subscription)
    {
        if (subscription.Predicate is { } predicate && !predicate(message.Subject))
        {
            return;
        }

        var tally = new Tally();
        Deliver(subscription, message, ref tally);
    }
}
