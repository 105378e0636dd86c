using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream;

/// <summary>Stores the messages published on one stream's subjects, and sends the pub acks.</summary>
internal sealed class StreamPublisher(
    StreamSettings stream, string? domain, bool isSilent, Func<IPubAckWriter, ChannelPublisher> open, StoredMessages messages, PublishBacklog backlog,
    InternalPublishers replies) : IInternalSubscriber, IPubAckWriter
{
    private readonly PubAck _ack = new(stream.Name, domain);
    private readonly byte[] _name = Encoding.UTF8.GetBytes(stream.Name);
    private readonly ChannelName _channel = new(stream.Channel);
    private readonly StreamingConnection _server = new();
    private readonly Lock _gate = new();
    private volatile Rules _rules = new(stream.MaxMessageBytes, SubjectTransform.Of(stream.Transform), isSilent);
    private ChannelPublisher? _publisher;

    public bool IsReceiver => true;

    /// <summary>Applies the stream's new settings in place, because a new publisher could overtake the messages that this one still holds.</summary>
    public void Change(StreamSettings settings) =>
        _rules = new(settings.MaxMessageBytes, SubjectTransform.Of(settings.Transform), SettingsCodec.ConfigOf(settings).NoAck);

    public void OnMessage(in PublishedMessage message)
    {
        var rules = _rules;
        var headers = message.Headers.IsEmpty ? default : PublishHeaders.Read(message.Headers);
        if (FindRefusal(message, headers, rules.MaxMessageBytes) is { } refusal)
        {
            if (rules.IsSilent || message.ReplyTo.IsEmpty)
            {
                backlog.CountRefused(_channel, 1, refusal.Description);
            }

            Refuse(message.ReplyTo, refusal);
            return;
        }

        if (headers.Rollup == Rollup.Unknown)
        {
            backlog.CountRefused(_channel, 1, "Nats-Rollup is neither sub nor all");
            return;
        }

        var connection = message.Publisher is { } publisher ? StreamingConnection.Of(publisher) : _server;
        var channel = Open();
        var subject = rules.Transform?.TryApply(message.ShownSubject, out var transformed) == true ? transformed : message.ShownSubject;
        var stored = new IncomingMessage
        {
            Subject = subject, MessageId = headers.MessageId, Headers = messages.SealHeaders(message.Headers), Payload = message.Payload,
        };
        connection.OnPublishIssued(stored.Cost);
        if (!channel.TryAdd(connection, stored, rules.IsSilent ? [] : message.ReplyTo))
        {
            backlog.CountRefused(_channel, 1, PublishBacklog.IsFull);
            Refuse(message.ReplyTo, ApiErrors.InsufficientResources);
            connection.OnPublishRefused(stored.Cost);
        }
        else if (message.Publisher is null)
        {
            channel.SendSoon();
        }
        else if (!connection.TouchedChannels.Contains(channel))
        {
            connection.TouchedChannels.Add(channel);
        }
    }

    public void OnReadCompleted(Connection publisher) => StreamingConnection.Of(publisher).SendTouched(backlog);

    public void Write(
        InternalPublisher publisher, ChannelName channel, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> messageId, ulong sequence, PublishVerdict? verdict)
    {
        if (verdict is { Reason: not PublishRefusal.Duplicate } refused)
        {
            publisher.Publish(ackInbox, replyTo: [], _ack.Refuse(ErrorOf(refused)));
        }
        else
        {
            Span<byte> ack = stackalloc byte[512];
            var target = _ack.MaxBytes <= ack.Length ? ack : new byte[_ack.MaxBytes];
            publisher.Publish(ackInbox, replyTo: [], target[.._ack.Write(target, verdict?.Sequence ?? sequence, isDuplicate: verdict is not null)]);
        }
    }

    private static ApiError ErrorOf(in PublishVerdict verdict) => verdict.Reason switch
    {
        PublishRefusal.WrongLastSequence => ApiErrors.StreamWrongLastSequence(verdict.Sequence),
        PublishRefusal.WrongLastMessageId => ApiErrors.StreamWrongLastMsgID(verdict.Detail),
        PublishRefusal.TooManyMessages => ApiErrors.StreamStoreFailed("maximum messages exceeded"),
        PublishRefusal.TooManyBytes => ApiErrors.StreamStoreFailed("maximum bytes exceeded"),
        PublishRefusal.TooManyOfSubject => ApiErrors.StreamStoreFailed("maximum messages per subject exceeded"),
        PublishRefusal.RollupNotAllowed => ApiErrors.StreamRollupFailed("rollup not permitted"),
        PublishRefusal.Sealed => ApiErrors.StreamSealed,
        PublishRefusal.LeadershipLost => ApiErrors.ClusterNotAvail,
        PublishRefusal.AccountFull => ApiErrors.AccountResourcesExceeded,
        PublishRefusal.ChannelEnded => ApiErrors.StreamStoreFailed("stream is being deleted"),
        _ => ApiErrors.StreamStoreFailed(verdict.Detail),
    };

    private ApiError? FindRefusal(in PublishedMessage message, in PublishHeaders headers, long maxBytes) =>
        !headers.ExpectedStream.IsEmpty && !headers.ExpectedStream.SequenceEqual(_name) ? ApiErrors.StreamNotMatch
        : !headers.ExpectedSubject.IsEmpty && headers.ExpectedLastSubjectSequence is null ? ApiErrors.StreamExpectedLastSeqPerSubjectInvalid
        : maxBytes > 0 && message.Headers.Length + message.Payload.Length > maxBytes ? ApiErrors.StreamMessageExceedsMaximum
        : null;

    private void Refuse(ReadOnlySpan<byte> replyTo, ApiError error)
    {
        if (!_rules.IsSilent)
        {
            replies.Send(replyTo, replyTo: [], _ack.Refuse(error));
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

    /// <summary>The settings that can change while clients publish.</summary>
    private sealed record Rules(long MaxMessageBytes, SubjectTransform? Transform, bool IsSilent);
}
