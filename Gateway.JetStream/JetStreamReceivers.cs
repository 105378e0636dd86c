using System.Globalization;
using System.Text;
using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream;

/// <summary>Delivers the messages of consumers to JetStream's clients, as they were published, with a reply subject that identifies the delivery.</summary>
internal sealed class JetStreamReceivers(SubjectRouter router, StoredMessages stored, string? domain, TimeProvider time) : IReceiverProtocol
{
    /// <summary>A consumer sends more once the connection has fewer bytes than this waiting to be written.</summary>
    private const long RoomBytes = 4 << 20;

    /// <summary>Bytes sent to a client with flow control before it must first reply. The window doubles each time, up to <c>LongestWindowBytes</c>.</summary>
    private const long FirstWindowBytes = 2 << 20;

    private const long LongestWindowBytes = 32 << 20;

    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    private readonly SubjectRouter _router = router;
    private readonly InternalPublishers _replies = new(router);
    private readonly StoredMessages _stored = stored;
    private long _questionCount;

    /// <summary>The number that identifies this protocol in a consumer's settings.</summary>
    public const int Protocol = 1;

    public int Number => Protocol;

    public IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox) => new Writer(this, channel, consumer, inbox);

    public void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries)
    {
        var advisory = new MaxDeliveriesAdvisory
        {
            Id = Guid.NewGuid().ToString("N"),
            Timestamp = time.GetUtcNow(),
            Stream = consumer.Stream,
            Consumer = consumer.Name,
            Sequence = sequence,
            Deliveries = deliveries,
            Domain = domain,
        };
        var subject = Encoding.UTF8.GetBytes($"$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.{consumer.Stream}.{consumer.Name}");
        _replies.SendWithHeaders(subject, headers: [], ApiJson.Write(advisory));
    }

    public void Sample(ConsumerSettings consumer, in AcknowledgedDelivery delivery)
    {
        var metric = new AckMetric
        {
            Id = Guid.NewGuid().ToString("N"),
            Timestamp = time.GetUtcNow(),
            Stream = consumer.Stream,
            Consumer = consumer.Name,
            Number = delivery.Number,
            Sequence = delivery.Sequence,
            Delay = delivery.Delay,
            Deliveries = delivery.Deliveries,
            Domain = domain,
        };
        _replies.SendWithHeaders($"$JS.EVENT.METRIC.CONSUMER.ACK.{consumer.Stream}.{consumer.Name}", headers: [], ApiJson.Write(metric));
    }

    public void Republish(StreamSettings stream, ReadOnlySpan<byte> subject, in Record message, ulong previous)
    {
        using var payload = _stored.OpenPayload(message);
        var hasHeadersOnly = stream.Republish is { HasHeadersOnly: true };
        var others = string.Create(
            CultureInfo.InvariantCulture,
            $"Nats-Last-Sequence: {previous}\r\n{(hasHeadersOnly ? $"Nats-Msg-Size: {payload.Bytes.Length}\r\n" : "")}");
        var original = Encoding.UTF8.GetString(new MessageSubjects(stream.Channel).Of(message));
        using var own = _stored.OpenHeaders(message.Headers);
        var headers = PlaceHeaders.Add(own.Bytes, stream.Name, original, message.Sequence, message.Timestamp, others);
        _replies.SendWithHeaders(subject, headers, hasHeadersOnly ? [] : payload.Bytes);
    }

    private async ValueTask WaitForRoomAsync(Connection? connection, Question? question)
    {
        using var deadline = new CancellationTokenSource(LongestWait, time);
        try
        {
            if (connection is not null)
            {
                await connection.WaitUntilDrainedAsync(RoomBytes, deadline.Token);
            }

            if (question is not null)
            {
                await question.Answered.WaitAsync(deadline.Token);
            }
        }
        catch (OperationCanceledException)
        {
            // The client is slow, or gone: its connection's own limits take over from here.
        }

        question?.End();
    }

    /// <summary>
    /// A flow control request, which the client answers once it has read up to it. The answer comes on the request's own subject, from whichever server the
    /// client is connected to.
    /// </summary>
    private sealed class Question : IInternalSubscriber
    {
        private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly SubjectRouter _router;
        private readonly InternalSubscription _subscription;

        public Question(SubjectRouter router, string subject)
        {
            Subject = subject;
            _router = router;
            _subscription = router.Subscribe(Encoding.UTF8.GetBytes(subject), this, scope: InterestScope.Cluster);
        }

        public string Subject { get; }

        public Task Answered => _answered.Task;

        public void OnMessage(in PublishedMessage message) => _answered.TrySetResult();

        public void OnReadCompleted(Connection publisher)
        {
            // Nothing to flush: the answer is handled on arrival.
        }

        /// <summary>Stops waiting for the answer.</summary>
        public void End()
        {
            _answered.TrySetResult();
            _router.Unsubscribe(_subscription);
        }
    }

    private sealed class Writer(JetStreamReceivers receivers, ChannelName channel, ConsumerSettings consumer, string inbox) : IReceiverWriter
    {
        private readonly byte[] _inbox = Encoding.UTF8.GetBytes(inbox);
        private readonly MessageSubjects _subjects = new(channel.Value);
        private readonly byte[] _acks = AckSubject.PrefixOf(consumer.Stream, consumer.Name);
        private readonly ConsumerConfig _config = SettingsCodec.ConfigOf(consumer);
        private byte[]? _group;
        private InternalPublisher? _publisher;
        private Connection? _mostPending;
        private long _window = FirstWindowBytes;
        private long _unanswered;
        private Question? _question;

        public bool IsHeard
        {
            get
            {
                var publisher = receivers._replies.Rent();
                var isHeard = IsHeardBy(publisher);
                receivers._replies.Return(publisher);
                return isHeard;
            }
        }

        private InternalPublisher Publisher => _publisher ??= receivers._replies.Rent();

        public bool TryWrite(in Record message, in DeliveryNumbers numbers)
        {
            if (!IsHeardBy(Publisher))
            {
                return false;
            }

            Span<byte> reply = stackalloc byte[512];
            reply = WriteReply(reply, message, numbers);
            using var headers = receivers._stored.OpenHeaders(message.Headers);
            using var payload = receivers._stored.OpenPayload(message);
            var outcome = Publisher.Publish(new PublishedMessage
            {
                Subject = _inbox,
                StoredSubject = _subjects.Of(message),
                ReplyTo = reply,
                Headers = _config.HeadersOnly ? HeadersOf(headers.Bytes, payload.Bytes.Length) : headers.Bytes,
                Payload = _config.HeadersOnly ? [] : payload.Bytes,
            });
            if (outcome.ReceiverCount == 0)
            {
                return false;
            }

            _mostPending = outcome.MostPending ?? _mostPending;
            _unanswered += headers.Bytes.Length + payload.Bytes.Length;
            return true;
        }

        /// <summary>Size of a delivery including its reply subject, which clients count as well.</summary>
        public long SizeOf(in Record message, in DeliveryNumbers numbers)
        {
            Span<byte> reply = stackalloc byte[512];
            using var headers = receivers._stored.OpenHeaders(message.Headers);
            using var payload = receivers._stored.OpenPayload(message);
            return _subjects.Of(message).Length + WriteReply(reply, message, numbers).Length
                + (_config.HeadersOnly ? HeadersOf(headers.Bytes, payload.Bytes.Length).Length : headers.Bytes.Length + payload.Bytes.Length);
        }

        /// <summary>Sends an idle heartbeat. If a flow control request is unanswered it may have been lost, so the heartbeat names its reply subject.</summary>
        public void Beat(ulong number, ulong sequence)
        {
            Span<byte> status = stackalloc byte[ConsumerStatus.MaxBytes];
            TellStatus(_question is { Answered.IsCompleted: false } question
                ? ConsumerStatus.Stalled(number, sequence, question.Subject)
                : status[..ConsumerStatus.WriteIdleHeartbeat(status, number, sequence)]);
        }

        public void Tell(ReceiverNotice notice, long pendingMessages = 0, long pendingBytes = 0)
        {
            Span<byte> status = stackalloc byte[ConsumerStatus.MaxBytes];
            TellStatus(notice switch
            {
                ReceiverNotice.NoMessages => ConsumerStatus.NoMessages,
                ReceiverNotice.Expired => status[..ConsumerStatus.WriteRequestTimeout(status, pendingMessages, pendingBytes)],
                ReceiverNotice.BatchCompleted => status[..ConsumerStatus.WriteBatchCompleted(status, pendingMessages, pendingBytes)],
                ReceiverNotice.MessageTooLarge => status[..ConsumerStatus.WriteMessageTooLarge(status, pendingMessages, pendingBytes)],
                ReceiverNotice.ServerShutdown => status[..ConsumerStatus.WriteServerShutdown(status, pendingMessages, pendingBytes)],
                ReceiverNotice.ConsumerDeleted => ConsumerStatus.ConsumerDeleted,
                ReceiverNotice.LeadershipChange => ConsumerStatus.LeadershipChange,
                _ => ConsumerStatus.ExceededMaxWaiting,
            });
        }

        public ValueTask FlushAsync()
        {
            var question = consumer.HasFlowControl && _unanswered >= _window ? Ask() : null;
            if (_publisher is { } publisher)
            {
                publisher.Flush();
                receivers._replies.Return(publisher);
            }

            var connection = _mostPending is { } pending && pending.PendingBytes > RoomBytes ? pending : null;
            (_publisher, _mostPending) = (null, null);
            return connection is null && question is null ? ValueTask.CompletedTask : receivers.WaitForRoomAsync(connection, question);
        }

        /// <summary>
        /// Whether a client listens on the inbox. A push consumer needs a subscription to exactly its subject; a pulling client may have one wildcard
        /// subscription for all its inboxes.
        /// </summary>
        private bool IsHeardBy(InternalPublisher publisher) => consumer.Address.Length == 0
            ? publisher.IsAwaited(_inbox)
            : publisher.HasSubscriber(_inbox, _group ??= Encoding.UTF8.GetBytes(_config.DeliverGroup ?? string.Empty));

        /// <summary>Writes the ack subject of a delivery, into a new array if the target is too small.</summary>
        private Span<byte> WriteReply(Span<byte> target, in Record message, in DeliveryNumbers numbers)
        {
            var needed = _acks.Length + AckSubject.MaxNumberBytes;
            target = needed <= target.Length ? target : new byte[needed];
            return target[..AckSubject.Write(
                target, _acks, new AckNumbers(numbers.Deliveries, message.Sequence, numbers.Number, message.Timestamp, numbers.Pending))];
        }

        private static byte[] HeadersOf(ReadOnlySpan<byte> own, int payloadLength)
        {
            var headers = own.IsEmpty ? "NATS/1.0\r\n\r\n"u8 : own;
            return [.. headers[..^2], .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"Nats-Msg-Size: {payloadLength}\r\n\r\n"))];
        }

        private Question Ask()
        {
            _question = new Question(receivers._router, string.Create(
                CultureInfo.InvariantCulture, $"$JS.FC.{consumer.Stream}.{consumer.Name}.{Interlocked.Increment(ref receivers._questionCount)}"));
            Publisher.Publish(new PublishedMessage
            {
                Subject = _inbox, ReplyTo = Encoding.UTF8.GetBytes(_question.Subject), Headers = ConsumerStatus.FlowControlRequest,
            });
            (_unanswered, _window) = (0, Math.Min(2 * _window, LongestWindowBytes));
            return _question;
        }

        private void TellStatus(ReadOnlySpan<byte> status) => Publisher.Publish(new PublishedMessage { Subject = _inbox, Headers = status });
    }
}
