using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>A protocol in which a gateway delivers messages to receivers. The channel and its consumers are independent of protocols.</summary>
public interface IReceiverProtocol
{
    /// <summary>The number by which a consumer names the protocol. 0 is NATS Streaming, whose subscriptions use a separate path.</summary>
    int Number { get; }

    /// <summary>Opens a writer to one receiver of a consumer: its push address, or the inbox of a pull request.</summary>
    IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox);

    /// <summary>Reports that a message has reached its delivery limit without an ack. Does nothing by default.</summary>
    void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries)
    {
    }

    /// <summary>Reports that the stream for a consumer's dead letters does not take a message. Does nothing by default.</summary>
    void RefuseLetter(ConsumerSettings consumer, ulong sequence, string reason)
    {
    }

    /// <summary>Reports an ack, for a consumer that samples its acks. Does nothing by default.</summary>
    void Sample(ConsumerSettings consumer, in AcknowledgedDelivery delivery)
    {
    }

    /// <summary>Reports that a consumer's pause or pin has changed, or that it has expired. Does nothing by default.</summary>
    void Advise(ConsumerSettings consumer, ConsumerEvent what, ConsumerPin? pin)
    {
    }

    /// <summary>Reports something that a stream's owner has to know, and that no request waits for. Does nothing by default.</summary>
    void Announce(StreamEvent what)
    {
    }

    /// <summary>Republishes a stored message of a stream, naming the previous message of its subject. Does nothing by default.</summary>
    void Republish(StreamSettings stream, ReadOnlySpan<byte> subject, in Record message, ulong previous)
    {
    }

    /// <summary>Whether a stream drops the messages of its sources whose ids it has seen within its duplicate window. None does by default.</summary>
    bool DeduplicatesSources(StreamSettings stream) => false;

    /// <summary>Whether a consumer is made for a mirror or source to read by. None is by default.</summary>
    bool SuitsCopies(ConsumerSettings consumer) => false;
}

/// <summary>
/// Writes to one receiver: some calls of <see cref="TryWrite"/>, then <see cref="FlushAsync"/>. One caller at a time.
/// </summary>
public interface IReceiverWriter
{
    /// <summary>Whether a client subscribes to the receiver's inbox now.</summary>
    bool IsHeard { get; }

    /// <summary>Calls back on any thread when a client subscribes to the inbox, until the result is disposed of. Null if the protocol cannot tell.</summary>
    IDisposable? Watch(Action onSubscribed) => null;

    /// <summary>Bytes of a message as its receiver counts them.</summary>
    long SizeOf(in Record message, in DeliveryNumbers numbers) => message.Subject.Length + message.Headers.Length + message.Payload.Length;

    /// <summary>Accepts a message, whose bytes are read only during the call. False if no subscriber would get it, and so it was not accepted.</summary>
    bool TryWrite(in Record message, in DeliveryNumbers numbers);

    /// <summary>
    /// Sends an idle heartbeat with the number of the last delivery and the consumer's current sequence, from which clients can detect lost messages.
    /// </summary>
    void Beat(ulong number, ulong sequence) => Tell(ReceiverNotice.Heartbeat);

    /// <summary>Follows a heartbeat while messages are pending, for a client that acknowledges only when it is asked.</summary>
    void AskForAcks()
    {
    }

    /// <summary>Sends a status notice, together with the messages written before it.</summary>
    void Tell(ReceiverNotice notice, long pendingMessages = 0, long pendingBytes = 0);

    /// <summary>Sends what was written. Completed when the receiver has room for more.</summary>
    ValueTask FlushAsync();

    /// <summary>Follows the last flush of a receiver that leaves: no flush waits for an answer of its client any longer. The receiver may come back.</summary>
    void StopWaiting()
    {
    }
}

/// <summary>Numbers of a delivery for its receiver.</summary>
/// <param name="Deliveries">How often the message was sent to the consumer, this time included.</param>
/// <param name="Number">Number of this delivery among all deliveries of the consumer.</param>
/// <param name="Pending">Messages that the consumer has yet to be given after this one.</param>
/// <param name="PinId">The pin that the receiver's client holds; null for none.</param>
public readonly record struct DeliveryNumbers(uint Deliveries, ulong Number, ulong Pending, string? PinId = null);

/// <summary>The delivery that a client has acknowledged.</summary>
/// <param name="Sequence">Sequence of the message.</param>
/// <param name="Deliveries">How often it was sent to the consumer.</param>
/// <param name="Number">Number of the message's last delivery among all deliveries of the consumer.</param>
/// <param name="Delay">Time from the last delivery to the ack.</param>
public readonly record struct AcknowledgedDelivery(ulong Sequence, uint Deliveries, ulong Number, TimeSpan Delay);

/// <summary>Status notices for a receiver.</summary>
public enum ReceiverNotice
{
    /// <summary>The request is still waiting.</summary>
    Heartbeat = 0,

    /// <summary>No message is available for the request now.</summary>
    NoMessages,

    /// <summary>The request has expired.</summary>
    Expired,

    /// <summary>The request got as many messages as it wanted.</summary>
    BatchCompleted,

    /// <summary>The next message exceeds the request's remaining bytes.</summary>
    MessageTooLarge,

    /// <summary>The consumer was deleted.</summary>
    ConsumerDeleted,

    /// <summary>Another server leads the channel: the client should pull again.</summary>
    LeadershipChange,

    /// <summary>The limit of waiting requests is reached.</summary>
    TooManyWaiting,

    /// <summary>The server stops, and no other leads the channel.</summary>
    ServerShutdown,

    /// <summary>The request came with a pin that its client does not hold.</summary>
    PinMismatch,

    /// <summary>The request's client lost its pin while the request waited.</summary>
    PinLost,

    /// <summary>The request does not wait, and earlier ones want all messages that are left.</summary>
    RequestsPending,
}

/// <summary>Changes of a consumer that are announced to clients.</summary>
public enum ConsumerEvent
{
    Paused = 0,
    Resumed,
    Pinned,

    /// <summary>The pinned client has not pulled for too long.</summary>
    PinTimedOut,

    /// <summary>A request took the pin away.</summary>
    Unpinned,

    /// <summary>The consumer was deleted after its inactive threshold.</summary>
    Expired,
}
