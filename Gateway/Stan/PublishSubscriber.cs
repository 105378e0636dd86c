using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>Takes publishes to channels. The channel is the one that the message names, not the NATS subject's.</summary>
internal sealed class PublishSubscriber(
    PublishRights rights,
    SessionCache sessions,
    InternalPublishers replies,
    ChannelPublishers channels,
    PublishBacklog backlog,
    StreamingService service,
    StreamingTraffic traffic,
    ILogger logger,
    Partition? partition = null,
    OtherClaims? claims = null) : IInternalSubscriber
{
    private readonly bool _isTraced = logger.IsEnabled(LogLevel.Trace);

    public void OnMessage(in PublishedMessage message)
    {
        if (message.Publisher is not { } publisher || publisher is Connection { PassedUser.IsNobody: true })
        {
            // A server made this, such as an answer or a republish, for a subject that a client chose in order to confuse the server.
            return;
        }

        var connection = StanConnection.Of(publisher);
        var isRead = PubMsg.TryRead(message.Payload, out var publish);
        if (service.Senders.IsUsed)
        {
            publish = publish with { Sender = service.Senders.Find(sessions.Keys.Prefix, publish.Channel, message) };
        }

        var isRepeated = isRead && connection.LastPublish.Matches(publish, sessions);
        if (!isRead || !publish.HasValidContent || !(isRepeated || publish.HasValidNames))
        {
            Refuse(publish, message.ReplyTo, StanErrors.InvalidPublish);
            return;
        }

        if (!rights.Allow(message, publish.Channel))
        {
            StreamingLog.ForeignChannel(logger, publisher, GoQuote.Quote(publish.Channel), GoQuote.Quote(message.Subject));
            Refuse(publish, message.ReplyTo, StanErrors.InvalidPublish);
            return;
        }

        if (IsForeign(publish.Channel))
        {
            // The server that has the channel answers, if there is one.
            return;
        }

        if (_isTraced)
        {
            Trace(publish);
        }

        connection.PublishCount++;
        connection.PublishBytes += message.Payload.Length;
        var sender = connection.Of(publish.ClientId);
        sender.Publishes.OnPublishIssued(publish.Cost);
        var removals = sessions.Removals;
        if (sender.IsDeferring || !(isRepeated || IsKnown(publish, publisher)))
        {
            var deferred = new DeferredPublish(
                message.Payload.ToArray(), message.ReplyTo.ToArray(), RequestSender.Of(publisher).RestrictedUser, publish.Sender, channels.Time.GetTimestamp());
            if (!service.TryHold(message.Payload.Length) || !sender.TryDefer(deferred, out var mustResolve))
            {
                Refuse(sender, publish, message.ReplyTo, StanErrors.EnqueueTimedOut);
            }
            else if (mustResolve)
            {
                _ = ResolveDeferredAsync(sender);
            }

            return;
        }

        if (!isRepeated)
        {
            connection.LastPublish.Take(publish, sessions, removals, channels.Find(publish.Channel), publisher as Connection);
        }

        Add(connection, sender, publish, message.ReplyTo);
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        var connection = StanConnection.Of(publisher);
        traffic.OnPublished(connection.PublishCount, connection.PublishBytes);
        connection.PublishCount = 0;
        connection.PublishBytes = 0;
        connection.LastPublish.EndRead();
        connection.Publishes.SendTouched(backlog);
    }

    private bool IsForeign(ReadOnlySpan<byte> channel) => partition is not null ? !partition.Owns(channel) : claims?.Left.Covers(channel) == true;

    /// <summary>Whether the session that a publish names is known here, and open to the user of its connection.</summary>
    private bool IsKnown(in PubMsg publish, IPublisher publisher) =>
        sessions.TryFind(publish.ConnId, publish.ClientId, out var session) && RequestSender.Of(publisher).MayChange(session!);

    private void Trace(in PubMsg publish) => StreamingLog.Received(
        logger, Encoding.UTF8.GetString(publish.ClientId), Encoding.UTF8.GetString(publish.Channel), Encoding.UTF8.GetString(publish.Guid));

    private void Add(StanConnection connection, StanConnection sender, in PubMsg publish, ReadOnlySpan<byte> ackInbox)
    {
        var channel = connection.LastPublish.Channel!;
        if (!TryAdd(ref channel, sender, publish, ackInbox))
        {
            Refuse(sender, publish, ackInbox, StanErrors.EnqueueTimedOut);
        }
        else
        {
            connection.Publishes.Touch(channel);
        }
    }

    private bool TryAdd(ref ChannelPublisher channel, StanConnection sender, in PubMsg publish, ReadOnlySpan<byte> ackInbox) => publish.Delay.IsEmpty
        ? channels.TryAdd(ref channel, publish.Channel, sender.Publishes, publish.Message, ackInbox)
        : TryAddDelayed(ref channel, sender, publish, ackInbox);

    /// <summary>A delayed message goes in a batch of its own, which the leader refuses if the channel cannot delay it.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryAddDelayed(ref ChannelPublisher channel, StanConnection sender, in PubMsg publish, ReadOnlySpan<byte> ackInbox) =>
        channels.TryAddAlone(ref channel, publish.Channel, sender.Publishes, publish.ToSchedule(channels.Time.GetUtcNow()), ackInbox);

    /// <summary>Looks up the senders of deferred publishes one at a time, which keeps the publishes in order.</summary>
    private async Task ResolveDeferredAsync(StanConnection connection)
    {
        while (connection.TryTakeDeferred(out var deferred))
        {
            var refusal = await CheckSenderAsync(deferred);
            try
            {
                AddDeferred(connection, deferred, refusal);
            }
            catch (Exception exception)
            {
                // Only log it: the publishes queued behind this one must still be handled.
                StreamingLog.PublishFailed(logger, exception);
            }
        }
    }

    /// <summary>Looks up a deferred publish's sender, and returns the error to refuse it with; null if the sender may publish.</summary>
    private async Task<string?> CheckSenderAsync(DeferredPublish deferred)
    {
        var (connId, clientId) = SenderOf(deferred.Payload);
        try
        {
            var withdrawn = service.Withdrawn;
            await service.Serving.WaitAsync(withdrawn);
            var session = await sessions.WaitForAsync(clientId, connId, deferred.Arrived, withdrawn);
            return session?.IsOpenTo(deferred.RestrictedUser) == true ? null : StanErrors.InvalidPublish;
        }
        catch (OperationCanceledException)
        {
            return StanErrors.LeadershipLost;
        }
        catch (Exception exception)
        {
            // Whatever failed, the publishes queued behind this one must still be handled.
            StreamingLog.LookupFailed(logger, exception, clientId);
            return StanErrors.LeadershipLost;
        }
    }

    private (ConnId ConnId, ClientId ClientId) SenderOf(byte[] payload)
    {
        PubMsg.TryRead(payload, out var publish);
        return (sessions.Keys.Connection(publish.ConnId), sessions.Keys.Client(Encoding.UTF8.GetString(publish.ClientId)));
    }

    private void AddDeferred(StanConnection connection, DeferredPublish deferred, string? refusal)
    {
        PubMsg.TryRead(deferred.Payload, out var publish);
        publish = publish with { Sender = deferred.Sender };
        if (IsForeign(publish.Channel))
        {
            // Another server has claimed the channel while this publish waited.
            connection.Publishes.OnPublishRefused(publish.Cost);
            return;
        }

        if (refusal is not null)
        {
            Refuse(connection, publish, deferred.ReplyTo, refusal);
            return;
        }

        var channel = channels.Find(publish.Channel);
        if (!TryAdd(ref channel, connection, publish, deferred.ReplyTo))
        {
            Refuse(connection, publish, deferred.ReplyTo, StanErrors.EnqueueTimedOut);
            return;
        }

        channel.Send();
    }

    private void Refuse(StanConnection connection, in PubMsg publish, ReadOnlySpan<byte> ackInbox, string error)
    {
        Refuse(publish, ackInbox, error);
        connection.Publishes.OnPublishRefused(publish.Cost);
    }

    private void Refuse(in PubMsg publish, ReadOnlySpan<byte> ackInbox, string error)
    {
        if (error == StanErrors.InvalidPublish)
        {
            backlog.CountInvalid();
        }
        else
        {
            var channel = new ChannelName(sessions.Keys.Channel(Encoding.UTF8.GetString(publish.Channel)));
            backlog.CountRefused(channel, 1, error == StanErrors.EnqueueTimedOut ? PublishBacklog.IsFull : error);
        }

        var text = Encoding.UTF8.GetBytes(error);
        var ack = new byte[publish.Guid.Length + text.Length + 16];
        replies.Send(ackInbox, replyTo: [], ack.AsSpan(0, StanWriter.WritePubAck(ack, publish.Guid, text)));
    }
}
