using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Consumers;

/// <summary>The way from a subscription to its members' connections.</summary>
public interface IDeliveryPort
{
    /// <summary>The way to one member; it holds nothing that would have to be given back.</summary>
    IDeliveryWriter Open(ChannelName channel, string inbox);

    /// <summary>The same for a consumer that is none of NATS Streaming's.</summary>
    IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox);

    /// <inheritdoc cref="IReceiverProtocol.GiveUp"/>
    void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries);

    /// <inheritdoc cref="IReceiverProtocol.Sample"/>
    void Sample(ConsumerSettings consumer, in AcknowledgedDelivery delivery)
    {
    }

    /// <inheritdoc cref="ILocalGateway.ExpectAcks"/>
    void ExpectAcks(ChannelName channel, AckInbox inbox);

    /// <inheritdoc cref="ILocalGateway.ForgetAcks"/>
    void ForgetAcks(ChannelName channel, AckInbox inbox);
}
