using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Channels;

/// <summary>Answers publishers of channels in the form of their protocol.</summary>
public interface IPubAckWriter
{
    /// <summary>Says that a message is stored under a sequence, or why it is not.</summary>
    /// <param name="publisher">Takes the answer to the client.</param>
    /// <param name="channel">What the message was for.</param>
    /// <param name="ackInbox">Where the client wants it; never empty.</param>
    /// <param name="messageId">The publisher's own id of the message.</param>
    /// <param name="sequence">Without meaning in a channel of NATS Streaming that recognises messages which are published again.</param>
    /// <param name="verdict">Why the message is not stored; null if it is.</param>
    void Write(
        InternalPublisher publisher, ChannelName channel, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> messageId, ulong sequence, PublishVerdict? verdict);
}
