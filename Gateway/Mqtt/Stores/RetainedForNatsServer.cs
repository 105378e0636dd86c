using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>nats-server passes over a retained message that lacks its topic and the flags of its packet, which Bayou does not store.</summary>
public static class RetainedForNatsServer
{
    /// <summary>By default each plus sign of base64 would take six bytes.</summary>
    private static readonly JsonSerializerOptions Unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>A stored message as the JSON that nats-server reads from 2.10 on; null if it is such JSON already, or is no value of a topic.</summary>
    public static byte[]? ToJson(string subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload)
    {
        if (payload.IsEmpty || !subject.StartsWith(ServerStreams.MqttRetainedPrefix, StringComparison.Ordinal)
            || (headers.IsEmpty && payload.StartsWith("{\"origin\":"u8)))
        {
            return null;
        }

        var published = subject[ServerStreams.MqttRetainedPrefix.Length..];
        var topic = new byte[Encoding.UTF8.GetByteCount(published)];
        var length = TopicNames.WriteTopic(Encoding.UTF8.GetBytes(published), topic);

        // Later versions have the flags in a header. The lowest one says that the message is retained, and the next two are its QoS.
        var isFlagged = int.TryParse(HeaderBlock.Find(headers, "Nmqtt-RFlags"u8), NumberStyles.AllowHexSpecifier, null, out var flags);
        return length == 0 ? null : Encoding.UTF8.GetBytes(new JsonObject
        {
            ["origin"] = "bayou",
            ["subject"] = published,
            ["topic"] = Encoding.UTF8.GetString(topic, 0, length),
            ["msg"] = Convert.ToBase64String(payload),
            ["flags"] = isFlagged ? flags : 1 | (MqttHeaders.ReadQos(headers) << 1),
        }.ToJsonString(Unescaped));
    }
}
