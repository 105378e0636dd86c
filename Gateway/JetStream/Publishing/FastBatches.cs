using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>
/// The fast batches that clients of this server have open for one stream. Their messages are stored one by one like any others, but only every so many are
/// acknowledged, and the client is told of gaps and errors. An ack covers only messages that are on disk on a quorum. Any thread.
/// </summary>
internal sealed class FastBatches(StreamPublisher publisher, BatchQuota room)
{
    /// <summary>Messages between two acks that all batches of a stream share.</summary>
    private const int SharedFlow = 500;

    /// <summary>A series of held messages is closed at this size.</summary>
    private const int SeriesBytes = 1 << 20;

    private readonly Dictionary<string, Batch> _open = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    /// <summary>Answers in their order. They are sent outside the lock, by one thread at a time, since an answer may be published into a stream.</summary>
    private readonly Queue<(byte[] Inbox, byte[] Payload)> _answers = new();
    private bool _isAnswering;

    public void OnMessage(in PublishedMessage message, in PublishHeaders headers, PublishRules rules)
    {
        var isParsed = FastReply.TryParse(message.ReplyTo, out var reply);
        lock (_gate)
        {
            var refusal = !rules.Config.AllowBatched ? BatchPublishDisabled
                : !isParsed ? BatchPublishInvalidPattern
                : reply.Id.Length > BatchQuota.MaxIdLength ? BatchPublishInvalidBatchID
                : Take(reply, message, headers, rules);
            if (refusal is not null)
            {
                Answer(message.ReplyTo, publisher.Ack.Refuse(refusal));
            }
        }

        SendAnswers();
    }

    /// <summary>Takes the leader's answer to a message of a batch.</summary>
    public void OnAnswered(ReadOnlySpan<byte> replyTo, ulong sequence, PublishVerdict? verdict)
    {
        lock (_gate)
        {
            var batch = FastReply.TryParse(replyTo, out var reply) ? Find(reply.Id) : null;
            if (batch is { PendingCount: > 0 } && verdict is { IsInDoubt: true })
            {
                // An error would tell the client that the message is not stored. The batch times out instead, as a single publish does.
                Close(batch);
            }
            else if (batch is { PendingCount: > 0 })
            {
                batch.PendingCount--;
                batch.Awaited = batch.Awaited == reply.Number ? 0 : batch.Awaited;
                Note(batch, reply, replyTo, sequence, verdict);
                Release(batch);
                batch.Done = batch.PendingCount == 0 ? batch.Received : Math.Min(reply.Number, batch.Received);
                Proceed(batch, replyTo);
            }
        }

        SendAnswers();
    }

    /// <summary>Whether the leader may refuse a message for its headers. In a batch without gaps nothing may follow it before that is known.</summary>
    private static bool IsConditional(in PublishHeaders headers) => headers.ExpectedLastSequence is not null || headers.ExpectedLastSubjectSequence is not null
        || !headers.ExpectedLastMessageId.IsEmpty || headers.Rollup != Rollup.None || headers.Features.HasFlag(PublishFeatures.Scheduler);

    /// <summary>
    /// Whether the leader may refuse a message for a limit or a counter, and take the next one. A batch without gaps then has one series under way at a time.
    /// </summary>
    private bool MayRefuseAny(StreamConfig config) => config.IsCounter || publisher.HasQuota()
        || (config.Discard == DiscardPolicy.New && (config.MaxMessages > 0 || config.MaxBytes > 0 || config.DiscardNewPerSubject));

    private Batch? Find(ReadOnlySpan<byte> id)
    {
        Span<char> text = stackalloc char[BatchQuota.MaxIdLength];
        return _open.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text[..Encoding.UTF8.GetChars(id, text)], out var batch) ? batch : null;
    }

    private ApiError? Take(in FastReply reply, in PublishedMessage message, in PublishHeaders headers, PublishRules rules)
    {
        if (Find(reply.Id) is not { } batch)
        {
            if (reply.Number != 1 || !room.TryOpen(isAtomic: false, _open.Count))
            {
                return reply.Number == 1 ? BatchPublishTooManyInflight : BatchPublishUnknownBatchID;
            }

            var firstFlow = _open.Count > 0 ? 1 : Math.Min(SharedFlow, reply.Flow);
            batch = new Batch(Encoding.UTF8.GetString(reply.Id), reply.AllowsGaps, reply.Flow) { Flow = firstFlow };
            _open[batch.Id] = batch;
            batch.Watch = Watch(batch);
        }

        if (headers.Features.HasFlag(PublishFeatures.Passing) && ApiLevels.AreTooLow(message.Headers))
        {
            (batch.Refusal, batch.EndInbox) = (RequiredApiLevel, message.ReplyTo.ToArray());
        }

        batch.IsUsed = true;
        if (batch.EndInbox is null && Follows(batch, reply, message.ReplyTo) && reply.Operation is not (FastOperation.Ping or FastOperation.End))
        {
            Add(batch, reply, message, headers, rules);
        }

        batch.EndInbox ??= reply.Operation is FastOperation.Commit or FastOperation.End ? message.ReplyTo.ToArray() : null;
        batch.Done = batch.PendingCount == 0 ? batch.Received : batch.Done;
        if (!Proceed(batch, message.ReplyTo) && reply.Operation == FastOperation.Ping)
        {
            Answer(message.ReplyTo, ApiJson.Write(new FlowMessage("ack", batch.Acknowledged, batch.Flow)));
        }

        return null;
    }

    /// <summary>Whether a message goes on with its batch. Reports a gap before it, which ends a batch that allows none; so does a step back.</summary>
    private bool Follows(Batch batch, in FastReply reply, ReadOnlySpan<byte> replyTo)
    {
        var (expected, number) = (batch.Received + 1, reply.Operation == FastOperation.Ping ? Math.Max(reply.Number, batch.Received) + 1 : reply.Number);
        if (number > expected)
        {
            Answer(replyTo, ApiJson.Write(new FlowMessage("gap", number, LastSeq: expected)));
        }

        if (number < expected || (number > expected && !batch.AllowsGaps))
        {
            batch.EndInbox = replyTo.ToArray();
            return false;
        }

        batch.Received = number - 1;
        return true;
    }

    private void Add(Batch batch, in FastReply reply, in PublishedMessage message, in PublishHeaders headers, PublishRules rules)
    {
        batch.Received = reply.Number;
        if (reply.Operation == FastOperation.Start)
        {
            Answer(message.ReplyTo, ApiJson.Write(new FlowMessage("ack", 0, batch.Flow)));
        }

        var isConditional = !batch.AllowsGaps && IsConditional(headers);
        var isAwaited = isConditional || (!batch.AllowsGaps && MayRefuseAny(rules.Config));
        var error = rules.Prepare(message, headers, out var stored)
            ?? (batch.Awaited == 0 ? Send(batch, message.Publisher, stored, reply.Number, message.ReplyTo, isAwaited)
                : Hold(batch, new Waiting(new WaitingPublish(stored.Hold(), message.ReplyTo.ToArray()), reply.Number, isAwaited, isConditional)));
        if (error is not null)
        {
            Fail(batch, reply.Number, message.ReplyTo, error);
        }
    }

    private ApiError? Send(Batch batch, IPublisher? sender, in NewRecord message, ulong number, ReadOnlySpan<byte> replyTo, bool isAwaited)
    {
        if (!publisher.TryStore(sender is null ? null : StreamingConnection.Of(sender), message, replyTo))
        {
            return InsufficientResources;
        }

        batch.PendingCount++;
        batch.Awaited = isAwaited ? number : 0;
        return null;
    }

    private ApiError? Hold(Batch batch, Waiting waiting)
    {
        var cost = waiting.Publish.Held.Message.Cost;
        if (batch.HeldBytes + cost > room.Limits.MaxBytes)
        {
            return InsufficientResources with { Description = $"{InsufficientResources.Description}: {room.DescribeMaxBytes()}" };
        }

        if (!room.TryHold(cost))
        {
            return InsufficientResources with { Description = $"{InsufficientResources.Description}: {room.DescribeMaxTotalBytes()}" };
        }

        batch.HeldBytes += cost;
        batch.Held.Enqueue(waiting);
        return null;
    }

    /// <summary>Sends the held messages, up to the next one whose answer must be awaited.</summary>
    private void Release(Batch batch)
    {
        while (batch is { Awaited: 0, Held.Count: > 0 })
        {
            if (TakeSeries(batch) is not [var first, ..] series)
            {
                continue;
            }

            if (publisher.TryStore(sender: null, series.ConvertAll(static waiting => waiting.Publish), acks: null, isSeries: true))
            {
                batch.PendingCount += series.Count;
                batch.Awaited = series[^1].IsAwaited ? series[^1].Number : 0;
            }
            else
            {
                Fail(batch, first.Number, first.Publish.AckInbox, InsufficientResources);
            }
        }
    }

    /// <summary>Takes held messages up to the next conditional one, as leaders of earlier releases know no series. Those after a failure are dropped.</summary>
    private List<Waiting> TakeSeries(Batch batch)
    {
        var (series, bytes) = (new List<Waiting>(), 0L);
        while (bytes < SeriesBytes && series is not [.., { IsConditional: true }] && batch.Held.TryDequeue(out var waiting))
        {
            bytes += waiting.Publish.Held.Message.Cost;
            if (waiting.Number <= batch.Received)
            {
                series.Add(waiting);
            }
        }

        batch.HeldBytes -= bytes;
        room.Release(bytes);
        return series;
    }

    private void Note(Batch batch, in FastReply reply, ReadOnlySpan<byte> replyTo, ulong sequence, PublishVerdict? verdict)
    {
        var number = reply.Number;
        if (number > batch.Received)
        {
            // The message was under way when an earlier one ended the batch.
            return;
        }

        if (verdict is null or { IsStored: true })
        {
            (batch.Sequence, batch.Value) = (sequence, verdict?.Detail);
        }
        else if (verdict.Value.Reason != PublishRefusal.Duplicate)
        {
            Fail(batch, number, replyTo, PubAck.ErrorOf(verdict.Value));
        }
        else if (reply is { Number: 1, Operation: FastOperation.Commit, AllowsGaps: false })
        {
            (batch.Sequence, batch.IsDuplicate) = (verdict.Value.Sequence, true);
        }
    }

    /// <summary>Reports a refused message. A batch without gaps ends before it, with the error alone if it was the first.</summary>
    private void Fail(Batch batch, ulong number, ReadOnlySpan<byte> replyTo, ApiError error)
    {
        if (batch.AllowsGaps || number > 1)
        {
            Answer(replyTo, ApiJson.Write(new FlowMessage("err", number, Error: error)));
        }
        else
        {
            batch.Refusal = error;
        }

        if (!batch.AllowsGaps)
        {
            (batch.Received, batch.EndInbox) = (number - 1, batch.EndInbox ?? replyTo.ToArray());
        }
    }

    /// <summary>Sends the final ack, or the next one that the flow asks for; false if neither is due.</summary>
    private bool Proceed(Batch batch, ReadOnlySpan<byte> replyTo)
    {
        if (batch is { EndInbox: { } inbox, PendingCount: 0 })
        {
            Close(batch);
            Answer(inbox, batch.Refusal is { } refusal
                ? publisher.Ack.Refuse(refusal)
                : publisher.Ack.Describe(batch.Sequence, batch.Value, batch.Id, batch.Received, batch.IsDuplicate));
            return true;
        }

        if (batch.Done < batch.Acknowledged || batch.Done - batch.Acknowledged < (ulong)batch.Flow)
        {
            return false;
        }

        batch.Acknowledged = batch.Done - ((batch.Done - batch.Acknowledged) % (ulong)batch.Flow);
        var share = Math.Clamp(SharedFlow / _open.Count, 1, batch.MaxFlow);
        batch.Flow = batch.Flow < share ? Math.Min(2 * batch.Flow, share) : Math.Max(batch.Flow / 2, share);
        Answer(replyTo, ApiJson.Write(new FlowMessage("ack", batch.Acknowledged, batch.Flow)));
        return true;
    }

    /// <summary>Abandons a batch that has had no message for one to two timeouts, which saves setting a timer for each message.</summary>
    private ITimer Watch(Batch batch)
    {
        var timeout = TimerRange.Fit(room.Limits.Timeout);
        return room.Time.CreateTimer(_ => Look(), state: null, timeout, timeout);

        void Look()
        {
            lock (_gate)
            {
                if (batch is { IsUsed: false, PendingCount: 0 } && _open.GetValueOrDefault(batch.Id) == batch)
                {
                    Close(batch);
                }

                batch.IsUsed = false;
            }
        }
    }

    private void Close(Batch batch)
    {
        _open.Remove(batch.Id);
        batch.Watch!.Dispose();
        room.Close(isAtomic: false);
        room.Release(batch.HeldBytes);
    }

    private void Answer(ReadOnlySpan<byte> inbox, byte[] payload) => _answers.Enqueue((inbox.ToArray(), payload));

    private void SendAnswers()
    {
        for (var isMine = false; TryTakeAnswer(ref isMine, out var answer);)
        {
            publisher.Reply(answer.Inbox, answer.Payload);
        }
    }

    private bool TryTakeAnswer(ref bool isMine, out (byte[] Inbox, byte[] Payload) answer)
    {
        lock (_gate)
        {
            answer = default;
            return (isMine || !_isAnswering) && (_isAnswering = isMine = _answers.TryDequeue(out answer));
        }
    }

    private sealed record Waiting(WaitingPublish Publish, ulong Number, bool IsAwaited, bool IsConditional);

    /// <summary>One batch. Numbers are those of its messages.</summary>
    private sealed class Batch(string id, bool allowsGaps, int maxFlow)
    {
        public string Id => id;

        public bool AllowsGaps => allowsGaps;

        public int MaxFlow => maxFlow;

        /// <summary>Messages between two acks.</summary>
        public int Flow { get; set; }

        /// <summary>The last message that belongs to the batch so far.</summary>
        public ulong Received { get; set; }

        /// <summary>All messages up to this one are stored, refused or lost.</summary>
        public ulong Done { get; set; }

        public ulong Acknowledged { get; set; }

        /// <summary>Messages that the leader has not answered yet.</summary>
        public int PendingCount { get; set; }

        /// <summary>The message whose answer the held ones wait for; 0 for none.</summary>
        public ulong Awaited { get; set; }

        public Queue<Waiting> Held { get; } = new();

        public long HeldBytes { get; set; }

        /// <summary>The stream's sequence of the last stored message, with its counter's value.</summary>
        public ulong Sequence { get; set; }

        public string? Value { get; set; }

        /// <summary>Whether the batch is a single message that the stream had already. Otherwise duplicates leave the sequence as it is.</summary>
        public bool IsDuplicate { get; set; }

        /// <summary>The error that takes the place of the final ack.</summary>
        public ApiError? Refusal { get; set; }

        /// <summary>Where the final ack goes; null while the batch takes messages.</summary>
        public byte[]? EndInbox { get; set; }

        public bool IsUsed { get; set; }

        public ITimer? Watch { get; set; }
    }
}
