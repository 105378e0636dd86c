using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream;

/// <summary>Stores the messages published on one stream's subjects, and sends the pub acks.</summary>
internal sealed class StreamPublisher(
    StreamSettings stream, string? domain, Func<IPubAckWriter, ChannelPublisher> open, Func<int, bool> isKnownToAll, PublishBacklog backlog,
    InternalPublishers replies, BatchRoom room, Advisories advisories) : IInternalSubscriber, IPubAckWriter
{
    private readonly ChannelName _channel = new(stream.Channel);
    private readonly StreamingConnection _server = new();
    private readonly Lock _gate = new();
    private volatile PublishRules _rules = RulesOf(stream.Name, stream, isKnownToAll);
    private ChannelPublisher? _publisher;
    private AtomicBatches? _atomic;
    private FastBatches? _fast;

    public bool IsReceiver => true;

    public PubAck Ack { get; } = new(stream.Name, domain);

    /// <summary>Applies the stream's new settings in place, because a new publisher could overtake the messages that this one still holds.</summary>
    public void Change(StreamSettings settings) => _rules = RulesOf(stream.Name, settings, isKnownToAll);

    public void OnMessage(in PublishedMessage message)
    {
        if (message.Headers.IndexOf("\r\nNats-Request-Info:"u8) < 0)
        {
            Take(message);
            return;
        }

        // A service import has added who sent the message. That is neither stored nor counted against a limit.
        var headers = HeaderBlock.Rewrite(message.Headers, "", "Nats-Request-Info:");
        Take(message with { Headers = headers.AsSpan().SequenceEqual("NATS/1.0\r\n\r\n"u8) ? [] : headers });
    }

    private void Take(in PublishedMessage message)
    {
        var rules = _rules;
        var headers = message.Headers.IsEmpty ? default : PublishHeaders.Read(message.Headers);
        if (headers.Features.HasFlag(PublishFeatures.Batch))
        {
            Atomic.OnMessage(message, headers, rules);
        }
        else if (FastReply.IsOne(message.ReplyTo))
        {
            Fast.OnMessage(message, headers, rules);
        }
        else if (rules.Prepare(message, headers, out var stored) is { } refusal)
        {
            Refuse(message.ReplyTo, refusal);

            // Not for an event: the stream may be the one that stores this advisory.
            if ((rules.Config.NoAck || message.ReplyTo.IsEmpty) && !ServerVoice.IsEvent(message.ShownSubject))
            {
                advisories.Tell(StreamEvent.SetAside(stream.Name, origin: null, sequence: 0, refusal.Description));
            }
        }
        else if (!TryStore(message.Publisher, stored, rules.Config.NoAck ? [] : message.ReplyTo))
        {
            Reply(message.ReplyTo, Ack.Refuse(ApiErrors.InsufficientResources));
        }
    }

    public void OnReadCompleted(Connection publisher) => StreamingConnection.Of(publisher).SendTouched(backlog);

    /// <inheritdoc/>
    public TracedStore? Trace(in PublishedMessage message)
    {
        var refusal = _rules.Prepare(message, PublishHeaders.Read(message.Headers), out var stored);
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
            // An error would tell the client that the message is not stored. It times out instead, as with nats-server.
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

    /// <summary>Sends a message on its way to the stream; false if too much waits already. On the read loop of <paramref name="sender"/>, if any.</summary>
    public bool TryStore(Connection? sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
    {
        var (connection, channel) = (sender is null ? _server : StreamingConnection.Of(sender), Open());
        connection.OnPublishIssued(message.Cost);
        if (channel.TryAdd(connection, message, ackInbox))
        {
            SendLater(connection, channel);
            return true;
        }

        backlog.CountRefused(_channel, 1, PublishBacklog.IsFull);
        connection.OnPublishRefused(message.Cost);
        return false;
    }

    /// <summary>The same for the messages of an atomic batch, whose acks go to <paramref name="acks"/>.</summary>
    public bool TryStore(Connection? sender, List<HeldRecord> batch, ReadOnlySpan<byte> ackInbox, IPubAckWriter acks)
    {
        var (connection, channel) = (sender is null ? _server : StreamingConnection.Of(sender), Open());
        batch.ForEach(held => connection.OnPublishIssued(held.Message.Cost));
        if (channel.TryAddAlone(connection, batch, _rules.Config.NoAck ? [] : ackInbox, acks))
        {
            SendLater(connection, channel);
            return true;
        }

        backlog.CountRefused(_channel, batch.Count, PublishBacklog.IsFull);
        batch.ForEach(held => connection.OnPublishRefused(held.Message.Cost));
        return false;
    }

    /// <summary>Answers a publish with an error. A refusal that the publisher does not hear is counted for the operator.</summary>
    public void Refuse(ReadOnlySpan<byte> replyTo, ApiError error)
    {
        if (_rules.Config.NoAck || replyTo.IsEmpty)
        {
            backlog.CountRefused(_channel, 1, error.Description);
        }

        Reply(replyTo, Ack.Refuse(error));
    }

    /// <summary>Answers a publish, unless the stream sends no acks.</summary>
    public void Reply(ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> payload)
    {
        if (!_rules.Config.NoAck)
        {
            replies.Send(replyTo, replyTo: [], payload);
        }
    }

    private static PublishRules RulesOf(string name, StreamSettings settings, Func<int, bool> isKnownToAll) =>
        new(name, SettingsCodec.ConfigOf(settings), SubjectTransform.Of(settings.Transform), isKnownToAll);

    private AtomicBatches Atomic => _atomic
        ?? LazyInitializer.EnsureInitialized(ref _atomic, () => new(this, room, (batch, reason) => advisories.TellAbandoned(stream.Name, batch, reason)));

    private FastBatches Fast => _fast ?? LazyInitializer.EnsureInitialized(ref _fast, () => new(this, room));

    /// <summary>A client's publishes leave at the end of its read; this server's own have no read that ends.</summary>
    private void SendLater(StreamingConnection connection, ChannelPublisher channel)
    {
        if (connection == _server)
        {
            channel.SendSoon();
        }
        else if (!connection.TouchedChannels.Contains(channel))
        {
            connection.TouchedChannels.Add(channel);
        }
    }

    /// <summary>Creates the channel publisher with the first message: most gateways publish to few of the streams.</summary>
    private ChannelPublisher Open()
    {
        lock (_gate)
        {
            return _publisher ??= open(this);
        }
    }
}
