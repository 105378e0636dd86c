using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Sends stored messages, from one loop and in this order: the deliveries that the last connection left open, the log up to the last SUBSCRIBE, the retained
/// messages of new subscriptions, and the rest of the log. The loop fills a queue from each of these in turn, and sends from it as far as the window allows.
/// </summary>
internal sealed partial class Session : ILogReader
{
    private const int MaxQueuedMessages = 1024;
    private const int MaxQueuedBytes = 1 << 20;
    private const int PageLength = 512;

    /// <summary>Most copies of one message for subscriptions with different identifiers. The last copy carries all further identifiers.</summary>
    private const int MaxCopies = 16;

    /// <summary>Most earlier SUBSCRIBEs of one filter that each still get their retained messages.</summary>
    private const int MaxOwedReads = 64;

    private readonly int _window;
    private readonly AsyncSignal _wake = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Queue<Waiting> _queue = new();
    private readonly Dictionary<ushort, Delivery> _inFlight = [];
    private readonly Queue<Delivery> _resends = new();
    private readonly RetainedReads _retainedReads = new();

    /// <summary>Packet ids whose PUBREL is to be sent.</summary>
    private readonly List<ushort> _releases = [];

    private (string Filter, ulong Until)[] _expectRetained = [];
    private Task _sending = Task.CompletedTask;
    private long _queuedBytes;
    private long _deliveryCount;

    /// <summary>Deliveries that were sent on this connection, and are not complete.</summary>
    private int _openCount;

    private ushort _lastId;

    /// <summary>Every message of the log up to this sequence is queued, in flight or done with.</summary>
    private ulong _read;

    /// <summary>Whether new messages from the log are ignored, because older ones have to be read first.</summary>
    private bool _isBehind = true;

    /// <summary>Set from <see cref="HoldPosition"/> until the new subscriptions are taken.</summary>
    private bool _isPositionHeld;

    /// <summary>The last offer that was turned down.</summary>
    private ulong _missed;

    /// <summary>The number of SUBSCRIBEs whose retained messages are not all sent. The log waits for them.</summary>
    private int _pauseCount;

    /// <summary>Number of those pauses that end once <see cref="_retainedReads"/> is empty.</summary>
    private int _resumeCount;

    /// <summary>The messages that the log had left for this session when it was last read.</summary>
    private ulong _unreadCount;

    /// <summary>Messages that are sent and not acknowledged, or wait for their turn.</summary>
    public long PendingCount
    {
        get
        {
            lock (_gate)
            {
                return _inFlight.Count + _queue.Count(static waiting => waiting.Again is null) + (_isBehind ? (long)_unreadCount : 0);
            }
        }
    }

    /// <summary>Whether the client has yet to complete a delivery of this connection.</summary>
    public bool HasOpenDeliveries => Volatile.Read(ref _openCount) > 0;

    /// <summary>Begins to send. Called once, after CONNACK.</summary>
    public void Start()
    {
        _sending = SendAsync();
        _wake.Set();
    }

    /// <summary>Keeps all new messages back until <see cref="Resume"/>.</summary>
    public void Pause()
    {
        _output.Hold();
        lock (_gate)
        {
            _pauseCount++;
        }
    }

    /// <summary>During a pause: keeps the position from following the log, and returns it. Subscriptions that begin now miss no later message.</summary>
    public ulong HoldPosition()
    {
        lock (_gate)
        {
            Advance();
            _isBehind = _isPositionHeld = true;
            return _read;
        }
    }

    /// <summary>During a pause: has the next save note that some subscriptions are owed their retained messages, which a crash would otherwise lose.</summary>
    public void ExpectRetained(IEnumerable<SessionSubscription> subscriptions, ulong until)
    {
        lock (_gate)
        {
            _expectRetained = IsPersistent && until > 0
                ? [.. subscriptions.Where(static one => one.Record.Qos > 0).Select(one => (one.Record.Filter, until))]
                : [];
        }
    }

    /// <summary>Sends the retained messages of some subscriptions, and then what has come since <see cref="Pause"/>.</summary>
    /// <param name="subscriptions">The subscriptions. A filter that stands more than once gets its messages as often.</param>
    /// <param name="until">The end of the retained messages once these had begun. They get later ones as new messages.</param>
    /// <param name="logEnd">The end of the log just after that. Messages up to it may be older than a retained one, and are sent first.</param>
    public void Resume(IEnumerable<SessionSubscription> subscriptions, ulong until, ulong logEnd)
    {
        lock (_gate)
        {
            foreach (var ofFilter in subscriptions.GroupBy(static one => one.Record.Filter, StringComparer.Ordinal))
            {
                // The reads of earlier SUBSCRIBEs that have not begun are made for the new subscription.
                var owedCount = 0;
                for (var read = _retainedReads.Find(ofFilter.Key); read is not null && owedCount < MaxOwedReads; read = read.Next)
                {
                    owedCount += read is { After: 0, Subject: null, Until: < ulong.MaxValue } ? 1 : 0;
                }

                RetainedRead? first = null;
                foreach (var subscription in ofFilter.Reverse().Concat(Enumerable.Repeat(ofFilter.Last(), owedCount)))
                {
                    first = new RetainedRead(subscription, until, logEnd) { After = subscription.Record.RetainedAfter ?? 0, Next = first };
                }

                _retainedReads.Set(first!);
            }

            (_resumeCount, _expectRetained) = (_resumeCount + 1, []);
        }

        _wake.Set();
    }

    /// <summary>Takes a PUBACK, PUBREC or PUBCOMP. One for an unknown delivery changes nothing.</summary>
    /// <exception cref="MqttException">The delivery expects another kind.</exception>
    public void Acknowledge(AckPacket ack)
    {
        lock (_gate)
        {
            var delivery = _inFlight.GetValueOrDefault(ack.Id);
            switch (ack.Kind, delivery?.Record)
            {
                case (PacketKind.PubRec, null or { Qos: 2 }) when ack.Reason < ReasonCode.UnspecifiedError:
                    delivery?.Record = delivery.Record with { IsReleased = true };
                    if (_releases.Count <= ushort.MaxValue)
                    {
                        _releases.Add(ack.Id);
                    }

                    break;
                case (PacketKind.PubAck, { Qos: 1 }) or (PacketKind.PubRec, { Qos: 2 }) or (PacketKind.PubComp, { IsReleased: true }):
                    Complete(delivery!);
                    break;
                case (_, not null) when delivery!.IsOpen:
                    throw MqttException.Violation("an acknowledgement is of the wrong kind for its message");
            }

            _members.ForEach(static member => member.OnRoom());
            if (_queue.Count == 0 && _releases.Count == 0 && !_members.Exists(static member => member.HasUnread))
            {
                return;
            }
        }

        _wake.Set();
    }

    void ILogReader.Offer(StoredMessage message)
    {
        lock (_gate)
        {
            if (message.Sequence <= _read)
            {
                return;
            }

            if (_isBehind || _pauseCount > 0 || _queue.Count >= MaxQueuedMessages || _queuedBytes >= MaxQueuedBytes)
            {
                (_isBehind, _missed) = (true, message.Sequence);
            }
            else
            {
                TakeFromLog(message);
            }
        }

        _wake.Set();
    }

    void ILogReader.Fail(Exception exception)
    {
        lock (_gate)
        {
            (_isBehind, _isEnded) = (true, true);
        }

        _fail(exception);
    }

    private static string[] PatternsOf(SessionSubscription[] subscriptions) =>
        [.. subscriptions.SelectMany(static subscription => subscription.LogPatterns).Distinct(StringComparer.Ordinal)];

    private async Task SendAsync()
    {
        List<Waiting> batch = [];
        try
        {
            while (!Volatile.Read(ref _isEnded))
            {
                if (!await TrySendQueuedAsync(batch) && !await UntilStoppedAsync(TryFillQueueAsync()))
                {
                    ForgetPassedMoves();
                    await _wake.WaitAsync();
                }
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The connection has ended while the loop waited for the store or the socket.
        }
        catch (Exception exception)
        {
            _fail(exception);
        }
    }

    /// <summary>A call to the store that fails after the stop has no connection left to end.</summary>
    private async ValueTask<bool> UntilStoppedAsync(Task<bool> call)
    {
        try
        {
            return await call.WaitAsync(_stopping.Token);
        }
        catch (OperationCanceledException)
        {
            call.Ignore();
            throw;
        }
    }

    /// <summary>Whether a message must not be sent twice: a first delivery with QoS 2, or one with QoS 0 of a message that was published with QoS 2.</summary>
    private static bool MustComeOnce(Waiting waiting) =>
        waiting.IsFirst && (waiting.Qos == 2 || (waiting is { Qos: 0, IsRetained: false } && MqttHeaders.ReadQos(waiting.Message.Headers) == 2));

    /// <summary>Sends the waiting PUBRELs, and as many queued messages as the window takes; false if there was nothing.</summary>
    private async ValueTask<bool> TrySendQueuedAsync(List<Waiting> batch)
    {
        ushort[] releases;
        lock (_gate)
        {
            releases = [.. _releases];
            _releases.Clear();
            while (_queue.TryPeek(out var next) && HasRoomFor(next) && !_isEnded)
            {
                if (_pass is { } pass && TrySkip(next, pass))
                {
                    continue;
                }

                _queuedBytes -= _queue.Dequeue().Message.Payload.Length;
                if (next.Qos == 0 || TryOpen(next))
                {
                    batch.Add(next);
                }

                // The position moves past the message now, so its other copies are noted as deliveries, even if they must wait for the window.
                foreach (var copy in next.Copies)
                {
                    copy.Delivery = copy.Qos > 0 ? AddDelivery(copy) : null;
                }

                if (next is { Qos: 0, IsRetained: false })
                {
                    // No ack will follow that moves the stored position past it.
                    SaveSoon();
                    next.Member?.Complete(next.Message.Sequence);
                }
            }
        }

        if (releases.Length == 0 && batch.Count == 0)
        {
            return false;
        }

        if (IsPersistent && (releases.Length > 0 || batch.Exists(MustComeOnce)))
        {
            // After a crash, a message must come again under the same packet id, and one that was released must not come again at all.
            await UntilStoppedAsync(_save.CallAsync());
        }

        var isFlushOwed = false;
        foreach (var id in releases)
        {
            isFlushOwed |= _output.Append(new AckPacket(PacketKind.PubRel, id));
        }

        foreach (var waiting in batch)
        {
            if (!_output.HasRoom)
            {
                _output.Flush(isFlushOwed);
                isFlushOwed = false;
                await _output.WaitForRoomAsync(_stopping.Token);
            }

            isFlushOwed |= Send(waiting);
        }

        _output.Flush(isFlushOwed);
        batch.Clear();
        return true;
    }

    /// <summary>Under the lock: whether the window has room for a message, and there are packet ids for all its copies.</summary>
    private bool HasRoomFor(Waiting next) => next.Again is { Record.IsReleased: true }
        || ((next.Qos == 0 || _openCount < _window) && (next.Again is not null || next.IsCopy || _inFlight.Count + next.Copies.Length < ushort.MaxValue));

    /// <summary>Under the lock: gives a message its place in the window. False for a delivery that the client has completed meanwhile.</summary>
    private bool TryOpen(Waiting waiting)
    {
        var known = waiting.Again ?? waiting.Delivery;
        if (known is not null && _inFlight.GetValueOrDefault(known.Record.Id) != known)
        {
            return false;
        }

        waiting.Delivery = known ?? AddDelivery(waiting);
        waiting.Delivery.IsOpen = true;
        waiting.Delivery.Record = waiting.Delivery.Record with { IsUnsent = false };
        _openCount++;
        return true;
    }

    /// <summary>Under the lock: gives a message a packet id.</summary>
    private Delivery AddDelivery(Waiting waiting)
    {
        do
        {
            _lastId = (ushort)((_lastId % ushort.MaxValue) + 1);
        }
        while (_inFlight.ContainsKey(_lastId));

        SaveSoon();
        var record = new DeliveryRecord(_lastId, waiting.Message.Sequence, waiting.Qos, waiting.IsRetained)
        {
            IsUnsent = true,
            Identifier = waiting.Identifiers is [var first, ..] ? first : 0,
            ShowsRetain = waiting is { ShowsRetain: true, IsRetained: false },
            Topic = waiting.IsRetained ? Checksum.Crc32C(waiting.Subject) : 0,
        };
        return _inFlight[_lastId] = new Delivery(record) { Order = ++_deliveryCount, Member = waiting.Member };
    }

    /// <summary>Queues one packet; true if a flush is owed.</summary>
    private bool Send(Waiting waiting)
    {
        var (message, record) = (waiting.Message, waiting.Delivery?.Record ?? default);
        if (record.IsReleased)
        {
            return _output.Append(new AckPacket(PacketKind.PubRel, record.Id));
        }

        var life = MqttHeaders.IsPlain(message.Headers) ? null : MqttHeaders.ReadNumber(message.Headers, MqttHeaders.Expiry);
        var headers = life is null ? message.Headers : MessageLog.WithoutTtl(message.Headers);
        var published = new PublishedMessage { Subject = waiting.Subject, Headers = headers, Payload = message.Payload };
        var age = life is null ? 0 : AgeOf(message);
        var flags = new PublishFlags(waiting.Qos, record.Id, waiting.ShowsRetain, IsDuplicate: !waiting.IsFirst);
        var (isExpired, permissions) = (waiting.IsFirst && age >= life && age > 0, _output.Connection.Permissions);
        if (!isExpired && !MayReceive(permissions, published))
        {
            Withhold(waiting, permissions);
            return false;
        }

        var result = isExpired ? AppendResult.Refused : _output.Publish(published, flags, waiting.Identifiers, age);
        waiting.Delivery?.IsSent = result != AppendResult.Refused;

        // A closed connection also refuses messages; those must stay for the next connection.
        if (result == AppendResult.Refused && waiting.Delivery is { } delivery && !_output.IsClosed)
        {
            lock (_gate)
            {
                Complete(delivery);
            }
        }

        return _output.Settle(result);
    }

    /// <summary>The seconds for which a message has waited, also for room before it was stored.</summary>
    private uint AgeOf(StoredMessage message)
    {
        var stored = UnixTime.FromNanoseconds(message.Timestamp);
        var since = new DateTimeOffset(Math.Clamp(HeldHeader.Read(message.Headers) ?? stored.UtcTicks, 0, stored.UtcTicks), TimeSpan.Zero);
        return (uint)Math.Clamp((_stores.Sessions.Now - since.ToUnixTimeMilliseconds()) / 1000, 0, uint.MaxValue);
    }

    /// <summary>Under the lock.</summary>
    private void Complete(Delivery delivery)
    {
        if (_inFlight.GetValueOrDefault(delivery.Record.Id) == delivery)
        {
            _inFlight.Remove(delivery.Record.Id);
            EndWithholding(delivery);
            _openCount -= delivery.IsOpen ? 1 : 0;
            delivery.Member?.Complete(delivery.Record.Sequence);
            if (!delivery.Record.IsRetained)
            {
                EndMove(delivery.Record.Sequence);
            }

            SaveSoon();
        }
    }

    /// <summary>Reads more into the queue, once that is empty; false if there is nothing to do.</summary>
    private Task<bool> TryFillQueueAsync()
    {
        Func<Task<bool>>? fill;
        lock (_gate)
        {
            fill = _queue.Count > 0 ? FindWayOutOfPause()
                : _resends.TryDequeue(out var delivery) ? () => ReadAgainAsync(delivery)
                : _retainedReads.First is { } read ? () => ContinueRetainedAsync(read)
                : _resumeCount > 0 ? () => Task.FromResult(EndPause())
                : _pauseCount == 0 && _lateReads is { Count: > 0 } && _lateReads.Dequeue() is var late ? () => Task.FromResult(BeginLateRead(late))
                : TakeShareTurn() is { } member ? () => ReadShareAsync(member)
                : _isBehind && _pauseCount == 0 ? () => CatchUpAsync(until: null)
                : null;
        }

        return fill?.Invoke() ?? Task.FromResult(false);
    }

    /// <summary>Under the lock, while the queue waits for the window. A SUBSCRIBE that needs no window must not keep QoS 0 back.</summary>
    private Func<Task<bool>>? FindWayOutOfPause() => _resumeCount == 0 || _queue.Peek().Read is not null ? null
        : _retainedReads.First is null ? () => Task.FromResult(EndPause())
        : _retainedReads.First is { MustWait: false } read ? LookAhead(read)
        : null;

    private Func<Task<bool>> LookAhead(RetainedRead read) => async () =>
    {
        var (messages, next) = await _stores.Retained.ReadAsync(read.Patterns, read.After);
        var hasUnread = _readsLog && messages.Length > 0
            && await _stores.Log.Stream.ScanAsync(read.Patterns, Volatile.Read(ref _read), count: 1) is { Messages: [var oldest, ..] }
            && oldest.Sequence <= read.LogEnd;
        lock (_gate)
        {
            read.MustWait = read.Until == ulong.MaxValue
                ? next < read.Until || Array.Exists(messages, read.Wants)
                : Array.Exists(messages, message => read.Wants(message) && (read.QosOf(message) > 0 || MayHaveOlder(message, hasUnread)));
            if (!read.MustWait)
            {
                // The values go before the messages that wait for the window.
                var waitingCount = _queue.Count;
                QueueRetained(read, messages, next);
                for (; waitingCount > 0; waitingCount--)
                {
                    _queue.Enqueue(_queue.Dequeue());
                }
            }
        }

        return true;
    };

    /// <summary>Under the lock: whether older messages on the topic of a retained one may wait for this session.</summary>
    /// <param name="retained">The retained message.</param>
    /// <param name="hasUnread">Whether the log has older messages of its filter beyond the queue. A shared subscription may have others.</param>
    private bool MayHaveOlder(StoredMessage retained, bool hasUnread)
    {
        var subject = retained.EncodeSubject();
        return _resends.Count > 0 || _queue.Any(waiting => waiting.Subject.AsSpan().SequenceEqual(subject)) || Array.Exists(
            _index.FindCandidates(subject).ToArray(), one => one.Record.ReadsLog && one.Covers(subject) && (hasUnread || one.Filter.Group is not null));
    }

    private async Task<bool> ReadAgainAsync(Delivery delivery)
    {
        var record = delivery.Record;
        var message = record.IsReleased ? null
            : record.IsRetained ? await _stores.Retained.ReadAsync(record.Sequence)
            : await _stores.Log.Stream.ReadAsync(new MessageQuery(record.Sequence));

        // In a stream that was deleted and made again, another topic may have this sequence.
        message = message is not null && record.Topic != 0 && record.Topic != Checksum.Crc32C(message.EncodeSubject()) ? null : message;
        var successor = message is null && record is { IsReleased: false, Topic: not 0 } ? await ReadSuccessorAsync(record) : null;
        lock (_gate)
        {
            QueueAgain(delivery, record, message);
            if (successor is not null)
            {
                Enqueue(successor);
            }
        }

        return true;
    }

    /// <summary>Under the lock: repeats a delivery, or ends it if its message is gone.</summary>
    private void QueueAgain(Delivery delivery, DeliveryRecord record, StoredMessage? message)
    {
        if (message is null && record.Qos == 1)
        {
            Complete(delivery);
            return;
        }

        // The client may still hold the packet id of a message that is gone, and would mistake the next message with that id for a duplicate.
        delivery.Record = message is null ? record with { IsReleased = true } : delivery.Record;
        message ??= StoredMessage.None;
        if (!delivery.Record.IsReleased && IsOnlyForHidden(message.EncodeSubject()))
        {
            delivery.IsHidden = true;
            return;
        }

        var waiting = (record.IsRetained ? null : Match(_index, Key, message, isAgain: true)) ?? new Waiting(message, message.EncodeSubject());
        waiting.ShowsRetain |= record.IsRetained || record.ShowsRetain;
        waiting.Identifiers = IdentifiersAgain(record, waiting);
        Enqueue(waiting with { Qos = record.Qos, IsRetained = record.IsRetained, Again = delivery, IsUnsent = record.IsUnsent, Copies = [] });
    }

    /// <summary>The identifiers of a repeated copy. Its record has only the first, so the last of all copies gets the others from a new match.</summary>
    private static int[] IdentifiersAgain(DeliveryRecord record, Waiting matched)
    {
        if (record.Identifier == 0)
        {
            return Array.Exists(matched.Copies, static copy => copy.Identifiers is []) ? [] : matched.Identifiers;
        }

        return matched.Copies is [.., { Identifiers: [var first, ..] } last] && first == record.Identifier ? last.Identifiers : [record.Identifier];
    }

    /// <summary>Reads the messages of the log that may be older than the retained ones, and then these.</summary>
    private async Task<bool> ContinueRetainedAsync(RetainedRead read)
    {
        if (read.Until == ulong.MaxValue)
        {
            // No SUBSCRIBE of this connection has begun this read. What is retained from now on comes as a new message.
            read.Until = await _stores.Retained.ReadEndAsync();
            read.LogEnd = await _stores.Log.ReadEndAsync();
        }

        bool isDue;
        lock (_gate)
        {
            Advance();
            isDue = _read >= read.LogEnd;
            _isBehind |= !isDue;
        }

        return isDue ? await ReadRetainedAsync(read) : await CatchUpAsync(read.LogEnd);
    }

    private async Task<bool> ReadRetainedAsync(RetainedRead read)
    {
        var (messages, next) = await _stores.Retained.ReadAsync(read.Patterns, read.After);
        lock (_gate)
        {
            QueueRetained(read, messages, next);
        }

        return true;
    }

    /// <summary>Under the lock: takes a page of retained messages.</summary>
    private void QueueRetained(RetainedRead read, StoredMessage[] messages, ulong? next)
    {
        var record = read.Subscription.Record;
        if (_retainedReads.Find(record.Filter) != read)
        {
            // The subscription has ended, or has begun again.
            return;
        }

        foreach (var message in messages)
        {
            if (read.Wants(message) && message.EncodeSubject() is var subject && read.Subscription.Matches(subject))
            {
                Enqueue(new Waiting(message, subject)
                {
                    Qos = read.QosOf(message),
                    IsRetained = true,
                    Read = read,
                    ShowsRetain = message.Payload.Length > 0 || record.RetainAsPublished,
                    Identifiers = record.Identifier == 0 ? [] : [record.Identifier],
                });
            }
        }

        if (next is { } after && after < read.Until)
        {
            read.After = after;
        }
        else if (read.Next is { } again)
        {
            _retainedReads.Set(again);
        }
        else
        {
            _retainedReads.Remove(record.Filter);
            if (IsPersistent && record.Qos > 0)
            {
                // The stored session still says that values are owed, even if there were none.
                SaveSoon();
            }
        }
    }

    private bool EndPause()
    {
        _output.Release();
        lock (_gate)
        {
            _pauseCount--;
            _resumeCount--;
        }

        return true;
    }

    /// <summary>
    /// Reads the next messages that the session has missed. It takes new messages directly again once a read has covered all that the log offered meanwhile.
    /// </summary>
    /// <param name="until">The last sequence to take during a pause; null outside of one.</param>
    private async Task<bool> CatchUpAsync(ulong? until)
    {
        SessionSubscription[]? subscriptions;
        ulong missed, after;
        int changeCount;
        lock (_gate)
        {
            // With very many filters, it is cheaper to read the few messages that a SUBSCRIBE has kept back together with those of other sessions.
            var isNear = _readsLog && _index.Count > PageLength && _stores.Log.Position <= _read + PageLength;
            (subscriptions, missed, changeCount) = (isNear ? null : Subscriptions, _missed, _changeCount);
            after = Math.Max(_read, subscriptions?.Where(static one => one.LogPatterns.Length > 0).Min(static one => (ulong?)one.Record.Since) ?? 0);
        }

        var page = subscriptions is null ? await _stores.Log.Stream.ScanAsync([], after, PageLength)
            : PatternsOf(subscriptions) is [_, ..] patterns ? await _stores.Log.Stream.ReadNextAsync(patterns, after, PageLength)
            : new ScanPage([], 0);
        lock (_gate)
        {
            if (changeCount != _changeCount || _isPositionHeld || _isEnded)
            {
                return true;
            }

            if (until is { } last)
            {
                var older = Array.FindAll(page.Messages, message => message.Sequence <= last);
                Array.ForEach(older, TakeFromLog);
                _read = page.PendingCount == 0 || older.Length < page.Messages.Length ? Math.Max(_read, last) : _read;
            }
            else if (_pauseCount == 0)
            {
                Array.ForEach(page.Messages, TakeFromLog);
                (_isBehind, _unreadCount) = (page.PendingCount > 0 || (_missed != missed && _missed > _read), page.PendingCount);
            }
        }

        return true;
    }

    /// <summary>Under the lock: a session that is not behind moves its position up to the log's, since it was offered every message that it wants.</summary>
    private void Advance() => _read = _isBehind ? _read : Math.Max(_read, _stores.Log.Position);

    /// <summary>Under the lock.</summary>
    private void TakeFromLog(StoredMessage message)
    {
        _read = message.Sequence;
        var matched = Match(_index, Key, message);
        if ((matched is not null && message.Sequence <= _servedUntil ? MatchUnserved(message, matched.Subject) : matched) is { } waiting)
        {
            Enqueue(waiting);
            foreach (var copy in waiting.Copies)
            {
                Enqueue(copy);
            }
        }

        SaveSoon();
    }

    /// <summary>
    /// A message of the log is sent once for each subscription identifier, with the highest QoS of the subscriptions that have it. Null if none wants it.
    /// </summary>
    internal static Waiting? Match(
        SubscriptionIndex subscriptions, string key, StoredMessage message, bool isAgain = false, Predicate<SessionSubscription>? isServed = null)
    {
        var subject = message.EncodeSubject();
        var (headers, found) = (message.Headers, (Waiting?)null);
        List<int>? further = null;
        foreach (var subscription in subscriptions.FindCandidates(subject))
        {
            var record = subscription.Record;
            if (subscription.LogPatterns.Length == 0 || (message.Sequence <= record.Since && !isAgain) || !subscription.Claims(subject)
                || (record.NoLocal && IsOwn(key, message)) || isServed?.Invoke(subscription) == true)
            {
                continue;
            }

            var isInbox = subscription.IsInbox;
            var identifier = isInbox ? (int)(MqttHeaders.ReadNumber(headers, MqttHeaders.Identifier) ?? 0) : record.Identifier;
            var copy = found is null ? null : FindCopy(found, identifier);
            copy ??= found = new Waiting(message, isInbox ? HeaderBlock.Find(headers, MqttHeaders.Subject).ToArray() : subject);
            copy.Qos = Math.Max(copy.Qos, Math.Min(record.Qos, MqttHeaders.ReadSentQos(headers)));
            copy.ShowsRetain |= (record.RetainAsPublished || isInbox) && MqttRetainHeader.IsSet(headers);
            if (identifier != 0 && copy.Identifiers is [])
            {
                copy.Identifiers = [identifier];
            }
            else if (identifier != 0 && identifier != copy.Identifiers[0])
            {
                (further ??= []).Add(identifier);
            }
        }

        // Added at the end, since thousands of subscriptions may match.
        if (further is not null && found is { Copies: [.., var last] })
        {
            last.Identifiers = [.. last.Identifiers, .. further.Distinct()];
        }

        return found;
    }

    /// <summary>Whether the session with a key has published a message.</summary>
    internal static bool IsOwn(string key, StoredMessage message) => Ascii.Equals(HeaderBlock.Find(message.Headers, MqttHeaders.Origin), key);

    /// <summary>Finds or adds the copy of a message for an identifier. Node-RED drops a message that has several.</summary>
    private static Waiting FindCopy(Waiting first, int identifier)
    {
        if (first.Copies.Prepend(first).FirstOrDefault(copy => copy.Identifiers.FirstOrDefault() == identifier) is { } known)
        {
            return known;
        }

        if (first.Copies.Length + 1 < MaxCopies)
        {
            first.Copies = [.. first.Copies, new Waiting(first.Message, first.Subject) { IsCopy = true }];
        }

        return first.Copies[^1];
    }

    private void Enqueue(Waiting waiting)
    {
        _queue.Enqueue(waiting);
        _queuedBytes += waiting.Message.Payload.Length;
    }

    /// <summary>A message in the queue, with the subject that the client sees.</summary>
    internal sealed record Waiting(StoredMessage Message, byte[] Subject)
    {
        public byte Qos { get; set; }

        /// <summary>Whether it is one of the retained messages, and not of the log.</summary>
        public bool IsRetained { get; init; }

        /// <summary>The read that has found a retained message; null for a repetition, and for a message of the log.</summary>
        public RetainedRead? Read { get; init; }

        public bool ShowsRetain { get; set; }

        public int[] Identifiers { get; set; } = [];

        /// <summary>The same message for other subscription identifiers. These follow it in the queue.</summary>
        public Waiting[] Copies { get; set; } = [];

        /// <summary>Whether it is one of another's <see cref="Copies"/>.</summary>
        public bool IsCopy { get; init; }

        /// <summary>The delivery of an earlier connection that it repeats; null for a new one.</summary>
        public Delivery? Again { get; init; }

        /// <inheritdoc cref="DeliveryRecord.IsUnsent"/>
        public bool IsUnsent { get; init; }

        public bool IsFirst => Again is null || IsUnsent;

        /// <summary>The membership through which a shared subscription has dealt it; null for any other message.</summary>
        public ShareMember? Member { get; init; }

        /// <summary>Set when it leaves the queue, unless it has QoS 0.</summary>
        public Delivery? Delivery { get; set; }
    }

    internal sealed class Delivery(DeliveryRecord record)
    {
        public DeliveryRecord Record { get; set; } = record;

        public long Order { get; init; }

        /// <inheritdoc cref="Waiting.Member"/>
        public ShareMember? Member { get; init; }

        /// <summary>Whether it takes a place in this connection's window.</summary>
        public bool IsOpen { get; set; }

        /// <summary>Whether it waits for a connection that may use its subscription.</summary>
        public bool IsHidden { get; set; }

        /// <summary>Whether it waits for a connection that may have its topic.</summary>
        public bool IsWithheld { get; set; }

        /// <summary>Whether this connection has queued it for the socket.</summary>
        public bool IsSent { get; set; }
    }

    /// <summary>The retained messages that a subscription has yet to get.</summary>
    internal sealed class RetainedRead(SessionSubscription subscription, ulong until, ulong logEnd)
    {
        public ulong Until { get; set; } = until;

        public ulong LogEnd { get; set; } = logEnd;

        public SessionSubscription Subscription => subscription;

        public string Filter => subscription.Record.Filter;

        public ulong After { get; set; }

        /// <summary>The read for the same filter, if that stands again in the same SUBSCRIBE.</summary>
        public RetainedRead? Next { get; init; }

        /// <summary>The only subject to read; null for all of the filter.</summary>
        public string? Subject { get; init; }

        public string[] Patterns => Subject is { } only ? [only] : subscription.Filter.Patterns;

        /// <summary>The <see cref="Until"/> of the connection on which the read has begun; null while that is not known.</summary>
        public ulong? FirstUntil => (Subject is null ? subscription.Record.RetainedUntil : null) ?? (Until == ulong.MaxValue ? null : Until);

        /// <summary>Whether it may have messages that wait for the window, as a look ahead has shown.</summary>
        public bool MustWait { get; set; }

        public byte QosOf(StoredMessage message) => Math.Min(subscription.Record.Qos, MqttHeaders.ReadSentQos(message.Headers));

        /// <summary>
        /// A late read may have sent the value that an empty message clears, so it sends that too. A value that was retained while the client was away comes
        /// from the log, unless it has QoS 0, or has waited for room and so may be older than the subscription.
        /// </summary>
        public bool Wants(StoredMessage message) => message.Sequence <= Until && (message.Payload.Length > 0 || Subject is not null)
            && !(message.Sequence > FirstUntil && MqttHeaders.ReadQos(message.Headers) > 0 && HeldHeader.Read(message.Headers) is null);
    }
}
