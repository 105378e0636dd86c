using System.Globalization;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Clients.JetStream;

/// <summary>A message from a consumer, with what its ack subject says.</summary>
public sealed record Delivery(NatsMessage Message, string Stream, int Count, long Sequence, long ConsumerSequence, long Pending)
{
    private const int ShortTokens = 9;

    public byte[] Payload => Message.Payload;

    public Headers Headers => Message.Headers;

    public string AckSubject => Message.ReplyTo!;

    /// <summary>Null for a message without an ack subject, such as a status.</summary>
    public static Delivery? Of(NatsMessage message)
    {
        if (message.ReplyTo?.Split('.') is not ["$JS", "ACK", ..] tokens)
        {
            return null;
        }

        // The long form has a domain and the hash of an account before the stream.
        var rest = tokens[(tokens.Length == ShortTokens ? 2 : 4)..];
        return new Delivery(message, rest[0], (int)Number(2), Number(3), Number(4), Number(6));

        long Number(int index) => long.Parse(rest[index], CultureInfo.InvariantCulture);
    }

    public override string ToString() => $"from {Stream} at sequence {Sequence}, delivery {Count}";
}
