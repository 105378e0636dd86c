using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Grains.Encryption;
using Bayou.Grains.Sessions;
using Orleans.Storage;

namespace Bayou.Grains.GrainState;

/// <summary>
/// Grain state as plain JSON, without reflection. Releases up to 0.4.0 use Orleans' own serializer, which reads this form too. Their rows name the type of each
/// object and leave out default values, and are read here as well.
/// </summary>
public sealed partial class GrainStateSerializer : IGrainStorageSerializer
{
    private static readonly JsonSerializerOptions Options = new(StateJson.Default.Options)
    {
        TypeInfoResolver = StateJson.Default.WithAddedModifier(RequireNothing),
    };

    public BinaryData Serialize<T>(T? input) => BinaryData.FromBytes(JsonSerializer.SerializeToUtf8Bytes(input, Options.GetTypeInfo<T?>()));

    public T Deserialize<T>(BinaryData input)
    {
        var json = input.ToMemory();
        return JsonSerializer.Deserialize(json.Span.StartsWith("{\"$"u8) ? WithoutTypes(json) : json.Span, Options.GetTypeInfo<T>())!;
    }

    /// <summary>Older rows lack even a required member if it is 0.</summary>
    private static void RequireNothing(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            property.IsRequired = false;
        }
    }

    private static ReadOnlySpan<byte> WithoutTypes(ReadOnlyMemory<byte> json)
    {
        var plain = new ArrayBufferWriter<byte>(json.Length);
        using var document = JsonDocument.Parse(json);
        using var writer = new Utf8JsonWriter(plain);
        WritePlain(document.RootElement, writer);
        writer.Flush();
        return plain.WrittenSpan;
    }

    private static void WritePlain(JsonElement value, Utf8JsonWriter writer)
    {
        if (value.ValueKind != JsonValueKind.Object)
        {
            value.WriteTo(writer);
        }
        else if (value.TryGetProperty("$ref"u8, out _))
        {
            // No release stores an object twice in one row. To read it as empty would lose its content without a word.
            throw new JsonException("The state of a grain refers to another part of itself, which no release of Bayou writes.");
        }
        else if (value.TryGetProperty("$value"u8, out var bytes))
        {
            bytes.WriteTo(writer);
        }
        else if (value.TryGetProperty("$values"u8, out var items))
        {
            writer.WriteStartArray();
            foreach (var item in items.EnumerateArray())
            {
                WritePlain(item, writer);
            }

            writer.WriteEndArray();
        }
        else
        {
            writer.WriteStartObject();
            foreach (var property in value.EnumerateObject().Where(static property => property.Name is not ("$id" or "$type")))
            {
                writer.WritePropertyName(property.Name);
                WritePlain(property.Value, writer);
            }

            writer.WriteEndObject();
        }
    }

    [JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull, GenerationMode = JsonSourceGenerationMode.Metadata)]
    [JsonSerializable(typeof(SessionState))]
    [JsonSerializable(typeof(ConnIdState))]
    [JsonSerializable(typeof(EncryptionState))]
    [JsonSerializable(typeof(long))]
    private sealed partial class StateJson : JsonSerializerContext;
}
