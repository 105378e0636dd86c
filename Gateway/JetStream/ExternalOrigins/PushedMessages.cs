using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>
/// The deliveries of one push consumer on another server, from their arrival until they are stored. Core NATS may lose any of them, so their numbers are
/// checked, and nothing after a gap is accepted. Acks and answers to flow control are sent only when all earlier messages are stored. Any thread.
/// </summary>
/// <param name="consumer">The consumer as it was when it had no subscriber yet.</param>
/// <param name="acks">The consumer's ack policy.</param>
/// <param name="after">The sequence up to which messages are stored already.</param>
/// <param name="newest">None of those is newer than this; 0 if that is not known.</param>
internal sealed class PushedMessages(RemoteConsumer consumer, AckPolicy acks, ulong after, long newest)
{
    /// <summary>Twice the largest window of flow control. What a sender pushes beyond is dropped, and asked for again later.</summary>
    private const long MaxWaitingBytes = 64 << 20;

    private const int OverheadBytes = 256;
    private const int MaxPerExcerpt = 1000;
    private const int TargetBytes = 256 * 1024;

    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _waiting = [];
    private readonly ulong _start = after;
    private TaskCompletionSource _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ulong _received = after;
    private ulong _number = consumer.Delivered.Consumer;
    private ulong _lastDelivered;
    private ulong _pendingCount = consumer.PendingCount;
    private ulong _messageCount;
    private long _bytes;
    private long _heardCount;
    private SessionCounts _counts;
    private volatile int _stalledCount;
    private volatile bool _isOver;

    /// <summary>Completes when a message or an answer begins to wait, or when the deliveries are over.</summary>
    public Task News => Volatile.Read(ref _news).Task;

    /// <summary>Whether nothing more is taken, because something was lost or the consumer is gone.</summary>
    public bool IsOver => _isOver;

    /// <summary>Grows with everything that arrives, heartbeats included.</summary>
    public long HeardCount => Volatile.Read(ref _heardCount);

    /// <summary>The heartbeats in a row in which the consumer has missed an answer to flow control.</summary>
    public int StalledCount => _stalledCount;

    /// <summary>Once it is over: the sequence behind which the origin has other messages than those that are stored; null if it has the same.</summary>
    public ulong? ReplacedAfter { get; private set; }

    public SessionCounts Counts
    {
        get
        {
            lock (_gate)
            {
                return _counts;
            }
        }
    }

    public void Take(ReceivedMessage message)
    {
        lock (_gate)
        {
            var count = _waiting.Count;
            if (_isOver)
            {
                return;
            }

            Interlocked.Increment(ref _heardCount);
            _isOver = _bytes > MaxWaitingBytes
                || !(AckSubject.TryParse(message.ReplyTo, out var ack) ? TryTakeDelivery(message, ack) : TryTakeStatus(message));
            if (_isOver || _waiting.Count > count)
            {
                _news.TrySetResult();
            }
        }
    }

    /// <summary>Drops the messages up to a sequence, which are stored now, and returns the answers that have waited for that.</summary>
    public List<PushAnswer> Release(ulong stored)
    {
        List<PushAnswer> due = [];
        lock (_gate)
        {
            Volatile.Write(ref _news, _news.Task.IsCompleted && !_isOver ? new(TaskCreationOptions.RunContinuationsAsynchronously) : _news);
            while (_waiting.TryPeek(out var first) && first.Sequence <= stored)
            {
                _waiting.Dequeue();
                _bytes -= first.Bytes;
                _messageCount -= first.Message is null ? 0UL : 1;
                if (first.Answer is { } answer)
                {
                    due.Add(answer);
                    _counts = answer.Headers.Length > 0 ? _counts with { FlowAnswers = _counts.FlowAnswers + 1 } : _counts;
                }
            }
        }

        // This kind of ack also covers all earlier messages.
        var last = due.FindLast(static answer => answer.IsOptional);
        due.RemoveAll(answer => answer.IsOptional && !ReferenceEquals(answer, last));
        return due;
    }

    /// <summary>The next messages, which stay until they are released, and the number of those that follow them here and in the origin.</summary>
    public (List<StoredMessage> Messages, ulong PendingCount) Peek()
    {
        lock (_gate)
        {
            var (messages, bytes) = (new List<StoredMessage>(), 0);
            foreach (var waiting in _waiting.TakeWhile(_ => messages.Count < MaxPerExcerpt && bytes < TargetBytes))
            {
                if (waiting.Message is { } message)
                {
                    messages.Add(message);
                    bytes += message.Headers.Length + message.Payload.Length;
                }
            }

            return (messages, _pendingCount + _messageCount - (ulong)messages.Count);
        }
    }

    private bool TryTakeDelivery(ReceivedMessage delivery, in AckSubject ack)
    {
        var numbers = ack.Numbers;
        if (numbers.ConsumerSequence != _number + 1 || numbers.StreamSequence is 0 or > StreamRules.MaxStartSequence)
        {
            return false;
        }

        if (numbers.StreamSequence <= _start && newest > 0 && numbers.Timestamp > newest)
        {
            ReplacedAfter = _received == _start ? numbers.StreamSequence - 1 : null;
            return false;
        }

        (_number, _lastDelivered, _pendingCount, _stalledCount) = (_number + 1, numbers.StreamSequence, numbers.PendingCount, 0);
        var answer = acks == AckPolicy.None ? null
            : new PushAnswer(Encoding.UTF8.GetString(delivery.ReplyTo), []) { IsOptional = acks == AckPolicy.FlowControl };
        var message = numbers.StreamSequence <= _received
            ? null
            : new StoredMessage(numbers.StreamSequence, numbers.Timestamp, "", delivery.Headers, delivery.Payload).WithSubject(delivery.Subject);
        _received = Math.Max(_received, numbers.StreamSequence);
        _counts = _counts with { Deliveries = _counts.Deliveries + 1, Repeats = _counts.Repeats + (message is null ? 1 : 0) };
        Add(message, answer);
        return true;
    }

    private bool TryTakeStatus(ReceivedMessage status)
    {
        if (!status.Headers.AsSpan().StartsWith("NATS/1.0 100"u8))
        {
            // Any other status means that the consumer is deleted or has another leader. A message without a status is not from the consumer, and is ignored.
            return !HeaderBlock.HasStatus(status.Headers);
        }

        if (Utf8Parser.TryParse(HeaderBlock.Find(status.Headers, "Nats-Last-Consumer"u8), out ulong sent, out _) && sent != _number)
        {
            return false;
        }

        var missed = HeaderBlock.FindText(status.Headers, "Nats-Consumer-Stalled"u8);
        _stalledCount = missed is not null && _messageCount == 0 ? _stalledCount + 1 : 0;

        // The answer is published with the stream's rights, so the other side must not be free to choose its subject.
        var subject = missed ?? Encoding.UTF8.GetString(status.ReplyTo);
        if (subject.Split('.') is ["$JS", "FC", ..] or ["_GR_", _, _, "$JS", "FC", ..] or ["_R_", ..])
        {
            Add(message: null, new PushAnswer(subject, [("Nats-Last-Consumer", Text(_number)), ("Nats-Last-Stream", Text(_lastDelivered))]));
        }

        return true;

        static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
    }

    private void Add(StoredMessage? message, PushAnswer? answer)
    {
        var waiting = new Waiting(_received, message, answer);
        _waiting.Enqueue(waiting);
        _bytes += waiting.Bytes;
        _messageCount += message is null ? 0UL : 1;
    }

    /// <summary>A message, an answer or both, which wait until the copy has stored a sequence.</summary>
    private readonly record struct Waiting(ulong Sequence, StoredMessage? Message, PushAnswer? Answer)
    {
        public int Bytes => OverheadBytes + (Message is null ? 0 : Message.Subject.Length + Message.Headers.Length + Message.Payload.Length);
    }
}

/// <summary>An ack, or the answer to a request of flow control.</summary>
internal sealed record PushAnswer(string Subject, (string Name, string Value)[] Headers)
{
    /// <summary>
    /// Whether this is an ack for a consumer that takes answers to flow control as acks. Bayou takes both, and so repeats less after a cut; nats-server needs
    /// an <see cref="AckWindow"/> for that.
    /// </summary>
    public bool IsOptional { get; init; }
}
