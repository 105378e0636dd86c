using System.Globalization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// The id by which a hub recognises a message that is forwarded again: <c>outbox.sequence.timestamp</c>. The timestamp distinguishes sites that started from
/// copies of one disk. If the publisher gave an id, that stays, and this one goes into a separate header.
/// </summary>
internal static class ForwardedId
{
    public static ReadOnlySpan<byte> Header => "Bayou-Forwarded"u8;

    public static string Of(long outbox, StoredMessage message) =>
        string.Create(CultureInfo.InvariantCulture, $"{outbox:x}.{message.Sequence}.{message.Timestamp:x}");

    /// <summary>Builds the headers with which a message goes to the hub. Expectation headers are dropped, since the outbox has already checked them.</summary>
    public static byte[] Add(long outbox, StoredMessage message)
    {
        var name = HeaderBlock.Find(message.Headers, "Nats-Msg-Id"u8).IsEmpty ? "Nats-Msg-Id" : "Bayou-Forwarded";
        return HeaderBlock.Rewrite(message.Headers, $"{name}: {Of(outbox, message)}\r\n", $"{name}:", "Bayou-Forwarded:", "Nats-Expected-");
    }

    /// <summary>Builds the headers of the copy for MQTT sessions. A nats-server stores it as it is, so none of them may instruct a stream.</summary>
    public static byte[] AddToCopy(long outbox, StoredMessage message) =>
        HeaderBlock.Rewrite(message.Headers, $"Bayou-Forwarded: {Of(outbox, message)}\r\n", "Bayou-Forwarded:", "Bayou-Sender:", "Nats-");

    public static byte[] Remove(ReadOnlySpan<byte> headers) => HeaderBlock.Rewrite(headers, "", "Bayou-Forwarded:");

    /// <summary>The id among the headers of a message that the hub has stored; null for none.</summary>
    public static string? Find(ReadOnlySpan<byte> headers) =>
        HeaderBlock.FindText(headers, Header) ?? HeaderBlock.FindText(headers, "Nats-Msg-Id"u8);

    /// <summary>The sequence that an id names in this outbox; 0 for any other id.</summary>
    public static ulong SequenceIn(long outbox, string? id) =>
        id?.Split('.') is [var own, var number, _] && own == outbox.ToString("x", CultureInfo.InvariantCulture)
        && ulong.TryParse(number, CultureInfo.InvariantCulture, out var sequence)
            ? sequence
            : 0;
}
