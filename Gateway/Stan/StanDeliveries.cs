using System.Buffers;
using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>Delivers messages to the inboxes of NATS Streaming's clients in one account.</summary>
internal sealed class StanDeliveries(
    StanSubjects subjects, InternalPublishers replies, StreamingTraffic traffic, TimeProvider time, ILogger logger, StoredPayloads payloads)
{
    /// <summary>A subscription sends more once its connection has fewer bytes than this waiting to be written.</summary>
    private const long RoomBytes = 4 << 20;

    private const int SmallestMessageBytes = 1024;

    /// <summary>How long a subscription waits for room on its connection; after that the connection's own limits apply.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    private readonly byte[] _subscribe = Encoding.UTF8.GetBytes(subjects.Subscribe);
    private readonly InternalPublishers _replies = replies;
    private readonly StreamingTraffic _traffic = traffic;
    private readonly ILogger _logger = logger;
    private readonly StoredPayloads _payloads = payloads;
    private readonly bool _isTraced = logger.IsEnabled(LogLevel.Trace);

    public IDeliveryWriter Open(ChannelName channel, string inbox) => new Writer(this, channel, inbox);

    /// <summary>Sends a batch of messages that another process has gathered.</summary>
    public ValueTask<DeliveryOutcome> DeliverAsync(Delivery delivery)
    {
        var writer = new Writer(this, delivery.Channel, delivery.Inbox);
        ReadOnlySpan<byte> rest = delivery.Messages.Bytes.Span;
        while (DeliveryBuffer.TryTake(ref rest, out var message)
            && writer.TryWrite(message.Sequence, message.Timestamp, message.ReplyTo, message.Payload, message.IsEncrypted, message.RedeliveryCount))
        {
            // The loop's condition sends each message.
        }

        return writer.FlushAsync();
    }

    private async ValueTask<DeliveryOutcome> WaitForRoomAsync(Connection connection)
    {
        using var deadline = new CancellationTokenSource(LongestWait, time);
        try
        {
            await connection.WaitUntilDrainedAsync(RoomBytes, deadline.Token);
        }
        catch (OperationCanceledException)
        {
            // The connection is slow, not gone: MaxInFlight and its own write deadline bound what it can hold up.
        }

        return DeliveryOutcome.Delivered;
    }

    private sealed class Writer(StanDeliveries deliveries, ChannelName channel, string inbox) : IDeliveryWriter
    {
        /// <summary>The subject by which permissions allow or deny a subscription to the channel. It ends in the channel's name.</summary>
        private readonly byte[] _right = [.. deliveries._subscribe, (byte)'.', .. Encoding.UTF8.GetBytes(ChannelKey.Parse(channel.Value).Name)];
        private readonly byte[] _inbox = Encoding.UTF8.GetBytes(inbox);
        private InternalPublisher? _publisher;
        private byte[] _message = [];
        private Connection? _mostPending;
        private int _count;
        private long _bytes;

        private ReadOnlySpan<byte> Channel => _right.AsSpan(deliveries._subscribe.Length + 1);

        public bool TryWrite(in Record message, uint redeliveryCount) =>
            TryWrite(message.Sequence, message.Timestamp, message.ReplyTo, message.Payload, message.IsEncrypted, redeliveryCount);

        /// <summary>
        /// Only the first message checks that the inbox has a subscriber, and that a reload has not denied it the channel since it subscribed. If the
        /// subscriber leaves later, the remaining messages still count as sent.
        /// </summary>
        public bool TryWrite(
            ulong sequence, long timestamp, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> payload, bool isEncrypted, uint redeliveryCount)
        {
            var publisher = _publisher ??= deliveries._replies.Rent();
            if (_count == 0 && (!publisher.HasRoom || publisher.IsDeniedToListeners(_inbox, deliveries._subscribe, _right)))
            {
                return false;
            }

            using var plain = deliveries._payloads.Open(payload, isEncrypted);
            if (!plain.IsReadable)
            {
                StreamingLog.NotDecrypted(deliveries._logger, channel, sequence);
                return true;
            }

            var written = Encode(sequence, timestamp, replyTo, plain.Bytes, redeliveryCount);
            var outcome = publisher.Publish(_inbox, replyTo: [], written);
            if (_count == 0 && outcome.ReceiverCount == 0)
            {
                return false;
            }

            if (deliveries._isTraced)
            {
                StreamingLog.Delivered(deliveries._logger, redeliveryCount > 0 ? "Redelivering" : "Delivering", inbox, channel, sequence);
            }

            _count++;
            _bytes += written.Length;
            _mostPending = outcome.MostPending ?? _mostPending;
            return true;
        }

        public ValueTask<DeliveryOutcome> FlushAsync()
        {
            var (count, mostPending) = (_count, _mostPending);
            deliveries._traffic.OnDelivered(count, _bytes);
            if (_publisher is { } publisher)
            {
                publisher.Flush();
                deliveries._replies.Return(publisher);
            }

            ArrayPool<byte>.Shared.Return(_message);
            (_publisher, _message, _mostPending, _count, _bytes) = (null, [], null, 0, 0);
            return count == 0 ? new(DeliveryOutcome.NoInterest)
                : mostPending is { } connection && connection.PendingBytes > RoomBytes ? deliveries.WaitForRoomAsync(connection)
                : new(DeliveryOutcome.Delivered);
        }

        private ReadOnlySpan<byte> Encode(ulong sequence, long timestamp, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> payload, uint redeliveryCount)
        {
            var needed = Channel.Length + replyTo.Length + payload.Length + StanWriter.MsgProtoOverheadBytes;
            if (_message.Length < needed)
            {
                ArrayPool<byte>.Shared.Return(_message);
                _message = ArrayPool<byte>.Shared.Rent(Math.Max(needed, SmallestMessageBytes));
            }

            return _message.AsSpan(0, StanWriter.WriteMsgProto(_message, sequence, Channel, replyTo, payload, timestamp, redeliveryCount));
        }
    }
}
