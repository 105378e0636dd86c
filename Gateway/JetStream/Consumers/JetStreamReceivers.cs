using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Consumers;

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

    public int Number => SettingsCodec.Protocol;

    /// <summary>Announces changes of pauses and pins; null for no announcements.</summary>
    public Advisories? Advisories { get; init; }

    /// <summary>Tokens that the subjects of acks and flow control have before the stream's name, each with its dot.</summary>
    public string Place { get; init; } = "";

    /// <summary>Whether consumers without acks have the long subjects too, which the mirrors of nats-server before 2.14 cannot read.</summary>
    public bool IsAlwaysLong { get; init; }

    /// <summary>Whether the subjects are long only because the server has leaves, and so only while its whole cluster takes them.</summary>
    public bool IsLongForLeaves { get; init; }

    /// <summary>Returns a function that reads a stream's current mark, by the stream's name; null on a server with neither regions nor leaves.</summary>
    public Func<string, Func<StreamMark>>? Marks { get; init; }

    /// <summary>Acknowledges a consumer's messages up to a sequence, for a client that has answered flow control.</summary>
    public Action<ConsumerSettings, ulong> Acknowledge { get; init; } = static (_, _) => { };

    public void Advise(ConsumerSettings consumer, ConsumerEvent what, ConsumerPin? pin) => Advisories?.Tell(consumer, what, pin);

    public void Announce(StreamEvent what) => Advisories?.Tell(what);

    public void RefuseLetter(ConsumerSettings consumer, ulong sequence, string reason) => Advisories?.TellLetterRefused(consumer, sequence, reason);

    public IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox) => new Writer(this, channel, consumer, inbox);

    public void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries)
    {
        var advisory = new MaxDeliveriesAdvisory
        {
            Id = Chance.NewGuid().ToString("N"),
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
            Id = Chance.NewGuid().ToString("N"),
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
        if (!_stored.CanRead(payload))
        {
            return;
        }

        var hasHeadersOnly = stream.Republish is { HasHeadersOnly: true };
        var others = string.Create(
            CultureInfo.InvariantCulture,
            $"Nats-Last-Sequence: {previous}\r\n{(hasHeadersOnly ? $"Nats-Msg-Size: {payload.Bytes.Length}\r\n" : "")}");
        var original = Encoding.UTF8.GetString(new MessageSubjects(stream.Channel).Of(message));
        using var own = _stored.OpenHeaders(message.Headers);
        var headers = PositionHeaders.Add(own.Bytes, stream.Name, original, message.Sequence, message.Timestamp, others);
        _replies.SendWithHeaders(subject, headers, hasHeadersOnly ? [] : payload.Bytes);
    }

    private bool FallsBackToShort => IsLongForLeaves && !_router.HasLongAcks;

    private bool IsLong(ConsumerSettings consumer) => IsAlwaysLong || SettingsCodec.ConfigOf(consumer).AckPolicy != AckPolicy.None;

    private async ValueTask WaitForRoomAsync(Connection? connection, Question? question, bool needsAnswer)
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

        if (needsAnswer && question is not null)
        {
            await question.Answered;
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

        /// <summary>Gets the last stream sequence that the client says it has; 0 if it does not say.</summary>
        private readonly Action<ulong> _onAnswer;

        public Question(SubjectRouter router, string subject, Action<ulong> onAnswer)
        {
            Subject = subject;
            _onAnswer = onAnswer;
            _router = router;
            _subscription = router.Subscribe(Encoding.UTF8.GetBytes(subject), this, scope: InterestScope.Cluster);
        }

        public string Subject { get; }

        public Task Answered => _answered.Task;

        /// <summary>Whether the wait has ended without an answer.</summary>
        public bool IsLost { get; private set; }

        public void OnMessage(in PublishedMessage message)
        {
            if (!message.IsOwnOutput && !message.IsFromStream && _answered.TrySetResult())
            {
                _onAnswer(Utf8Parser.TryParse(HeaderBlock.Find(message.Headers, "Nats-Last-Stream"u8), out ulong last, out _) ? last : 0);
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: the answer is handled on arrival.
        }

        /// <summary>Stops waiting for the answer. May be called again.</summary>
        public void End()
        {
            if (_answered.TrySetResult())
            {
                IsLost = true;
            }

            _router.Unsubscribe(_subscription);
        }
    }

    private sealed class Writer(JetStreamReceivers receivers, ChannelName channel, ConsumerSettings consumer, string inbox) : IReceiverWriter
    {
        private readonly byte[] _inbox = Encoding.UTF8.GetBytes(inbox);
        private readonly MessageSubjects _subjects = new(channel.Value);
        private readonly byte[] _acks = AckSubject.PrefixOf((receivers.IsLong(consumer) ? receivers.Place : "") + consumer.Stream, consumer.Name);
        private readonly byte[]? _shortAcks = receivers.IsLongForLeaves ? AckSubject.PrefixOf(consumer.Stream, consumer.Name) : null;
        private readonly ConsumerConfig _config = SettingsCodec.ConfigOf(consumer);
        private readonly Func<StreamMark>? _readMark = receivers.IsLong(consumer) ? receivers.Marks?.Invoke(consumer.Stream) : null;
        private StreamMark _mark;

        /// <summary>The end of the ack subjects, with its dot; empty for none.</summary>
        private byte[] _ending = [];
        private InternalPublisher? _publisher;
        private Connection? _mostPending;
        private long _window = FirstWindowBytes;
        private long _unanswered;
        private Question? _question;

        /// <summary>Messages written since the last flow control request. Begins at 1, since an earlier leader may have sent some.</summary>
        private long _unaskedCount = 1;
        private bool _isIdle;

        public bool IsHeard => receivers._replies.IsHeard(_inbox, PushGroup);

        private byte[]? PushGroup => consumer.Address.Length == 0 ? null : field ??= Encoding.UTF8.GetBytes(_config.DeliverGroup ?? string.Empty);

        /// <summary>Whether acks are due from a client that acknowledges by flow control: before the consumer runs out of room, and when it is idle.</summary>
        private bool AreAcksDue => _config.AckPolicy == AckPolicy.FlowControl && _question is not { Answered.IsCompleted: false }
            && (2 * _unaskedCount > consumer.MaxPending || (_isIdle && (_unaskedCount > 0 || _question is { IsLost: true })));

        private InternalPublisher Publisher => _publisher ??= receivers._replies.Rent();

        public IDisposable Watch(Action onSubscribed) => receivers._router.Watches.Add(_inbox, onSubscribed);

        public bool TryWrite(in Record message, in DeliveryNumbers numbers)
        {
            if (!Publisher.IsListenedTo(_inbox, PushGroup))
            {
                return false;
            }

            Span<byte> reply = stackalloc byte[512];
            reply = WriteReply(reply, message, numbers);
            using var headers = receivers._stored.OpenHeaders(message.Headers);
            using var payload = receivers._stored.OpenPayload(message);
            if (!receivers._stored.CanRead(payload))
            {
                // A gateway that has missed a change of keys cannot decrypt. It must not deliver, or its client would acknowledge a body that it never got.
                return false;
            }

            var delivery = new PublishedMessage
            {
                Subject = _inbox,
                StoredSubject = _subjects.Of(message),
                ReplyTo = reply,
                Headers = HeadersOf(headers.Bytes, payload.Bytes.Length, numbers.PinId),
                Payload = _config.HeadersOnly ? [] : payload.Bytes,
            };
            var outcome = Publisher.Publish(delivery);
            if (outcome.ReceiverCount == 0)
            {
                return false;
            }

            _mostPending = outcome.MostPending ?? _mostPending;
            _unaskedCount++;
            _unanswered += _inbox.Length + reply.Length + delivery.Headers.Length + delivery.Payload.Length;
            return true;
        }

        /// <summary>Size of a delivery including its reply subject, which clients count as well.</summary>
        public long SizeOf(in Record message, in DeliveryNumbers numbers)
        {
            Span<byte> reply = stackalloc byte[512];
            using var headers = receivers._stored.OpenHeaders(message.Headers);
            using var payload = receivers._stored.OpenPayload(message);
            return _subjects.Of(message).Length + WriteReply(reply, message, numbers).Length
                + HeadersOf(headers.Bytes, payload.Bytes.Length, numbers.PinId).Length + (_config.HeadersOnly ? 0 : payload.Bytes.Length);
        }

        /// <summary>Sends an idle heartbeat. If a flow control request is unanswered it may have been lost, so the heartbeat names its reply subject.</summary>
        public void Beat(ulong number, ulong sequence)
        {
            _isIdle = true;
            Span<byte> status = stackalloc byte[ConsumerStatus.MaxBytes];
            TellStatus(_question is { Answered.IsCompleted: false } question
                ? ConsumerStatus.Stalled(number, sequence, question.Subject)
                : status[..ConsumerStatus.WriteIdleHeartbeat(status, number, sequence)]);
        }

        public void AskForAcks() => _unaskedCount = Math.Max(_unaskedCount, 1);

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
                ReceiverNotice.PinLost => status[..ConsumerStatus.WritePinLost(status, pendingMessages, pendingBytes)],
                ReceiverNotice.RequestsPending => ConsumerStatus.RequestsPending,
                ReceiverNotice.PinMismatch => ConsumerStatus.PinMismatch,
                ReceiverNotice.ConsumerDeleted => ConsumerStatus.ConsumerDeleted,
                ReceiverNotice.LeadershipChange => ConsumerStatus.LeadershipChange,
                _ => ConsumerStatus.ExceededMaxWaiting,
            });
        }

        public ValueTask FlushAsync()
        {
            // A full window waits for its answer, for which heartbeats ask again. Earlier versions took flow control without them.
            var needsAnswer = _unanswered >= _window && consumer.Heartbeat > TimeSpan.Zero;
            var question = consumer.HasFlowControl && (_unanswered >= _window || AreAcksDue) ? Ask() : null;
            _isIdle = false;
            if (_publisher is { } publisher)
            {
                publisher.Flush();
                receivers._replies.Return(publisher);
            }

            var connection = _mostPending is { } pending && pending.PendingBytes > RoomBytes ? pending : null;
            (_publisher, _mostPending) = (null, null);
            return connection is null && question is null ? ValueTask.CompletedTask : receivers.WaitForRoomAsync(connection, question, needsAnswer);
        }

        public void StopWaiting() => _question?.End();

        /// <summary>Writes the ack subject of a delivery, into a new array if the target is too small.</summary>
        private Span<byte> WriteReply(Span<byte> target, in Record message, in DeliveryNumbers numbers)
        {
            // The mark is read each time, since this server may hear of a new stream later than its consumer does.
            if (_readMark?.Invoke() is { } mark && mark != _mark)
            {
                (_mark, _ending) = (mark, Encoding.UTF8.GetBytes($".{mark}"));
            }

            var (prefix, ending) = receivers.FallsBackToShort ? (_shortAcks!, Array.Empty<byte>()) : (_acks, _ending);
            var needed = prefix.Length + AckSubject.MaxNumberBytes + ending.Length;
            target = needed <= target.Length ? target : new byte[needed];
            var length = AckSubject.Write(
                target, prefix, new AckNumbers(numbers.Deliveries, message.Sequence, numbers.Number, message.Timestamp, numbers.Pending));
            ending.CopyTo(target[length..]);
            return target[..(length + ending.Length)];
        }

        private ReadOnlySpan<byte> HeadersOf(ReadOnlySpan<byte> own, int payloadLength, string? pinId) => !_config.HeadersOnly && pinId is null
            ? own
            : HeaderBlock.Rewrite(
                own,
                (_config.HeadersOnly ? string.Create(CultureInfo.InvariantCulture, $"Nats-Msg-Size: {payloadLength}\r\n") : "")
                    + (pinId is null ? "" : $"Nats-Pin-Id: {pinId}\r\n"),
                pinId is null ? ["Nats-Msg-Size:"] : _config.HeadersOnly ? ["Nats-Msg-Size:", "Nats-Pin-Id:"] : ["Nats-Pin-Id:"]);

        private void OnAnswer(ulong last)
        {
            if (last > 0 && _config.AckPolicy == AckPolicy.FlowControl)
            {
                receivers.Acknowledge(consumer, last);
            }
        }

        private Question Ask()
        {
            // A receiver that has left and come back can be written to while a request is open. Heartbeats name only one.
            if (_question is { Answered.IsCompleted: false })
            {
                _unanswered = 0;
                return _question;
            }

            var number = Interlocked.Increment(ref receivers._questionCount);
            var place = receivers.FallsBackToShort || (receivers.IsLongForLeaves && _config.AckPolicy == AckPolicy.None) ? "" : receivers.Place;
            var subject = string.Create(CultureInfo.InvariantCulture, $"$JS.FC.{place}{consumer.Stream}.{consumer.Name}.{number}");

            // The answer is routed by interest and may acknowledge messages, so a stream of the same name in another cluster must use another subject.
            subject += _readMark is null ? "" : $"-{_readMark()}";
            _question = new Question(receivers._router, subject, OnAnswer);
            Publisher.Publish(new PublishedMessage
            {
                Subject = _inbox, ReplyTo = Encoding.UTF8.GetBytes(_question.Subject), Headers = ConsumerStatus.FlowControlRequest,
            });
            (_unanswered, _unaskedCount, _window) = (0, 0, Math.Min(2 * _window, LongestWindowBytes));
            return _question;
        }

        private void TellStatus(ReadOnlySpan<byte> status) => Publisher.Publish(new PublishedMessage { Subject = _inbox, Headers = status });
    }
}
