using System.Globalization;
using System.Text;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// Says since when a message has waited for room, if it is retained or expires: it is older than its sequence. A message at the size limit of a hub has no
/// room for this header. The time of a retained one then shares a header with its QoS, as long as those of the QoS and the retain flag together.
/// </summary>
internal static class HeldHeader
{
    public const string Start = "Nmqtt-Held:";

    private const string PackedStart = "Nmqtt-Late:";

    private static readonly byte[] Name = MqttHeaders.NameOf(Start);
    private static readonly byte[] PackedName = MqttHeaders.NameOf(PackedStart);
    private static readonly byte[] RetainLine = HeaderBlock.Line(MqttHeaders.Retain, "1"u8);

    public static string Line(DateTimeOffset time) => Line(time.UtcTicks);

    /// <summary>The headers of a message for the log, where the time matters only for its expiry.</summary>
    public static ReadOnlySpan<byte> AddIfExpiring(ReadOnlySpan<byte> headers, DateTimeOffset time) =>
        MqttHeaders.ReadNumber(headers, MqttHeaders.Expiry) is null ? headers : HeaderBlock.Rewrite(headers, Line(time), Start);

    /// <summary>The time in ticks; null for a message that has not waited.</summary>
    public static long? Read(ReadOnlySpan<byte> headers) =>
        long.TryParse(HeaderBlock.Find(headers, Name), CultureInfo.InvariantCulture, out var ticks) ? ticks : null;

    /// <summary>Makes the headers of a message that has waited no longer than they were before.</summary>
    public static byte[] Pack(byte[] headers) => Read(headers) is { } ticks && MqttHeaders.IsRetained(headers)
        ? HeaderBlock.Rewrite(
            headers, string.Create(CultureInfo.InvariantCulture, $"{PackedStart}{MqttHeaders.ReadQos(headers)}{ticks:x16}\r\n"),
            Start, MqttQosHeader.Start, MqttHeaders.RetainStart)
        : HeaderBlock.Rewrite(headers, "", Start);

    public static byte[] Unpack(byte[] headers) =>
        HeaderBlock.Find(headers, PackedName) is [var qos, .. var time] && long.TryParse(time, NumberStyles.AllowHexSpecifier, null, out var ticks)
            ? HeaderBlock.Rewrite(headers, [.. Encoding.ASCII.GetBytes(MqttHeaders.QosLine(qos - '0') + Line(ticks)), .. RetainLine], PackedStart)
            : headers;

    private static string Line(long ticks) => string.Create(CultureInfo.InvariantCulture, $"{Start} {ticks}\r\n");
}
