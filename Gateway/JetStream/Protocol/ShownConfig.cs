using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>A stream's configuration as answers show it. It is most of a stream's description and seldom changes, so its JSON is written once.</summary>
[JsonConverter(typeof(Converter))]
internal sealed class ShownConfig(StreamConfig config)
{
    private static readonly ConditionalWeakTable<StreamSettings, ShownConfig> Known = [];

    private byte[]? _json;

    public StreamConfig Value => config;

    public static ShownConfig Of(StreamSettings stream) => Known.GetValue(
        stream, static stream => new(SettingsCodec.ConfigOf(stream) with { Replicas = Math.Max(1, stream.Replicas), IsShown = true }));

    internal sealed class Converter : JsonConverter<ShownConfig>
    {
        public override ShownConfig Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("Only answers have a shown configuration.");

        public override void Write(Utf8JsonWriter writer, ShownConfig value, JsonSerializerOptions options) =>
            writer.WriteRawValue(value._json ??= ApiJson.Write(value.Value), skipInputValidation: true);
    }
}
