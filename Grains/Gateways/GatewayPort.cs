using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Gateways;

/// <summary>Delivers through the gateway in this process or, while that one cannot reach clients, through another live gateway.</summary>
internal sealed partial class GatewayPort(GatewayDirectory gateways, IEnumerable<IReceiverProtocol> protocols, ILogger<GatewayPort> logger) : IDeliveryPort
{
    private readonly Dictionary<int, IReceiverProtocol> _protocols = protocols.ToDictionary(static protocol => protocol.Number);

    public IDeliveryWriter Open(ChannelName channel, string inbox)
    {
        var elsewhere = new GatheringWriter(channel, inbox, DeliverElsewhereAsync);
        return gateways.Local is { } local ? new Writer(local, local.Open(channel, inbox), elsewhere) : elsewhere;
    }

    public IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox) => _protocols[consumer.Protocol].Open(channel, consumer, inbox);

    public void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries) => _protocols[consumer.Protocol].GiveUp(consumer, sequence, deliveries);

    public void RefuseLetter(ConsumerSettings consumer, ulong sequence, string reason) =>
        _protocols[consumer.Protocol].RefuseLetter(consumer, sequence, reason);

    public void Sample(ConsumerSettings consumer, in AcknowledgedDelivery delivery) => _protocols[consumer.Protocol].Sample(consumer, delivery);

    public void Advise(ConsumerSettings consumer, ConsumerEvent what, ConsumerPin? pin) => _protocols[consumer.Protocol].Advise(consumer, what, pin);

    public void ExpectAcks(ChannelName channel, AckInbox inbox) => gateways.Local?.ExpectAcks(channel, inbox);

    public void ForgetAcks(ChannelName channel, AckInbox inbox) => gateways.Local?.ForgetAcks(channel, inbox);

    private async Task<DeliveryOutcome> DeliverElsewhereAsync(Delivery delivery)
    {
        IGatewayObserver? gateway = null;
        try
        {
            gateway = await gateways.FindAsync();
            return gateway is null ? DeliveryOutcome.NoInterest : await gateway.DeliverAsync(delivery);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            LogGatewayLost(exception, delivery.Channel.Described);
            if (gateway is not null)
            {
                gateways.Forget(gateway);
            }

            return DeliveryOutcome.GatewayLost;
        }
    }

    [LoggerMessage(2002, LogLevel.Warning, "Gateway of a subscription to {Channel} lost, trying another one")]
    private partial void LogGatewayLost(Exception exception, string channel);

    /// <summary>Chooses between the local gateway and a remote one again after each flush.</summary>
    private sealed class Writer(ILocalGateway gateway, IDeliveryWriter here, IDeliveryWriter elsewhere) : IDeliveryWriter
    {
        private IDeliveryWriter? _way;

        public bool TryWrite(in Record message, uint redeliveryCount) =>
            (_way ??= gateway.Current is null ? elsewhere : here).TryWrite(message, redeliveryCount);

        public ValueTask<DeliveryOutcome> FlushAsync()
        {
            var way = _way ?? here;
            _way = null;
            return way.FlushAsync();
        }
    }
}

/// <summary>Gathers messages for a receiver, so that one call takes all of them to the gateway of another process.</summary>
internal sealed class GatheringWriter(ChannelName channel, string inbox, Func<Delivery, Task<DeliveryOutcome>> deliver) : IDeliveryWriter
{
    private DeliveryBuffer _messages = new();

    public bool TryWrite(in Record message, uint redeliveryCount)
    {
        _messages.Add(message, redeliveryCount);
        return true;
    }

    public async ValueTask<DeliveryOutcome> FlushAsync()
    {
        var outcome = await deliver(new Delivery(channel, inbox, new BatchBytes(_messages.Written)));
        if (outcome == DeliveryOutcome.GatewayLost)
        {
            // The call to the lost gateway may still be reading the old buffer.
            _messages = new DeliveryBuffer();
        }

        _messages.Clear();
        return outcome;
    }
}
