using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Topics;

/// <summary>The headers in which a message carries what MQTT knows of it. docs/reference/mqtt.md lists them.</summary>
internal static class MqttHeaders
{
    private static readonly byte[][] PlainBlocks = [.. Enumerable.Range(0, 3).Select(static qos => Encoding.ASCII.GetBytes($"NATS/1.0\r\n{QosLine(qos)}\r\n"))];

    /// <summary>The place of the digit in a plain block.</summary>
    private static readonly int QosAt = PlainBlocks[0].Length - 5;

    public static ReadOnlySpan<byte> Prefix => "Nmqtt-"u8;

    /// <summary>
    /// The QoS with which a message was published. If both this and a subscription's QoS are above 0, the subscription gets the copy in the log instead.
    /// </summary>
    public static ReadOnlySpan<byte> Pub => MqttQosHeader.Name;

    /// <summary>The QoS that a NATS client asks for. The server that stores the message turns it into <see cref="Pub"/>.</summary>
    public static ReadOnlySpan<byte> Qos => "Nmqtt-Qos"u8;

    /// <summary>Marks a message that was published with QoS 0 and is sent so. It passes for one of QoS 1 only to keep its place in the log.</summary>
    public static ReadOnlySpan<byte> Ordered => "Nmqtt-Ordered"u8;

    public static ReadOnlySpan<byte> Retain => MqttRetainHeader.Name;

    /// <summary>The key of the publisher's session, if that does not want its own messages.</summary>
    public static ReadOnlySpan<byte> Origin => "Nmqtt-Origin"u8;

    public static ReadOnlySpan<byte> Format => "Nmqtt-Format"u8;

    public static ReadOnlySpan<byte> Expiry => "Nmqtt-Expiry"u8;

    /// <summary>The subject of the response topic.</summary>
    public static ReadOnlySpan<byte> Reply => "Nmqtt-Reply"u8;

    public static ReadOnlySpan<byte> Correlation => "Nmqtt-Correlation"u8;

    /// <summary>A content type or a user property that no ordinary header can hold, in base64.</summary>
    public static ReadOnlySpan<byte> Property => "Nmqtt-Property"u8;

    /// <summary>In a copy for one session: the subject that was published to.</summary>
    public static ReadOnlySpan<byte> Subject => "Nmqtt-Subject"u8;

    /// <summary>In a copy for one session: the identifier of its subscription.</summary>
    public static ReadOnlySpan<byte> Identifier => "Nmqtt-Identifier"u8;

    public static ReadOnlySpan<byte> ContentType => "Content-Type"u8;

    public static ReadOnlySpan<byte> MessageId => "Nats-Msg-Id"u8;

    /// <summary>The beginning of the ids by which streams recognise a repeated will or message of QoS 2.</summary>
    public static ReadOnlySpan<byte> OwnIdPrefix => "mqtt:"u8;

    public static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    /// <summary>The name of a header, from the beginning of its line.</summary>
    public static byte[] NameOf(string start) => Encoding.ASCII.GetBytes(start[..^1]);

    public static byte[] OwnIdOf(long number) => Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"mqtt:{number:x}"));

    public static string QosLine(int qos) => string.Create(CultureInfo.InvariantCulture, $"{MqttQosHeader.Start}{qos}\r\n");

    /// <summary>The block of a message that has nothing but its QoS.</summary>
    public static byte[] Plain(int qos) => PlainBlocks[qos];

    /// <summary>Whether a block is one of <see cref="Plain"/>, as nearly all are. In the log it also has a <see cref="MqttRunHeader"/>.</summary>
    public static bool IsPlain(ReadOnlySpan<byte> headers) => headers.Length > QosAt && headers[QosAt] - '0' is >= 0 and <= 2 and var qos
        && (headers.SequenceEqual(PlainBlocks[qos])
            || (PlainBlocks[qos].AsSpan(..^LineEnd.Length) is var lines && headers.StartsWith(lines) && MqttRunHeader.IsAllOf(headers[lines.Length..])));

    /// <summary>The QoS in a header; 0 if there is none.</summary>
    public static byte ReadQos(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> name) =>
        HeaderBlock.Find(headers, name) is [>= (byte)'1' and <= (byte)'2' and var digit] ? (byte)(digit - '0') : default;

    /// <summary>The QoS with which a message was published.</summary>
    public static byte ReadQos(ReadOnlySpan<byte> headers) =>
        headers.IsEmpty ? default : IsPlain(headers) ? (byte)(headers[QosAt] - '0') : ReadQos(headers, Pub);

    /// <summary>The highest QoS with which a stored message is sent.</summary>
    public static byte ReadSentQos(ReadOnlySpan<byte> headers) => IsOrdered(headers) ? default : ReadQos(headers);

    public static bool IsOrdered(ReadOnlySpan<byte> headers) => !IsPlain(headers) && !HeaderBlock.Find(headers, Ordered).IsEmpty;

    /// <summary>The number in a header; null if there is none.</summary>
    public static uint? ReadNumber(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> name) => ParseNumber(HeaderBlock.Find(headers, name));

    public static uint? ParseNumber(ReadOnlySpan<byte> value) =>
        Utf8Parser.TryParse(value, out uint number, out var length) && length == value.Length ? number : null;

    public static void WriteHeader(this IBufferWriter<byte> block, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        block.Write(name);
        block.Write(": "u8);
        block.Write(value);
        block.Write(LineEnd);
    }

    /// <summary>The length of a device's headers after <see cref="ToStored"/>, which is that of its copy for another system.</summary>
    public static int StoredLength(ReadOnlySpan<byte> headers) =>
        headers.Length + (headers.Length <= PlainBlocks[0].Length ? 0 : headers.Count("\r\nNats-"u8) * Prefix.Length);

    /// <summary>
    /// The headers of a message in the server's own streams. Those that would instruct a stream get <see cref="Prefix"/> in front, so that no client
    /// steers these streams, and a reply subject becomes a header.
    /// </summary>
    public static ReadOnlySpan<byte> ToStored(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> replyTo)
    {
        headers = SenderHeader.Remove(headers);
        if (!replyTo.IsEmpty && HeaderBlock.Find(headers, Reply).IsEmpty)
        {
            headers = HeaderBlock.Rewrite(headers, HeaderBlock.Line(Reply, replyTo));
        }

        // Latin-1 keeps every byte.
        return headers.IndexOf("\r\nNats-"u8) < 0
            ? headers
            : Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(headers).Replace("\r\nNats-", "\r\nNmqtt-Nats-", StringComparison.Ordinal));
    }
}
