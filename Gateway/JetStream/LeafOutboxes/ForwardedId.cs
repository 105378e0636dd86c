using System.Globalization;
using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// The id by which a hub recognises a message that is forwarded again: <c>outbox.sequence.timestamp</c>. The timestamp distinguishes sites that started from
/// copies of one disk. A publisher's id moves to another header: the outbox has judged it, and the hub would judge it again at another time.
/// </summary>
internal static class ForwardedId
{
    public static ReadOnlySpan<byte> Header => "Bayou-Forwarded"u8;

    private static ReadOnlySpan<byte> PublishersHeader => "Bayou-Publisher-Msg-Id"u8;

    public static string Of(long outbox, StoredMessage message) =>
        string.Create(CultureInfo.InvariantCulture, $"{outbox:x}.{message.Sequence}.{message.Timestamp:x}");

    /// <summary>Builds the headers with which a message goes to the hub. Expectation headers are dropped, since the outbox has already checked them.</summary>
    public static byte[] Add(long outbox, StoredMessage message)
    {
        // A message that has come through another outbox has its publisher's id in that header already.
        var publishers = HeaderBlock.Find(message.Headers, PublishersHeader).IsEmpty ? HeaderBlock.Find(message.Headers, "Nats-Msg-Id"u8) : [];
        var block = HeaderBlock.Rewrite(
            message.Headers, HeaderBlock.Line(PublishersHeader, publishers).AsSpan(), "Nats-Msg-Id:", "Bayou-Forwarded:", "Nats-Expected-").AsSpan();

        // The id comes first, since nats-server 2.9 takes any earlier line that contains this name for it.
        var start = block.IndexOf("\r\n"u8) + 2;
        return [.. block[..start], .. Encoding.ASCII.GetBytes($"Nats-Msg-Id: {Of(outbox, message)}\r\n"), .. block[start..]];
    }

    /// <summary>Builds the headers of the copy for MQTT sessions. A nats-server stores it as it is, so none of them may instruct a stream.</summary>
    public static byte[] AddToCopy(long outbox, StoredMessage message) =>
        HeaderBlock.Rewrite(message.Headers, $"Bayou-Forwarded: {Of(outbox, message)}\r\n", "Bayou-Forwarded:", "Bayou-Sender:", "Nats-");

    public static byte[] Remove(ReadOnlySpan<byte> headers) => HeaderBlock.Rewrite(headers, "", "Bayou-Forwarded:");

    /// <summary>The id of a message that the hub has stored; null for none. Version 0.4 put it into a header of its own if the publisher gave one.</summary>
    public static string? Find(ReadOnlySpan<byte> headers) =>
        HeaderBlock.FindText(headers, Header) ?? HeaderBlock.FindText(headers, "Nats-Msg-Id"u8);

    /// <summary>The sequence that an id names in this outbox; 0 for any other id.</summary>
    public static ulong SequenceIn(long outbox, string? id) =>
        id?.Split('.') is [var own, var number, _] && own == outbox.ToString("x", CultureInfo.InvariantCulture)
        && ulong.TryParse(number, CultureInfo.InvariantCulture, out var sequence)
            ? sequence
            : 0;
}
