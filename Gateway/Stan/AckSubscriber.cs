using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Takes acks (<c>subject=1, sequence=2</c>) on a subscription's ack inbox, and ignores anything else, as STAN does. All acks are for
/// <paramref name="adopted"/> if that is given; otherwise the subject, after its first <paramref name="prefixLength"/> bytes, identifies the subscription.
/// Channel names in acks belong to the account of <paramref name="keys"/>.
/// </summary>
internal sealed class AckSubscriber(AckCollectors collectors, ILogger logger, StanKeys keys, AckInbox? adopted = null, int prefixLength = 0)
    : IInternalSubscriber
{
    private const int ChannelField = 1;
    private const int SequenceField = 2;

    private readonly bool _isTraced = logger.IsEnabled(LogLevel.Trace);

    public bool TakesRelayedAcks => true;

    public void OnMessage(in PublishedMessage message)
    {
        if (message.Publisher is not { } publisher)
        {
            return;
        }

        var connection = StanConnection.Of(publisher);
        var last = connection.LastAcksOn(message.Subject);
        AckInbox inbox = default;
        if ((last is null && !TryFindInbox(message.Subject, out inbox)) || !TryReadSequence(message.Payload, out var sequence))
        {
            return;
        }

        if ((last ?? FindCollector(connection, inbox, message)) is not { } collector)
        {
            return;
        }

        if (_isTraced)
        {
            StreamingLog.AckReceived(logger, collector.Subscription, sequence);
        }

        collector.Add(sequence);
        if (!collector.IsTouched)
        {
            collector.IsTouched = true;
            connection.TouchedAcks.Add(collector);
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        var touched = StanConnection.Of(publisher).TouchedAcks;
        foreach (var collector in touched)
        {
            collector.IsTouched = false;
            collector.Send();
        }

        touched.Clear();
    }

    private AckCollector? FindCollector(StanConnection connection, AckInbox inbox, in PublishedMessage message)
    {
        if (inbox.IsOfWildcard)
        {
            return FindChannel(message.Payload) is { } channel ? collectors.Find(connection, inbox, new ChannelName(keys.Channel(channel))) : null;
        }

        var collector = collectors.Find(connection, inbox);
        connection.RememberAcks(collector, message.Subject);
        return collector;
    }

    private bool TryFindInbox(ReadOnlySpan<byte> subject, out AckInbox inbox)
    {
        inbox = adopted.GetValueOrDefault();
        return adopted is not null || (prefixLength > 0 ? AckInbox.TryParseToken(subject[prefixLength..], out inbox) : AckInbox.TryParse(subject, out inbox));
    }

    /// <summary>The channel that an ack names; null if the name is missing or invalid.</summary>
    private static string? FindChannel(ReadOnlySpan<byte> payload)
    {
        string? channel = null;
        var reader = new ProtoReader(payload);
        while (reader.TryNext())
        {
            if (reader.Field == ChannelField && reader.IsBytes)
            {
                channel = StanNames.IsChannel(reader.Bytes) ? Encoding.UTF8.GetString(reader.Bytes) : null;
            }
        }

        return channel;
    }

    private static bool TryReadSequence(ReadOnlySpan<byte> payload, out ulong sequence)
    {
        sequence = 0;
        var reader = new ProtoReader(payload);
        while (reader.TryNext())
        {
            if (reader.Field == SequenceField && reader.IsNumber)
            {
                sequence = reader.Number;
            }
        }

        return !reader.IsMalformed && sequence > 0;
    }
}
