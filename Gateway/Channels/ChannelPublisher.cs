using System.Buffers.Binary;
using System.Text;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Channels;

/// <summary>
/// Sends the publishes of all this gateway's clients to one channel. Publishes that arrive while calls are under way form the next batch; no timer delays a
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
    RecordEncryption encryption) : IPublishTarget, IThreadPoolWorkItem
{
    /// <summary>
    /// Most calls under way at a time; several hide the latency of a sync. Each call carries the number of calls ahead of it, by which the channel restores
    /// their order.
    /// </summary>
    private const int Window = 16;

    /// <summary>
    /// The same for small batches to a crowded channel whose only replica is here: one is being synced and one is next, and the rest costs less in one batch.
    /// A hundred waiting publishers gain a tenth by it. Ten would lose as much, since some miss a sync. With other replicas it would lose a round trip.
    /// </summary>
    private const int LocalWindow = 2;

    /// <summary>The calls for which a channel counts as crowded once its publishes could fill the window. They come in waves.</summary>
    private const int CrowdedCalls = 256;

    private const int SmallBatchBytes = 16 * 1024;

    /// <summary>A batch is closed at this size: large enough to fill a call, small enough to stay off the large object heap.</summary>
    private const int TargetBatchBytes = 64 * 1024;

    /// <summary>
    /// Closed batches that may wait before publishes from other servers, and from this server itself, are refused. Unlike a client with its own connection,
    /// those senders cannot be slowed down.
    /// </summary>
    private const int MaxClosedBatches = 1024;

    /// <summary>How long a channel that answers nothing may hold up a connection from another cluster, which carries all accounts.</summary>
    public static readonly TimeSpan LongestClusterHold = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Lock _answering = new();
    private readonly ChannelRoute _route = channels.RouteTo(channel);
    private readonly Queue<OpenBatch> _closed = new();
    private readonly Queue<OpenBatch> _underWay = new();
    private readonly Stack<OpenBatch> _idle = new();
    /// <summary>
    /// Random id of this publisher, by which the channel recognises repeated batches. Each publisher needs its own: a later publisher for the same channel
    /// numbers its batches from 1 again, and they must not be mistaken for repeats of these.
    /// </summary>
    private readonly ulong _producerId = BinaryPrimitives.ReadUInt64LittleEndian(Chance.SecretBytes(sizeof(ulong)));
    private OpenBatch _open = new(encryption, channels.HasReplicas);
    private ulong _nextNumber = 1;
    private ulong _crowdedUntilNumber;

    /// <summary>Timestamp at which the wait for the next answer began; 0 if no call is under way.</summary>
    private long _waitingSince;

    /// <summary>Completes with the next answer; null while no connection waits for one. Under the gate.</summary>
    private TaskCompletionSource? _answered;

    private int _isSendQueued;
    private volatile bool _isRefused;

    /// <summary>Whether the outcome of the last batch is unknown. Under <c>_answering</c>.</summary>
    private bool _isInDoubt;
    private volatile bool _isForgotten;
    private volatile bool _hasEnded;

    /// <summary>Whether a publish has arrived since the last call of <see cref="TryForget"/>.</summary>
    private bool _isUsed;

    /// <summary>Whether this publisher is retired and takes no more publishes, so that the next one needs a new publisher. Any thread.</summary>
    public bool IsForgotten => _isForgotten;

    /// <summary>Whether the channel makes no progress: its last answer was a refusal, or an answer is overdue. Any thread.</summary>
    public bool IsStuck => _isRefused || Waited > PublishBacklog.Timeout;

    /// <summary>Like <see cref="IsStuck"/>, with the shorter timeout for connections between clusters.</summary>
    private bool IsStuckForClusters => _isRefused || Waited >= LongestClusterHold;

    private TimeSpan Waited => Volatile.Read(ref _waitingSince) is var since and not 0 ? channels.Time.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>Completes when the publishes that were added so far are answered, or the channel has stopped making progress.</summary>
    public async Task WhenClusterMayGoOnAsync()
    {
        ulong? end = null;
        while (true)
        {
            Task answered;
            lock (_gate)
            {
                end ??= _nextNumber + (ulong)(_closed.Count + Math.Min(_open.Count, 1));
                if (_nextNumber - (ulong)_underWay.Count >= end || IsStuckForClusters)
                {
                    return;
                }

                answered = (_answered ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await answered.WaitAsync(LongestClusterHold / 8, channels.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Adds a publish; the caller calls <see cref="Send"/> at the end of the connection's read. False if the publisher <see cref="IsForgotten"/>, or if too
    /// much waits already and either the sender cannot be slowed down or the channel is stuck.
    /// </summary>
    public bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox) =>
        sender.Refusals is { } notes ? TryAddWithTicket(sender, notes, message, publishedOn: []) : TryAddToBatch(sender, message, ackInbox);

    private bool TryAddToBatch(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
    {
        lock (_gate)
        {
            if (!Admits(sender, message.Cost))
            {
                return false;
            }

            if (!Fits(message))
            {
                Close();
            }

            _open.Add(sender, message, ackInbox);
            return true;
        }
    }

    /// <summary>
    /// As <see cref="TryAdd"/>, for messages that form a batch by themselves, which is one entry of the channel's log. <paramref name="writer"/> is called for
    /// each of them; null for this publisher's own. Of a series, a stream stores none after the first that it refuses.
    /// </summary>
    public bool TryAddAlone(StreamingConnection sender, IReadOnlyList<WaitingPublish> publishes, IPubAckWriter? writer = null, bool isSeries = false)
    {
        lock (_gate)
        {
            if (!Admits(sender, publishes.Sum(static publish => publish.Held.Message.Cost)))
            {
                return false;
            }

            Close();
            foreach (var (held, ackInbox) in publishes)
            {
                _open.Add(sender, held.Message, sender.Refusals is { } notes ? BitConverter.GetBytes(notes.Ticket) : ackInbox);
            }

            (_open.Acks, _open.IsSeries) = (writer, isSeries);
            Close();
            return true;
        }
    }

    /// <summary>Sends the waiting batches, as far as the window allows.</summary>
    public void Send()
    {
        // Outside the gate, as a call may be answered at once. The lock order is _answering, then _gate, never the reverse.
        while (TrySendNext(out var batch, out var call))
        {
            _ = AwaitAnswerAsync(batch, call);
        }

        _route.Run();
    }

    /// <summary>
    /// Sends on a pool thread. For this server's own publishes, whose thread may be answering a channel's publishers under <c>_answering</c>.
    /// </summary>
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
    /// Retires the publisher if all its publishes are answered and, unless <paramref name="atOnce"/> is set, none has arrived since the previous call.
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

    /// <summary>
    /// Refuses all that is not sent yet, or would be sent again, since the stream is deleted. A new one of its name has the same channel, and must get no
    /// message that the rules of the old one have let in. Any thread.
    /// </summary>
    public void End() => _hasEnded = true;

    /// <summary>Under the gate.</summary>
    private ValueTask<PublishResult> Append(BatchBytes bytes) => _hasEnded ? new(new PublishResult(0, Refusals.ChannelEnded)) : _route.Append(bytes);

    /// <summary>Under the gate. The cost of the new publishes is left out, so a sender with nothing else open may try the channel again.</summary>
    private bool Admits(StreamingConnection sender, int cost)
    {
        _isUsed = true;
        var isFull = sender.IsOtherCluster ? _closed.Count >= MaxClosedBatches && IsStuckForClusters
            : sender.OpenPublishes is { } open ? open.Bytes - cost > backlog.ShareBytes && IsStuck
            : _closed.Count >= MaxClosedBatches;
        return !_isForgotten && !isFull;
    }

    /// <summary>Under the gate.</summary>
    private bool Fits(in NewRecord next) => _open.Length + next.Headers.Length + next.Payload.Length <= TargetBatchBytes;

    /// <summary>Under the gate: closes the open batch, unless it is empty.</summary>
    private void Close()
    {
        if (_open.Count > 0)
        {
            backlog.Add(_open.Cost);
            _closed.Enqueue(_open);
            _open = _idle.TryPop(out var idle) ? idle : new OpenBatch(encryption, channels.HasReplicas);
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

            var bytes = new BatchBytes(batch.Build(_producerId, _nextNumber++, ahead: _underWay.Count));
            _underWay.Enqueue(batch);
            call = Append(bytes);
            return true;
        }
    }

    private bool TryTakeNext(out OpenBatch batch)
    {
        if (_closed.TryDequeue(out batch!))
        {
            return true;
        }

        if (_underWay.Count + _open.Count >= Window)
        {
            _crowdedUntilNumber = _nextNumber + CrowdedCalls;
        }

        var isCrowded = _nextNumber < _crowdedUntilNumber;
        if (_open.Count == 0 || (isCrowded && _underWay.Count >= LocalWindow && _open.Length < SmallBatchBytes && _route.IsOnlyReplica))
        {
            return false;
        }

        batch = _open;
        backlog.Add(batch.Cost);
        _open = _idle.TryPop(out var idle) ? idle : new OpenBatch(encryption, channels.HasReplicas);
        return true;
    }

    private async Task AwaitAnswerAsync(OpenBatch batch, ValueTask<PublishResult> call)
    {
        PublishResult result;
        try
        {
            // Awaited inline: a separate async method would cost one more allocation per batch.
            result = await call;
        }
        catch (Exception exception)
        {
            result = channels.ResultOf(channel, exception);
        }

        if (result.Retry != PublishRetry.No)
        {
            result = await RetryAsync(batch, result);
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

    /// <summary>A method of its own, so that only a batch that is sent again pays for the closure.</summary>
    private Task<PublishResult> RetryAsync(OpenBatch batch, PublishResult result) => channels.AppendAgainAsync(channel, result, () => SendAgain(batch));

    private ValueTask<PublishResult> SendAgain(OpenBatch batch)
    {
        ValueTask<PublishResult> call;
        lock (_gate)
        {
            var ahead = _underWay.TakeWhile(other => other != batch).Count(static other => other.Result is null);
            var bytes = new BatchBytes(batch.Rebuild(ahead));
            _route.FindAgain();
            call = Append(bytes);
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
                _answered?.SetResult();
                _answered = null;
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
            // Only log it: the later batches must still be answered.
            LogNotPassedOn(exception, channel.Described);
        }
    }

    private void Answer(OpenBatch batch, InternalPublisher publisher)
    {
        var result = batch.Result!.Value;
        PublishVerdict? error = result.Error is { } text ? Refusals.Read(text) with { IsInDoubt = result.IsInDoubt } : null;
        if (result.IsInDoubt && !_isInDoubt)
        {
            LogInDoubt(channel.Described);
        }

        (_isRefused, _isInDoubt) = (error is not null, result.IsInDoubt);
        if (_isRefused)
        {
            backlog.CountRefused(channel, batch.PublishCount, result.Error!);
        }

        var (next, writer) = (result.FirstSequence, batch.Acks ?? acks);
        ReadOnlySpan<PublishVerdict> verdicts = result.NeverFitting is { } places ? MarkNeverFitting(result.Verdicts, error, places) : result.Verdicts;
        var position = 0;
        var place = 0;
        for (var i = 0; i < batch.Senders.Count; i++)
        {
            var (sender, count, _) = batch.Senders[i];
            var publishes = batch.TakeAcks(ref position, count);
            var refused = verdicts[..CountBefore(verdicts, place + count)];
            verdicts = verdicts[refused.Length..];
            if (sender.Refusals is { } notes)
            {
                NoteRefusals(batch, sender, notes, publishes, error, place, refused);
            }
            else if (sender.Departure is not null)
            {
                batch.LeaveToOthers(i);
                AnswerLate(new Answers(sender, writer, publishes.ToArray(), count, next, error, place, refused.ToArray()));
            }
            else if (error is null && refused.IsEmpty && sender.SubscriptionsTo(channel) is { Length: > 0 } own)
            {
                // Ack only after the sender's own subscriptions have got the message, as NATS Streaming does: programs rely on that order.
                batch.LeaveToOthers(i);
                var answers = new Answers(sender, writer, publishes.ToArray(), count, next, error, place, []);
                Follow(own, next + (ulong)count - 1, () => AnswerLate(answers));
            }
            else
            {
                Write(sender, writer, publisher, publishes, next, error, place, refused);
            }

            next += (ulong)count;
            foreach (var verdict in refused)
            {
                next -= verdict.IsStored ? 0UL : 1;
            }

            place += count;
        }
    }

    /// <summary>Calls <c>next</c> once each subscription has been sent the messages up to <c>last</c>, as far as it can take them.</summary>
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
            Write(answers.Sender, answers.Writer, publisher, answers.Publishes, answers.First, answers.Error, answers.Place, answers.Refused);
            publisher.Flush();
            replies.Return(publisher);
        }
        catch (Exception exception)
        {
            // Only log it: the publishes must still be marked completed below, or callers that wait for them would hang.
            LogNotPassedOn(exception, channel.Described);
        }

        answers.Sender.OnPublishesCompleted(answers.Count);
    }

    /// <summary>Answers a client that this server is sending away, once the client has left and listens at another server.</summary>
    private async Task AnswerElsewhereAsync(Answers answers, Task departure)
    {
        await replies.FollowAsync(departure, answers.FindInbox(), channels.Time);
        AnswerLate(answers);
    }

    private void Write(
        StreamingConnection sender, IPubAckWriter writer, InternalPublisher publisher, ReadOnlySpan<byte> publishes, ulong sequence, PublishVerdict? error,
        int place, ReadOnlySpan<PublishVerdict> refused)
    {
        var (firstUnheard, unheardCount) = (default(PublishVerdict), 0);
        for (; OpenBatch.TryTakeAck(ref publishes, out var ackInbox, out var messageId); place++)
        {
            PublishVerdict? verdict = refused is [var next, ..] && next.Place == place ? next : null;
            if (!ackInbox.IsEmpty)
            {
                writer.Write(publisher, channel, ackInbox, messageId, sequence, verdict ?? error);
            }
            else if ((verdict ?? error) is { IsStored: false, Reason: not PublishRefusal.Duplicate } unheard && unheardCount++ == 0)
            {
                firstUnheard = unheard;
            }

            refused = verdict is null ? refused : refused[1..];
            if (error is null && verdict is { IsStored: false, Reason: var reason })
            {
                Count(verdict.Value, isTold: !ackInbox.IsEmpty);
                if (reason != PublishRefusal.Duplicate)
                {
                    sender.NoteRefusal();
                }
            }
            else
            {
                sequence++;
            }
        }

        if (error is not null)
        {
            sender.NoteRefusal();
        }

        if (unheardCount > 0)
        {
            acks.OnUnheard(sender, firstUnheard, unheardCount);
        }
    }

    /// <summary>
    /// Counts a refusal for the operator. A full or sealed stream always counts; a failed expectation is routine and counts only if the publisher is not told.
    /// </summary>
    private void Count(PublishVerdict verdict, bool isTold)
    {
        var text = verdict.Reason switch
        {
            PublishRefusal.Duplicate => null,
            PublishRefusal.TooManyMessages or PublishRefusal.TooManyBytes => "the stream is full, and discards new messages",
            PublishRefusal.TooManyOfSubject => "their subject has max_msgs_per_subject, and the stream discards new messages",
            PublishRefusal.Sealed => "the stream is sealed",
            _ when RefusedPublish.LacksRoom(verdict) => verdict.Detail,
            _ => isTold ? null : "their headers ask for what the stream does not have or allow",
        };
        if (text is not null)
        {
            backlog.CountRefused(channel, 1, text);
        }
    }

    /// <summary>Marks the verdicts at these places. A batch that is refused as a whole gets verdicts for those alone.</summary>
    private static PublishVerdict[] MarkNeverFitting(PublishVerdict[]? verdicts, PublishVerdict? error, int[] places) => error is { } whole
        ? Array.ConvertAll(places, place => whole with { Place = place, NeverFits = true })
        : Array.ConvertAll(verdicts ?? [], verdict => verdict with { NeverFits = Array.BinarySearch(places, verdict.Place) >= 0 });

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

    [LoggerMessage(3103, LogLevel.Error, "Publish acknowledgements of {Channel} could not be sent")]
    private partial void LogNotPassedOn(Exception exception, string channel);

    [LoggerMessage(3121, LogLevel.Warning, "The leader of {Channel} was lost while publishes were under way: they may be stored or not")]
    private partial void LogInDoubt(string channel);

    /// <summary>Deferred pub acks for one sender.</summary>
    /// <param name="Sender">The connection that published.</param>
    /// <param name="Writer">Writes the acks.</param>
    /// <param name="Publishes">Ack inbox and message id of each publish, as <see cref="OpenBatch.TakeAcks"/> returns them.</param>
    /// <param name="Count">Number of publishes.</param>
    /// <param name="First">Sequence of the first stored message.</param>
    /// <param name="Error">Why the whole batch was refused; null if it was not.</param>
    /// <param name="Place">Index of the first publish in its batch.</param>
    /// <param name="Refused">Verdicts on the publishes that were not stored.</param>
    private sealed record Answers(
        StreamingConnection Sender, IPubAckWriter Writer, byte[] Publishes, int Count, ulong First, PublishVerdict? Error, int Place, PublishVerdict[] Refused)
    {
        /// <summary>Whether the acks have already waited for their client to move to another server.</summary>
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

/// <summary>A publish that has waited in the gateway, with the subject for its ack; empty for none.</summary>
public readonly record struct WaitingPublish(HeldRecord Held, byte[] AckInbox);
