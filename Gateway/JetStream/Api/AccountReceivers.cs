using Bayou.Gateway.JetStream.Consumers;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>Routes the deliveries of each consumer to the receivers of its account.</summary>
internal sealed class AccountReceivers(Func<string, JetStreamApi> find) : IReceiverProtocol
{
    public int Number => SettingsCodec.Protocol;

    public IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox) =>
        Find(ref consumer).Open(new ChannelName(ChannelKey.Parse(channel.Value).Name), consumer, inbox);

    public void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries) => Find(ref consumer).GiveUp(consumer, sequence, deliveries);

    public void RefuseLetter(ConsumerSettings consumer, ulong sequence, string reason) => Find(ref consumer).RefuseLetter(consumer, sequence, reason);

    public void Sample(ConsumerSettings consumer, in AcknowledgedDelivery delivery) => Find(ref consumer).Sample(consumer, delivery);

    public void Advise(ConsumerSettings consumer, ConsumerEvent what, ConsumerPin? pin) => Find(ref consumer).Advise(consumer, what, pin);

    public void Announce(StreamEvent what)
    {
        var key = ChannelKey.Parse(what.Stream);
        find(key.Account).Receivers.Announce(what with { Stream = key.Name });
    }

    public void Republish(StreamSettings stream, ReadOnlySpan<byte> subject, in Record message, ulong previous) =>
        find(ChannelKey.Parse(stream.Name).Account).Receivers.Republish(AccountStreams.Shown(stream), subject, message, previous);

    public bool DeduplicatesSources(StreamSettings stream) => OwnWindow.IsOf(stream, find(ChannelKey.Parse(stream.Name).Account).Streams.Limits);

    public bool SuitsCopies(ConsumerSettings consumer) => SettingsCodec.ConfigOf(consumer).AckPolicy == AckPolicy.FlowControl;

    /// <summary>Finds the receivers of the consumer's account, and changes the consumer's stream name to the one that clients know.</summary>
    private JetStreamReceivers Find(ref ConsumerSettings consumer)
    {
        var key = ChannelKey.Parse(consumer.Stream);
        if (key.Account != ChannelKey.Global)
        {
            consumer = consumer with { Stream = key.Name };
        }

        return find(key.Account).Receivers;
    }
}
