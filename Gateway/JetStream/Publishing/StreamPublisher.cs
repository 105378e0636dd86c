using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Limits;
using Bayou.Grains.Shared.Transforms;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>Stores the messages published on one stream's subjects, and sends the pub acks.</summary>
internal sealed partial class StreamPublisher(
    StreamSettings stream, string? domain, Func<IPubAckWriter, ChannelPublisher> open, Func<int, bool> isKnownToAll, PublishBacklog backlog,
    InternalPublishers replies, BatchQuota room, Advisories advisories, SenderPolicy? senders = null) : IInternalSubscriber, IPubAckWriter
{
    private readonly ChannelName _channel = new(stream.Channel);
    private readonly StreamingConnection _server = new();

    /// <summary>The sender of this server's own events. Their refusal is not announced: the stream may be the one that would store the advisory.</summary>
    private readonly StreamingConnection _events = new();
    private readonly SetAsideLimit _announcements = new();
    private readonly Lock _gate = new();
    private readonly bool _isOfMqtt = ServerStreams.IsOfMqtt(stream.Name);
    private volatile PublishRules _rules = RulesOf(stream.Name, stream, isKnownToAll, senders);
    private ChannelPublisher? _publisher;
    private AtomicBatches? _atomic;
    private FastBatches? _fast;

    public bool IsReceiver => true;

    public bool IsSilent => _rules.Config.NoAck;

    /// <summary>Whether the stream's account has a limit for what it stores.</summary>
    public Func<bool> HasQuota { get; init; } = static () => false;

    /// <summary>Whether the stream's account may no longer use JetStream.</summary>
    public Func<bool> IsWithdrawn { get; init; } = static () => false;

    /// <summary>Null unless the stream is an outbox.</summary>
    public OutboxRetirement? Retirement { get; init; }

    /// <summary>Null outside a super-cluster.</summary>
    public BrokenRuns? BrokenRuns { get; init; }

    public PubAck Ack { get; } = new(stream.Name, domain);

    /// <summary>Applies the stream's new settings in place, because a new publisher could overtake the messages that this one still holds.</summary>
    public void Change(StreamSettings settings) => _rules = RulesOf(stream.Name, settings, isKnownToAll, senders);

    public void OnMessage(in PublishedMessage message)
    {
        // A stream of all subjects would otherwise get an ack for each message of a device in another region.
        if (FarInbox.IsOne(message.Subject) || Retirement?.Excludes(_rules.Config, message) is true)
        {
            return;
        }

        if (_isOfMqtt)
        {
            TakeCleaned(CarriedHeaders.Restore(message));
        }
        else
        {
            TakeCleaned(message);
        }
    }

    public void OnReadCompleted(IPublisher publisher) => StreamingConnection.Of(publisher).SendTouched(backlog);

    /// <inheritdoc/>
    public TracedStore? Trace(in PublishedMessage message)
    {
        var sent = message with { Headers = ReservedHeaders.WithoutRequester(SenderHeader.Remove(message.Headers)) };
        var refusal = _rules.Prepare(sent, PublishHeaders.Read(sent.Headers), out var stored);
        return new TracedStore(stream.Name, refusal is null ? Encoding.UTF8.GetString(stored.Subject) : null, refusal?.Description);
    }

    public void Write(
        InternalPublisher publisher, ChannelName channel, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> messageId, ulong sequence, PublishVerdict? verdict)
    {
        if (FastReply.IsOne(ackInbox))
        {
            Fast.OnAnswered(ackInbox, sequence, verdict);
        }
        else if (verdict is { IsInDoubt: true })
        {
            // An error would tell the client that the message is not stored, which is unknown. The publish times out instead, as with nats-server.
        }
        else if (verdict is { NeverFits: true } && (_isOfMqtt || FarInbox.IsOne(ackInbox)))
        {
            // A leaf that keeps its streams of MQTT here, or a device in another cluster, would otherwise wait for room for ever.
            publisher.Publish(ackInbox, replyTo: [], Ack.Refuse(ApiErrors.StreamMessageExceedsMaximum));
        }
        else if (verdict is { Reason: not PublishRefusal.Duplicate } given)
        {
            publisher.Publish(ackInbox, replyTo: [], given.IsStored ? Ack.Describe(sequence, given.Detail) : Ack.Refuse(PubAck.ErrorOf(given)));
        }
        else
        {
            Span<byte> ack = stackalloc byte[512];
            var target = Ack.MaxBytes <= ack.Length ? ack : new byte[Ack.MaxBytes];
            publisher.Publish(ackInbox, replyTo: [], target[..Ack.Write(target, verdict?.Sequence ?? sequence, isDuplicate: verdict is not null)]);
        }
    }

    public void OnUnheard(StreamingConnection sender, in PublishVerdict verdict, int count)
    {
        if (sender != _events)
        {
            Announce(PubAck.ErrorOf(verdict).Description, count);
        }
    }

    /// <summary>Sends a message on its way to the stream; false if too much waits already. On the read loop of <paramref name="sender"/>, if any.</summary>
    public bool TryStore(StreamingConnection? sender, in NewRecord message, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> publishedOn = default)
    {
        var connection = OnReadLoop(sender) ?? (ReservedHeaders.IsEvent(message.Subject) ? _events : _server);
        var channel = Open();
        connection.OnPublishIssued(message.Cost);
        if (channel.TryAddCaptured(connection, message, ackInbox, publishedOn))
        {
            SendLater(connection, channel);
            return true;
        }

        backlog.CountRefused(_channel, 1, PublishBacklog.IsFull);
        connection.OnPublishRefused(message.Cost);
        return false;
    }

    /// <summary>Stores messages that the leader is to judge together. Their acks go to <paramref name="acks"/>; null for this publisher.</summary>
    public bool TryStore(StreamingConnection? sender, List<WaitingPublish> publishes, IPubAckWriter? acks, bool isSeries = false)
    {
        var (connection, channel) = (OnReadLoop(sender) ?? _server, Open());
        publishes.ForEach(publish => connection.OnPublishIssued(publish.Held.Message.Cost));
        if (channel.TryAddAlone(connection, publishes, acks, isSeries))
        {
            SendLater(connection, channel);
            return true;
        }

        backlog.CountRefused(_channel, publishes.Count, PublishBacklog.IsFull);
        publishes.ForEach(publish => connection.OnPublishRefused(publish.Held.Message.Cost));
        return false;
    }

    /// <summary>Stores the messages of an atomic batch.</summary>
    public bool TryStore(in PublishedMessage commit, List<HeldRecord> batch, IPubAckWriter acks)
    {
        var inbox = _rules.Config.NoAck ? [] : commit.ReplyTo.ToArray();
        return TryStore(ConnectionOf(commit), batch.ConvertAll(held => new WaitingPublish(held, inbox)), acks);
    }

    /// <summary>Answers a publish with an error. A refusal that cannot be sent to the publisher is counted and announced.</summary>
    /// <param name="message">The message.</param>
    /// <param name="error">The error.</param>
    /// <param name="isFinal">Whether the same message would be refused again.</param>
    public void Refuse(in PublishedMessage message, ApiError error, bool isFinal = true)
    {
        var sender = ConnectionOf(message);
        if (isFinal && OnReadLoop(sender)?.Refusals is { } notes)
        {
            notes.Add(RefuseForGood(notes.Ticket, error));
        }
        else
        {
            sender?.NoteRefusal();
        }

        if (_rules.Config.NoAck || message.ReplyTo.IsEmpty)
        {
            backlog.CountRefused(_channel, 1, error.Description);
        }

        Reply(message.ReplyTo, Ack.Refuse(isFinal && FarInbox.IsOne(message.ReplyTo) ? PubAck.AsFinal(error) : error));
        TellUnheard(message, error.Description);
    }

    /// <summary>Answers a publish, unless the stream sends no acks to its clients.</summary>
    public void Reply(ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> payload)
    {
        if (!_rules.Config.NoAck || FarInbox.IsOne(replyTo))
        {
            replies.Send(replyTo, replyTo: [], payload);
        }
    }

    /// <summary>The connection that a message counts for; null for the server's own.</summary>
    private static StreamingConnection? ConnectionOf(in PublishedMessage message) => message.Publisher is not { } sender ? null
        : message.IsCaptured ? StreamingConnection.Of(sender).Captured
        : StreamingConnection.Of(sender);

    private static RefusedPublish RefuseForGood(int ticket, ApiError error) =>
        new(ticket, new PublishVerdict(Place: 0, PublishRefusal.Other, Detail: error.Description)) { IsFinal = true };

    private static PublishRules RulesOf(string name, StreamSettings settings, Func<int, bool> isKnownToAll, SenderPolicy? senders) =>
        new(name, SettingsCodec.ConfigOf(settings), SubjectTransform.Of(settings.Transform), isKnownToAll, senders);

    private AtomicBatches Atomic => _atomic
        ?? LazyInitializer.EnsureInitialized(ref _atomic, () => new(this, room, (batch, reason) => advisories.TellAbandoned(stream.Name, batch, reason)));

    private FastBatches Fast => _fast ?? LazyInitializer.EnsureInitialized(ref _fast, () => new(this, room));

    /// <summary>Takes a message without what was meant for other receivers.</summary>
    private void TakeCleaned(in PublishedMessage message)
    {
        if (StreamingConnection.IsReplyForOthers(message))
        {
            TakeOrHold(message with { ReplyTo = default });
        }
        else if (message.HasSpentHeaders)
        {
            TakeOrHold(DeniedSubjects.HasOne(message) ? DeniedSubjects.Drop(message.WithoutSpentHeaders()) : message.WithoutSpentHeaders());
        }
        else if (DeniedSubjects.HasOne(message))
        {
            TakeOrHold(DeniedSubjects.Drop(message));
        }
        else
        {
            TakeOrHold(message);
        }
    }

    /// <summary>A sender that acknowledges a message by itself keeps it too, since it has to learn whether the new home stores it.</summary>
    private void TakeOrHold(in PublishedMessage message)
    {
        var notes = ConnectionOf(message)?.Refusals;
        notes?.IsAnonymous = message.IsAnonymous;
        if (_held is not { } held || notes is { IsAcknowledged: true } || !held.TryTake(message, this, ConnectionOf(message)))
        {
            Take(message);
        }
    }

    private void Take(in PublishedMessage message)
    {
        if (TryRefuseOutOfTurn(message))
        {
            return;
        }

        var rules = _rules;
        var headers = message.Headers.IsEmpty ? default : PublishHeaders.Read(message.Headers);
        if (!_isOfMqtt && IsWithdrawn())
        {
            // As for a full account, a later try may succeed. Devices that are still connected go on saving their sessions.
            BrokenRuns?.Add(message.ReplyTo);
            Refuse(message, ApiErrors.NotEnabledForAccount, isFinal: false);
        }
        else if (!message.Headers.IsEmpty && SenderHeader.Remove(message.Headers) is var own && own.Length < message.Headers.Length)
        {
            // Before all checks, which must see the headers as they will be stored.
            Take(message with { Headers = own });
        }
        else if (headers.Features.HasFlag(PublishFeatures.Requester))
        {
            // Before all checks: the header is neither stored nor counted against a limit.
            Take(message with { Headers = ReservedHeaders.WithoutRequester(message.Headers) });
        }
        else if (rules.IsOutbox && PublishRules.TryAdaptToOutbox(message, out var adapted))
        {
            Take(adapted);
        }
        else if (headers.Features.HasFlag(PublishFeatures.Batch))
        {
            Atomic.OnMessage(message, headers, rules);
        }
        else if (FastReply.IsOne(message.ReplyTo))
        {
            Fast.OnMessage(message, headers, rules);
        }
        else if (rules.Prepare(message, headers, out var stored) is { } refusal)
        {
            Refuse(message, refusal);
        }
        else if (rules.NeverFits(stored) && (ConnectionOf(message)?.Refusals is not null || FarInbox.IsOne(message.ReplyTo)))
        {
            // The leader would answer as for a full stream, and this sender would wait for room for ever.
            Refuse(message, ApiErrors.StreamMessageExceedsMaximum);
        }
        else if (!(FarInbox.RunOf(message.ReplyTo) is { } run
            ? TryStoreFromAfar(message, stored, run)
            : TryStore(ConnectionOf(message), stored, rules.Config.NoAck ? [] : message.ReplyTo, message.Subject)))
        {
            BrokenRuns?.Add(message.ReplyTo);
            Reply(message.ReplyTo, Ack.Refuse(ApiErrors.InsufficientResources));
            TellUnheard(message, PublishBacklog.IsFull);
        }
    }

    private bool TryRefuseOutOfTurn(in PublishedMessage message)
    {
        if (BrokenRuns?.Contains(message.ReplyTo) != true)
        {
            return false;
        }

        Reply(message.ReplyTo, Ack.Refuse(BrokenRuns.OutOfTurn));
        return true;
    }

    private bool TakesRunMarks() => isKnownToAll(FormatLevels.RunMarks);

    private bool TryStoreFromAfar(in PublishedMessage message, in NewRecord stored, long run) => TakesRunMarks()
        ? TryStore(ConnectionOf(message), stored.InRun(run, stackalloc byte[RunMark.Bytes]), message.ReplyTo, message.Subject)
        : TryStore(ConnectionOf(message), stored, message.ReplyTo, message.Subject);

    /// <summary>A connection counts its publishes on its read loop only, so a publish that was held is sent as the server's own.</summary>
    private StreamingConnection? OnReadLoop(StreamingConnection? sender) => _held is { IsEndingHere: true } && sender is not null ? _server : sender;

    private void TellUnheard(in PublishedMessage message, string reason)
    {
        if ((_rules.Config.NoAck || message.ReplyTo.IsEmpty) && (message.Publisher is not null || !ReservedHeaders.IsEvent(message.ShownSubject)))
        {
            Announce(reason, count: 1);
        }
    }

    private void Announce(string reason, int count)
    {
        if (_announcements.TryTake(room.Time.GetElapsedTime(0)))
        {
            advisories.Tell(StreamEvent.SetAside(stream.Name, origin: null, sequence: 0, reason, count));
        }
    }

    /// <summary>A client's publishes leave at the end of its read; this server's own have no read that ends.</summary>
    private void SendLater(StreamingConnection connection, ChannelPublisher channel)
    {
        if (connection == _server || connection == _events)
        {
            channel.SendSoon();
        }
        else
        {
            connection.Touch(channel);
        }
    }

    /// <summary>Creates the channel publisher with the first message: most gateways publish to few of the streams.</summary>
    private ChannelPublisher Open()
    {
        lock (_gate)
        {
            if (_publisher is null)
            {
                // An outbox still forwards what was published for it, whatever its subjects are by then.
                _publisher = open(this);
                _publisher.Capture = _rules.IsOutbox ? null : this;

                // The streams of MQTT have their own ways to keep the order.
                _publisher.MarksRuns = _isOfMqtt ? null : TakesRunMarks;
            }

            return _publisher;
        }
    }
}
