using System.Buffers.Text;
using System.Globalization;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>
/// The atomic batches that clients of this server have open for one stream. A batch waits here until its commit, and then goes to the leader as one entry of
/// the log, which every replica has whole or not at all. Any thread.
/// </summary>
/// <param name="publisher">Stores the messages, and answers.</param>
/// <param name="room">The limits.</param>
/// <param name="onAbandoned">Called with the id of a batch that is given up, and the reason.</param>
internal sealed class AtomicBatches(StreamPublisher publisher, BatchQuota room, Action<string, string> onAbandoned)
{
    private readonly Dictionary<string, Batch> _open = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    public void OnMessage(in PublishedMessage message, in PublishHeaders headers, PublishRules rules)
    {
        var id = HeaderBlock.FindText(message.Headers, "Nats-Batch-Id"u8)!;
        Step step;
        lock (_gate)
        {
            step = !rules.Config.AllowAtomic ? new(AtomicPublishDisabled)
                : id.Length > BatchQuota.MaxIdLength ? new(AtomicPublishInvalidBatchID)
                : NumberOf(message.Headers) is not { } number ? new(AtomicPublishMissingSeq)
                : Take(id, number, message, headers, rules);
        }

        // Outside the lock: an answer or an advisory may be published into a stream.
        if (step.Abandoned is { } reason)
        {
            onAbandoned(id, reason);
        }

        if (step.Error is { } error)
        {
            publisher.Refuse(message, error);
        }
        else if (step.Committed is not { } messages)
        {
            publisher.Reply(message.ReplyTo, payload: []);
        }
        else if (!publisher.TryStore(message, messages, new CommitAck(publisher.Ack, id, messages.Count)))
        {
            publisher.Reply(message.ReplyTo, publisher.Ack.Refuse(InsufficientResources));
        }
    }

    /// <summary>Reads a message's number in its batch. No other spelling counts, since the leader knows a batch by the text "1".</summary>
    private static long? NumberOf(ReadOnlySpan<byte> headers) => HeaderBlock.Find(headers, "Nats-Batch-Sequence"u8) is [>= (byte)'1', ..] text
        && Utf8Parser.TryParse(text, out long number, out var length) && length == text.Length ? number : null;

    private Step Take(string id, long number, in PublishedMessage message, in PublishHeaders headers, PublishRules rules)
    {
        var commit = HeaderBlock.FindText(message.Headers, "Nats-Batch-Commit"u8);
        var tooLarge = number - (commit == "eob" ? 1 : 0) > room.Limits.MaxMessages
            ? AtomicPublishTooLargeBatch(room.Limits.MaxMessages.ToString(CultureInfo.InvariantCulture))
            : null;
        if (!_open.TryGetValue(id, out var batch))
        {
            if (number != 1 || !room.TryOpen(isAtomic: true, _open.Count))
            {
                return new(number == 1 ? AtomicPublishTooManyInflight : tooLarge ?? AtomicPublishIncompleteBatch);
            }

            _open[id] = batch = new Batch(id, room.Time, OnSilence);
        }

        var step = commit is not (null or "1" or "eob") ? new Step(AtomicPublishInvalidBatchCommit)
            : ApiLevels.AreTooLow(message.Headers) ? new Step(RequiredApiLevel, "unsupported")
            : number != batch.Count + 1 || (number == 1 && commit == "eob") ? new Step(AtomicPublishIncompleteBatch, "incomplete")
            : tooLarge is not null ? new Step(tooLarge, "large")
            : commit == "eob" ? default
            : Add(batch, message, headers, rules);
        if ((step.Error is null || step.StaysOpen) && commit is null)
        {
            batch.Silence.Change(TimerRange.Fit(room.Limits.Timeout), Timeout.InfiniteTimeSpan);
            return step;
        }

        Close(batch);
        if (commit == "eob" && batch.Messages is [.., { Message: var last }])
        {
            var committing = HeaderBlock.Rewrite(last.Headers, "Nats-Batch-Commit: 1\r\n");
            batch.Messages[^1] = NewRecord.Of(last.Subject, last.ReplyTo, last.MessageId, committing, last.Payload).Hold();
        }

        return step.Error is not null ? step : new Step(batch.Refusal, Committed: batch.Messages);
    }

    /// <summary>Adds a message. If the stream would refuse it, the commit gets that error: a client asks for few answers before it.</summary>
    private Step Add(Batch batch, in PublishedMessage message, in PublishHeaders headers, PublishRules rules)
    {
        batch.Count++;
        batch.Refusal ??= headers.ExpectedLastMessageId.IsEmpty ? null : AtomicPublishUnsupportedHeaderBatch("Nats-Expected-Last-Msg-Id");
        if (batch.Refusal is not null || (batch.Refusal = rules.Prepare(message, headers, out var stored)) is not null)
        {
            return default;
        }

        batch.Refusal = batch.Bytes + stored.Cost > room.Limits.MaxBytes ? AtomicPublishTooLargeBatch(room.DescribeMaxBytes())
            : room.TryHold(stored.Cost) ? null
            : AtomicPublishTooManyInflight with { Description = $"{AtomicPublishTooManyInflight.Description}: {room.DescribeMaxTotalBytes()}" };
        if (batch.Refusal is not null)
        {
            // The batch stays open without its messages, so that the commit names the limit too.
            room.Release(batch.Bytes);
            batch.Bytes = 0;
            batch.Messages.Clear();
            return new(batch.Refusal, "large", StaysOpen: true);
        }

        batch.Bytes += stored.Cost;
        batch.Messages.Add(stored.Hold());
        return default;
    }

    private void Close(Batch batch)
    {
        _open.Remove(batch.Id);
        batch.Silence.Dispose();
        room.Close(isAtomic: true);
        room.Release(batch.Bytes);
    }

    private void OnSilence(Batch batch)
    {
        lock (_gate)
        {
            if (_open.GetValueOrDefault(batch.Id) != batch)
            {
                return;
            }

            Close(batch);
        }

        onAbandoned(batch.Id, "timeout");
    }

    /// <summary>The outcome of a message: an error, perhaps with an advisory's reason; the messages to store; or nothing while the batch is open.</summary>
    private readonly record struct Step(ApiError? Error, string? Abandoned = null, List<HeldRecord>? Committed = null, bool StaysOpen = false);

    private sealed class Batch
    {
        public Batch(string id, TimeProvider time, Action<Batch> onSilence) =>
            (Id, Silence) = (id, time.CreateTimer(_ => onSilence(this), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));

        public string Id { get; }

        public ITimer Silence { get; }

        public List<HeldRecord> Messages { get; } = [];

        /// <summary>Messages that have arrived. After a refusal they are no longer kept.</summary>
        public long Count { get; set; }

        public long Bytes { get; set; }

        public ApiError? Refusal { get; set; }
    }

    /// <summary>Answers the commit with the outcome of the batch's last message. The leader gives all messages of a refused batch the same verdict.</summary>
    private sealed class CommitAck(PubAck ack, string id, int count) : IPubAckWriter
    {
        private int _answered;

        public void Write(
            InternalPublisher publisher, ChannelName channel, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> messageId, ulong sequence,
            PublishVerdict? verdict)
        {
            if (++_answered == count && verdict is not { IsInDoubt: true })
            {
                publisher.Publish(
                    ackInbox, replyTo: [],
                    verdict is { IsStored: false } refused ? ack.Refuse(PubAck.ErrorOf(refused)) : ack.Describe(sequence, verdict?.Detail, id, (ulong)count));
            }
        }
    }
}
