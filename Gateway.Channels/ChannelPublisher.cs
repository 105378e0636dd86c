using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records.Encryption;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Channels;

/// <summary>
/// Brings the publishes of all this gateway's clients to one channel. Publishes that arrive while calls are under way form the next batch; no timer delays a
/// batch. Calls leave in order and their answers are passed on in order, so the pub acks of a channel come in the order of its publishes.
/// </summary>
public sealed partial class ChannelPublisher(
    ChannelName channel,
    ChannelClient channels,
    PublishBacklog backlog,
    InternalPublishers replies,
    IPubAckWriter acks,
    Action<ChannelName> onRefused,
    ILogger logger,
    PayloadCipher? cipher = null) : IThreadPoolWorkItem
{
    /// <summary>
    /// Calls under way at a time; more than one hides the time a sync takes. Each says how many are ahead of it, which is how the channel restores their order.
    /// </summary>
    private const int Window = 16;

    /// <summary>A batch is closed at this size: large enough to fill a call, small enough to stay off the large object heap.</summary>
    private const int TargetBatchBytes = 64 * 1024;

    /// <summary>
    /// Closed batches that may wait before publishes from other servers, and from this server itself, are refused. Unlike a client with its own connection,
    /// those senders cannot be slowed down.
    /// </summary>
    private const int MaxClosedBatches = 1024;

    private readonly Lock _gate = new();
    private readonly Lock _answering = new();
    private readonly ChannelRoute _route = channels.RouteTo(channel);
    private readonly Queue<OpenBatch> _closed = new();
    private readonly Queue<OpenBatch> _underWay = new();
    private readonly Stack<OpenBatch> _idle = new();
    /// <summary>
    /// Under which the channel knows these batches. One of its own for every publisher: a later one for the same channel numbers its
    /// batches from 1 again, and none of them may be taken for one of ours.
    /// </summary>
    private readonly ulong _origin = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
    private OpenBatch _open = new(cipher, channels.HasReplicas);
    private ulong _nextNumber = 1;

    /// <summary>Since when an answer is waited for; 0 for none.</summary>
    private long _waitingSince;

    private int _isSendQueued;
    private volatile bool _isRefused;
    private volatile bool _isForgotten;

    /// <summary>Whether it got something since <see cref="TryForget"/> was called last.</summary>
    private bool _isUsed;

    /// <summary>Whether the next publish is another publisher's, since this one takes nothing more. Any thread.</summary>
    public bool IsForgotten => _isForgotten;

    /// <summary>Whether the channel makes no progress: its last answer was a refusal, or none comes. Any thread.</summary>
    public bool IsStuck =>
        _isRefused || (Volatile.Read(ref _waitingSince) is var since and not 0 && channels.Time.GetElapsedTime(since) > PublishBacklog.Patience);

    /// <summary>
    /// Adds a publish; <see cref="Send"/> follows when the read that it came with is done. False if too much waits already, and the sender cannot be held
    /// back, or would be in vain; and if it <see cref="IsForgotten"/>.
    /// </summary>
    public bool TryAdd(StreamingConnection sender, in IncomingMessage message, ReadOnlySpan<byte> ackInbox)
    {
        lock (_gate)
        {
            if (_isForgotten)
            {
                return false;
            }

            _isUsed = true;

            // Where nothing else is open the channel is tried again, however large the message.
            if (sender.OpenPublishes is { } open ? open.Bytes - message.Cost > backlog.ShareBytes && IsStuck : _closed.Count >= MaxClosedBatches)
            {
                return false;
            }

            if (_open.Count > 0 && _open.Length + message.Payload.Length > TargetBatchBytes)
            {
                backlog.Add(_open.Cost);
                _closed.Enqueue(_open);
                _open = _idle.TryPop(out var idle) ? idle : new OpenBatch(cipher, channels.HasReplicas);
            }

            _open.Add(sender, message, ackInbox);
            return true;
        }
    }

    /// <summary>Sends what waits, as far as the window allows.</summary>
    public void Send()
    {
        // Outside the gate, as a call may be answered at once. The lock order is _answering, then _gate, never the reverse.
        while (TrySendNext(out var batch, out var call))
        {
            _ = AwaitAnswerAsync(batch, call);
        }

        _route.Run();
    }

    /// <summary>The same on another thread, for what this server publishes itself: it may be answering the publishers of a channel, under that lock.</summary>
    public void SendSoon()
    {
        if (Interlocked.Exchange(ref _isSendQueued, 1) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        Interlocked.Exchange(ref _isSendQueued, 0);
        Send();
    }

    /// <summary>
    /// Ends its work if all that it took is answered, and if it got nothing since this was called last, unless that is to be <paramref name="atOnce"/>.
    /// </summary>
    public bool TryForget(bool atOnce = false)
    {
        // With both locks, as batches leave the queue before their answers are passed on.
        lock (_answering)
        {
            lock (_gate)
            {
                var isIdle = _open.Count == 0 && _closed.Count == 0 && _underWay.Count == 0 && (atOnce || !_isUsed);
                _isUsed = false;
                return _isForgotten |= isIdle;
            }
        }
    }

    private bool TrySendNext(out OpenBatch batch, out ValueTask<PublishResult> call)
    {
        lock (_gate)
        {
            if (_underWay.Count >= Window || !TryTakeNext(out batch))
            {
                (batch, call) = (null!, default);
                return false;
            }

            if (_underWay.Count == 0)
            {
                Volatile.Write(ref _waitingSince, channels.Time.GetTimestamp());
            }

            var bytes = new BatchBytes(batch.Build(_origin, _nextNumber++, ahead: _underWay.Count));
            _underWay.Enqueue(batch);
            call = _route.Append(bytes);
            return true;
        }
    }

    private bool TryTakeNext(out OpenBatch batch)
    {
        if (_closed.TryDequeue(out batch!))
        {
            return true;
        }

        if (_open.Count == 0)
        {
            return false;
        }

        batch = _open;
        backlog.Add(batch.Cost);
        _open = _idle.TryPop(out var idle) ? idle : new OpenBatch(cipher, channels.HasReplicas);
        return true;
    }

    private async Task AwaitAnswerAsync(OpenBatch batch, ValueTask<PublishResult> call)
    {
        PublishResult result;
        try
        {
            // Here and not in a method of its own, which would be one more allocation for every batch.
            result = await call;
        }
        catch (Exception exception)
        {
            result = channels.ResultOf(channel, exception);
        }

        if (result.Retry != PublishRetry.No)
        {
            result = await channels.AppendAgainAsync(channel, result, () => SendAgain(batch));
        }

        lock (_answering)
        {
            batch.Result = result;
            var publisher = replies.Rent();
            while (TryTakeAnswered(out var answered))
            {
                TryAnswer(answered, publisher);
                Recycle(answered);
            }

            publisher.Flush();
            replies.Return(publisher);
        }

        Send();
        if (result.Error is not null)
        {
            onRefused(channel);
        }
    }

    private ValueTask<PublishResult> SendAgain(OpenBatch batch)
    {
        ValueTask<PublishResult> call;
        lock (_gate)
        {
            var ahead = _underWay.TakeWhile(other => other != batch).Count(static other => other.Result is null);
            var bytes = new BatchBytes(batch.Rebuild(ahead));
            _route.FindAgain();
            call = _route.Append(bytes);
        }

        _route.Run();
        return call;
    }

    private bool TryTakeAnswered(out OpenBatch batch)
    {
        lock (_gate)
        {
            if (_underWay.TryPeek(out batch!) && batch.Result is not null)
            {
                _underWay.Dequeue();
                Volatile.Write(ref _waitingSince, _underWay.Count == 0 ? 0 : channels.Time.GetTimestamp());
                return true;
            }

            return false;
        }
    }

    private void TryAnswer(OpenBatch batch, InternalPublisher publisher)
    {
        try
        {
            Answer(batch, publisher);
        }
        catch (Exception exception)
        {
            // Those behind it must not wait for ever.
            LogNotPassedOn(exception, channel);
        }
    }

    private void Answer(OpenBatch batch, InternalPublisher publisher)
    {
        var result = batch.Result!.Value;
        PublishVerdict? error = result.Error is { } text ? Refusals.Read(text) : null;
        _isRefused = error is not null;
        if (_isRefused)
        {
            backlog.CountRefused(channel, batch.PublishCount, result.Error!);
        }

        var next = result.FirstSequence;
        ReadOnlySpan<PublishVerdict> verdicts = result.Verdicts;
        var position = 0;
        var place = 0;
        for (var i = 0; i < batch.Senders.Count; i++)
        {
            var (sender, count, _) = batch.Senders[i];
            var publishes = batch.TakeAcks(ref position, count);
            var refused = verdicts[..CountBefore(verdicts, place + count)];
            verdicts = verdicts[refused.Length..];
            if (sender.Departure is not null)
            {
                batch.LeaveToOthers(i);
                AnswerLate(new Answers(sender, publishes.ToArray(), count, next, error, place, refused.ToArray()));
            }
            else if (error is null && refused.IsEmpty && sender.SubscriptionsTo(channel) is { Length: > 0 } own)
            {
                // Once the sender has got the message itself, as with NATS Streaming: programs rely on that.
                batch.LeaveToOthers(i);
                var answers = new Answers(sender, publishes.ToArray(), count, next, error, place, []);
                Follow(own, next + (ulong)count - 1, () => AnswerLate(answers));
            }
            else
            {
                Write(publisher, publishes, next, error, place, refused);
            }

            next += (ulong)(count - refused.Length);
            place += count;
        }
    }

    /// <summary>Goes on when each of these subscriptions was sent what it can be sent.</summary>
    private void Follow(ReadOnlyMemory<SubscriptionId> subscriptions, ulong last, Action next)
    {
        for (; !subscriptions.IsEmpty; subscriptions = subscriptions[1..])
        {
            var others = subscriptions[1..];
            if (channels.TryFollow(subscriptions.Span[0], last, () => Follow(others, last, next)))
            {
                return;
            }
        }

        next();
    }

    private void AnswerLate(Answers answers)
    {
        if (answers.Sender.Departure is { } departure && !answers.AreForwarded)
        {
            _ = AnswerElsewhereAsync(answers with { AreForwarded = true }, departure);
            return;
        }

        try
        {
            var publisher = replies.Rent();
            Write(publisher, answers.Publishes, answers.First, answers.Error, answers.Place, answers.Refused);
            publisher.Flush();
            replies.Return(publisher);
        }
        catch (Exception exception)
        {
            // Only log it: the publishes must still be marked completed below, or callers that wait for them would hang.
            LogNotPassedOn(exception, channel);
        }

        answers.Sender.OnPublishesCompleted(answers.Count);
    }

    /// <summary>Answers a client that this server sends away, as soon as it has gone and listens at another one.</summary>
    private async Task AnswerElsewhereAsync(Answers answers, Task departure)
    {
        await replies.FollowAsync(departure, answers.FindInbox(), channels.Time);
        AnswerLate(answers);
    }

    private void Write(
        InternalPublisher publisher, ReadOnlySpan<byte> publishes, ulong sequence, PublishVerdict? error, int place, ReadOnlySpan<PublishVerdict> refused)
    {
        for (; OpenBatch.TryTakeAck(ref publishes, out var ackInbox, out var messageId); place++)
        {
            PublishVerdict? verdict = refused is [var next, ..] && next.Place == place ? next : null;
            if (!ackInbox.IsEmpty)
            {
                acks.Write(publisher, channel, ackInbox, messageId, sequence, error ?? verdict);
            }

            if (verdict is { Reason: var reason })
            {
                Count(reason, isTold: !ackInbox.IsEmpty);
                refused = refused[1..];
            }
            else
            {
                sequence++;
            }
        }
    }

    /// <summary>An expectation that fails is everyday life where the publisher hears of it. A stream without room is news for the operator.</summary>
    private void Count(PublishRefusal reason, bool isTold)
    {
        var text = reason switch
        {
            PublishRefusal.Duplicate => null,
            PublishRefusal.TooManyMessages or PublishRefusal.TooManyBytes or PublishRefusal.TooManyOfSubject => "the stream is full, and discards new messages",
            PublishRefusal.Sealed => "the stream is sealed",
            _ => isTold ? null : "their headers ask for what the stream does not have or allow",
        };
        if (text is not null)
        {
            backlog.CountRefused(channel, 1, text);
        }
    }

    private static int CountBefore(ReadOnlySpan<PublishVerdict> verdicts, int place)
    {
        var count = 0;
        while (count < verdicts.Length && verdicts[count].Place < place)
        {
            count++;
        }

        return count;
    }

    private void Recycle(OpenBatch batch)
    {
        backlog.Add(-batch.Cost);
        batch.Finish();
        lock (_gate)
        {
            if (_idle.Count < Window)
            {
                _idle.Push(batch);
            }
        }
    }

    [LoggerMessage(3103, LogLevel.Error, "Publish acknowledgements of channel {Channel} could not be sent")]
    private partial void LogNotPassedOn(Exception exception, ChannelName channel);

    /// <summary>Answers to one sender that have to wait for something.</summary>
    /// <param name="Sender">Who published.</param>
    /// <param name="Publishes">Whom to answer for each, as <see cref="OpenBatch.TakeAcks"/> has it.</param>
    /// <param name="Count">How many they are.</param>
    /// <param name="First">Sequence of the first that is stored.</param>
    /// <param name="Error">Why none is stored; null if some may be.</param>
    /// <param name="Place">Place of the first in its batch.</param>
    /// <param name="Refused">Those that are not stored.</param>
    private sealed record Answers(
        StreamingConnection Sender, byte[] Publishes, int Count, ulong First, PublishVerdict? Error, int Place, PublishVerdict[] Refused)
    {
        /// <summary>Whether they have waited for their client to go elsewhere.</summary>
        public bool AreForwarded { get; init; }

        /// <summary>The first ack inbox among these publishes; null if none of them asks for an ack.</summary>
        public string? FindInbox()
        {
            ReadOnlySpan<byte> rest = Publishes;
            while (OpenBatch.TryTakeAck(ref rest, out var inbox, out _))
            {
                if (!inbox.IsEmpty)
                {
                    return Encoding.UTF8.GetString(inbox);
                }
            }

            return null;
        }
    }
}
