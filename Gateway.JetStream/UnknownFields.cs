using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.JetStream.Backups;

namespace Bayou.Gateway.JetStream;

/// <summary>
/// Strict mode: a client that asks for something unknown is refused, so that it does not believe to have it. An unknown field without a value (null, false, 0
/// or empty) asks for nothing and passes, since some clients write all the fields that they know.
/// </summary>
internal static class UnknownFields
{
    /// <summary>The error for the first unknown field of a request; null if there is none. A malformed body is left to the request's handler.</summary>
    public static ApiError? Check(ApiOperation operation, byte[] body)
    {
        if (TypeOf(operation) is not { } type || body.Length == 0)
        {
            return null;
        }

        try
        {
            using var request = JsonDocument.Parse(body);
            return Find(request.RootElement, type) is { } name ? ApiErrors.InvalidJsonBecause($"json: unknown field \"{name}\"") : null;
        }
        catch (JsonException)
        {
            return null;
        }
        catch (InvalidOperationException)
        {
            // The name of a field is not UTF-8, or has half of a surrogate pair.
            return ApiErrors.InvalidJson;
        }
    }

    private static Type? TypeOf(ApiOperation operation) => operation switch
    {
        ApiOperation.StreamCreate or ApiOperation.StreamUpdate => typeof(StreamConfig),
        ApiOperation.StreamInfo => typeof(StreamInfoRequest),
        ApiOperation.StreamNames or ApiOperation.StreamList or ApiOperation.ConsumerNames or ApiOperation.ConsumerList => typeof(PageRequest),
        ApiOperation.StreamPurge => typeof(PurgeRequest),
        ApiOperation.StreamMsgGet => typeof(MessageGetRequest),
        ApiOperation.StreamMsgDelete => typeof(MessageDeleteRequest),
        ApiOperation.StreamSnapshot => typeof(SnapshotRequest),
        ApiOperation.StreamLeaderStepdown or ApiOperation.ConsumerLeaderStepdown => typeof(StepDownRequest),
        ApiOperation.ConsumerCreate or ApiOperation.ConsumerDurableCreate => typeof(ConsumerCreateRequest),
        ApiOperation.StreamRemovePeer or ApiOperation.StreamEvacuatePeer => typeof(PeerRequest),
        ApiOperation.ConsumerPause => typeof(PauseRequest),
        _ => null,
    };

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
