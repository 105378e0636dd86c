using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>Answers publishes with a <c>PubAck</c>, whose guid tells the client which message is meant.</summary>
internal sealed class StanPubAcks(ILogger logger) : IPubAckWriter
{
    private readonly bool _isTraced = logger.IsEnabled(LogLevel.Trace);

    public void Write(
        InternalPublisher publisher, ChannelName channel, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> messageId, ulong sequence, PublishVerdict? verdict)
    {
        if (_isTraced)
        {
            StreamingLog.Acknowledged(logger, channel, Encoding.UTF8.GetString(messageId));
        }

        var error = verdict is { Reason: not PublishRefusal.Duplicate } refused ? Encoding.UTF8.GetBytes(StanErrors.Of(refused)) : [];
        Span<byte> ack = stackalloc byte[512];
        var needed = messageId.Length + error.Length + 16;
        var target = needed <= ack.Length ? ack : new byte[needed];
        publisher.Publish(ackInbox, replyTo: [], target[..StanWriter.WritePubAck(target, messageId, error)]);
    }
}
