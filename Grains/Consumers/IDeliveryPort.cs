using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Consumers;

/// <summary>Connects a subscription to the connections of its members.</summary>
public interface IDeliveryPort
{
    /// <summary>Opens a writer to one member. The writer needs no disposal.</summary>
    IDeliveryWriter Open(ChannelName channel, string inbox);

    /// <summary>Opens a writer to a receiver of a JetStream consumer. The writer needs no disposal.</summary>
    IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox);

    /// <inheritdoc cref="IReceiverProtocol.GiveUp"/>
    void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries);

    /// <inheritdoc cref="IReceiverProtocol.RefuseLetter"/>
    void RefuseLetter(ConsumerSettings consumer, ulong sequence, string reason)
    {
    }

    /// <inheritdoc cref="IReceiverProtocol.Sample"/>
    void Sample(ConsumerSettings consumer, in AcknowledgedDelivery delivery)
    {
    }

    /// <inheritdoc cref="IReceiverProtocol.Advise"/>
    void Advise(ConsumerSettings consumer, ConsumerEvent what, ConsumerPin? pin)
    {
    }

    /// <inheritdoc cref="ILocalGateway.ExpectAcks"/>
    void ExpectAcks(ChannelName channel, AckInbox inbox);

    /// <inheritdoc cref="ILocalGateway.ForgetAcks"/>
    void ForgetAcks(ChannelName channel, AckInbox inbox);
}
