using Bayou.Checker;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Simulation.Run;

namespace Bayou.Simulation.Workload;

/// <summary>Notes deliveries and acks of a stream's consumers in the history.</summary>
internal sealed class ConsumerBook
{
    private readonly RunServices _services;
    private readonly int _channel;
    private readonly Dictionary<string, (int Number, Grains.Channels.RangeSet Consumed)> _pages = new(StringComparer.Ordinal);

    public ConsumerBook(RunServices services, int channel)
    {
        (_services, _channel) = (services, channel);
        foreach (var consumer in services.Plan.Streams.Consumers)
        {
            var number = services.History.Names.AddSubscription(consumer.Name);
            _pages.Add(consumer.Name, (number, new()));
            Note(consumer.Name, new HistoryEvent { Kind = EventKind.Subscribed, IsQueueGroup = true });
        }

        services.Cluster.Consumers.Sent = OnSent;
    }

    /// <summary>Notes that a client got a message at one of its inboxes.</summary>
    public void Deliver(string consumer, int inbox, in ConsumerMessage message)
    {
        _services.Statistics.Count(message.Deliveries > 1 ? Happening.MessageRedelivered : Happening.MessageDelivered);
        Note(consumer, new HistoryEvent
        {
            Kind = EventKind.Delivered,
            Member = inbox,
            Sequence = message.Sequence,
            Value = message.Value,
            Hash = message.Hash,
            IsRedelivered = message.Deliveries > 1,
        });
    }

    /// <summary>Notes that a client has acknowledged a message.</summary>
    public void Consume(string consumer, ulong sequence)
    {
        _pages[consumer].Consumed.Add(new SequenceRange(sequence, sequence));
        Note(consumer, new HistoryEvent { Kind = EventKind.Consumed, Sequence = sequence });
    }

    /// <summary>Notes that a client got the confirmation that its ack is in the log.</summary>
    public void Confirm(string consumer, ulong sequence)
    {
        _services.Statistics.Count(Happening.AckConfirmed);
        Note(consumer, new HistoryEvent { Kind = EventKind.Confirmed, Sequence = sequence });
    }

    /// <summary>Whether everything up to a message was acknowledged. In a bucket only the last one is there for certain.</summary>
    public bool HasConsumed(string consumer, ulong last) => last == 0 || (_services.Plan.Streams.Streams[0].IsBucket
        ? _pages[consumer].Consumed.Contains(last)
        : _pages[consumer].Consumed.Ranges is [{ First: 1 } range, ..] && range.Last >= last);

    /// <summary>Notes that a consumer had enough time for everything.</summary>
    public void Close(string consumer) => Note(consumer, new HistoryEvent { Kind = EventKind.Drained });

    private void OnSent(ConsumerParcel parcel)
    {
        foreach (var message in parcel.Messages)
        {
            Note(parcel.Consumer, new HistoryEvent
            {
                Kind = EventKind.Sent, Member = (int)parcel.Term, Sequence = message.Sequence, Deliveries = message.Deliveries,
            });
        }
    }

    private void Note(string consumer, in HistoryEvent item) =>
        _services.History.Add(item with { Time = _services.Loop.Now, Actor = _pages[consumer].Number, Channel = _channel });
}
