namespace Bayou.Gateway.Channels;

/// <summary>A message for a channel, whatever protocol it came by; a view over the publisher's buffer.</summary>
public readonly ref struct IncomingMessage
{
    /// <summary>Memory charged for a message beside its content, so that many small messages count as well.</summary>
    private const int OverheadBytes = 128;

    /// <summary>Subject on which the message was published; empty for the channel's own name.</summary>
    public ReadOnlySpan<byte> Subject { get; init; }

    /// <summary>Subject to which a subscriber may reply.</summary>
    public ReadOnlySpan<byte> ReplyTo { get; init; }

    /// <summary>The publisher's own id of the message.</summary>
    public ReadOnlySpan<byte> MessageId { get; init; }

    /// <summary>The header block with its blank line.</summary>
    public ReadOnlySpan<byte> Headers { get; init; }

    public ReadOnlySpan<byte> Payload { get; init; }

    /// <summary>Approximate memory that the message takes until it is stored.</summary>
    public int Cost => OverheadBytes + Subject.Length + ReplyTo.Length + MessageId.Length + Headers.Length + Payload.Length;
}

/// <summary>A copy of an <see cref="IncomingMessage"/>, for a message that waits in the gateway.</summary>
public sealed record HeldMessage(byte[] Subject, byte[] ReplyTo, byte[] MessageId, byte[] Headers, byte[] Payload)
{
    public IncomingMessage Message => new() { Subject = Subject, ReplyTo = ReplyTo, MessageId = MessageId, Headers = Headers, Payload = Payload };

    public static HeldMessage Of(in IncomingMessage message) =>
        new(message.Subject.ToArray(), message.ReplyTo.ToArray(), message.MessageId.ToArray(), message.Headers.ToArray(), message.Payload.ToArray());
}
