using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Channels;

/// <summary>Answers publishers of channels in the form of their protocol.</summary>
public interface IPubAckWriter
{
    /// <summary>Writes a pub ack: the sequence under which a message is stored, or why it is not stored.</summary>
    /// <param name="publisher">Sends the ack to the client.</param>
    /// <param name="channel">The channel that the message was published to.</param>
    /// <param name="ackInbox">Subject for the ack; never empty.</param>
    /// <param name="messageId">The publisher's own id of the message.</param>
    /// <param name="sequence">The message's sequence; meaningless in a NATS Streaming channel that deduplicates messages.</param>
    /// <param name="verdict">Why the message is not stored, or the value of its counter; null for any other stored message.</param>
    void Write(
        InternalPublisher publisher, ChannelName channel, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> messageId, ulong sequence, PublishVerdict? verdict);

    /// <summary>Reports refused publishes that asked for no ack: the verdict on the first of them, and their number.</summary>
    void OnUnheard(StreamingConnection sender, in PublishVerdict verdict, int count)
    {
        // A protocol without advisories reports them only in the metric and the log.
    }
}
