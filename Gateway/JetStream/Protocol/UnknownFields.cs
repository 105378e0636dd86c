using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// Strict mode: a client that asks for something unknown is refused, so that it does not believe to have it. An unknown field without a value (null, false, 0
/// or empty) asks for nothing and passes, since some clients write all the fields that they know.
/// </summary>
internal static class UnknownFields
{
    /// <summary>The error for the first unknown field of a request; null if there is none.</summary>
    /// <exception cref="JsonException">The body is malformed.</exception>
    public static ApiError? Check(Type type, ReadOnlyMemory<byte> body)
    {
        try
        {
            using var request = JsonDocument.Parse(body);
            return Find(request.RootElement, type) is { } name ? ApiErrors.InvalidJsonBecause($"json: unknown field \"{name}\"") : null;
        }
        catch (InvalidOperationException)
        {
            return ApiErrors.InvalidJsonBecause("the name of a field is not UTF-8, or has half of a surrogate pair");
        }
    }

    private static string? Find(JsonElement value, Type type) => (value.ValueKind, ApiJson.Default.GetTypeInfo(type)) switch
    {
        (JsonValueKind.Object, { Kind: JsonTypeInfoKind.Object } info) =>
            value.EnumerateObject().Select(field => Find(field, info)).FirstOrDefault(static name => name is not null),
        (JsonValueKind.Array, { ElementType: { } element }) =>
            value.EnumerateArray().Select(item => Find(item, element)).FirstOrDefault(static name => name is not null),
        _ => null,
    };

    private static string? Find(JsonProperty field, JsonTypeInfo owner) =>
        owner.Properties.FirstOrDefault(known => known.Get is not null && known.Name.Equals(field.Name, StringComparison.OrdinalIgnoreCase)) is { } property
            ? Find(field.Value, property.PropertyType)
            : field.Value.GetRawText() is "null" or "false" or "0" or "\"\"" or "[]" or "{}" ? null : field.Name;
}
