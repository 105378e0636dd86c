using System.Buffers;
using Bayou.Client.Streaming;
using Bayou.Client.Streaming.Wire;
using NATS.Client.Core;

namespace Bayou.Client;

/// <summary>A message of a channel.</summary>
/// <typeparam name="T">The type that the content is deserialized to.</typeparam>
public sealed class ChannelMessage<T>
{
    private readonly MsgProto _message;
    private readonly Inbox _inbox;
    private readonly Lazy<T?> _data;

    internal ChannelMessage(MsgProto message, Inbox inbox, INatsDeserialize<T> serializer)
    {
        _message = message;
        _inbox = inbox;
        _data = new Lazy<T?>(() => serializer.Deserialize(new ReadOnlySequence<byte>(Payload)), LazyThreadSafetyMode.PublicationOnly);
    }

    /// <summary>The channel that holds the message.</summary>
    public string Channel => _message.Subject;

    /// <summary>The message's number in the channel, counted from 1 in steps of 1.</summary>
    public ulong Sequence => _message.Sequence;

    /// <summary>When the server accepted the message.</summary>
    public DateTimeOffset Timestamp => DateTimeOffset.UnixEpoch.AddTicks(_message.Timestamp / TimeSpan.NanosecondsPerTick);

    /// <summary>
    /// How often the message was sent to this subscription before, as far as the server remembers. 0 does not prove that the message is new: after a crash of
    /// the server a redelivery may have 0 too.
    /// </summary>
    public int RedeliveryCount => (int)_message.RedeliveryCount;

    /// <summary>The content as it was published.</summary>
    public ReadOnlyMemory<byte> Payload => _message.Data.Memory;

    /// <summary>
    /// The content, deserialized on first access with the subscription's serializer. A message that cannot be deserialized throws here, and the subscription
    /// goes on with the next message.
    /// </summary>
    public T? Data => _data.Value;

    internal bool IsAcknowledged { get; private set; }

    /// <summary>
    /// Acknowledges the message, so that it is not redelivered. The server does not confirm the ack; if the ack is lost, the message is redelivered.
    /// </summary>
    public async ValueTask AckAsync(CancellationToken cancellationToken = default)
    {
        IsAcknowledged = true;
        await _inbox.AcknowledgeAsync(_message, cancellationToken);
    }
}
