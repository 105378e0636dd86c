using System.Text;

namespace Bayou.TestKit.Nats;

/// <summary>A message with its place among all messages of the connection.</summary>
/// <param name="Order">Its place among all messages of the connection, from 1.</param>
/// <param name="Subject">Its subject.</param>
/// <param name="ReplyTo">The subject for an answer, or an empty text.</param>
/// <param name="Headers">The header block, or an empty text.</param>
/// <param name="Payload">Its content.</param>
public sealed record NatsMessage(long Order, string Subject, string ReplyTo, string Headers, byte[] Payload)
{
    public bool IsNoResponders => Headers.StartsWith("NATS/1.0 503", StringComparison.Ordinal);

    public string Text => Encoding.UTF8.GetString(Payload);
}
