using System.Buffers.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// The headers that a leaf adds to a message of MQTT for its hub, if the message has no room for them within <c>max_payload</c>. A device knows nothing of
/// these bytes. So they travel at the end of the reply subject, which that limit does not count, and the hub puts them back before it stores the message.
/// </summary>
internal static class CarriedHeaders
{
    private const byte Mark = (byte)'~';

    /// <summary>No other header is put back, since those would have passed none of the checks on their way.</summary>
    private static readonly string[] Starts =
    [
        "Nats-Msg-Id:", "Nats-Expected-", "Nats-TTL:", MqttRunHeader.Start, "Nmqtt-Held:", "Nmqtt-Nats-", "Nmqtt-Reply:", "Nmqtt-Subject:", "Nmqtt-Identifier:",
    ];

    /// <summary>Divides a block into the one that stays in the message, and the end for the last token of its reply subject.</summary>
    public static (byte[] Headers, string ReplyEnd) Split(ReadOnlySpan<byte> headers) =>
        (HeaderBlock.Rewrite(headers, "", Starts), (char)Mark + Base64Url.EncodeToString(HeaderBlock.Select(headers, Starts)));

    /// <summary>A message with the headers that its reply subject carries, if it does. To do that twice changes nothing.</summary>
    public static PublishedMessage Restore(in PublishedMessage message)
    {
        var token = message.ReplyTo[(message.ReplyTo.LastIndexOf(SubjectRules.Separator) + 1)..];
        var mark = message.Subject.StartsWith(SubjectRules.MqttAtHubPrefix) ? token.IndexOf(Mark) : -1;
        if (mark < 0 || !Base64Url.IsValid(token[(mark + 1)..]))
        {
            return message;
        }

        var lines = HeaderBlock.Select([.. "NATS/1.0\r\n"u8, .. Base64Url.DecodeFromUtf8(token[(mark + 1)..])], Starts);
        return message with { Headers = HeaderBlock.Rewrite(message.Headers, lines, Starts) };
    }
}
