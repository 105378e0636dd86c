using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// The JSON of the API, read as nats-server's library does: names in any case, unknown fields ignored (<see cref="UnknownFields"/> finds them), and
/// null like a missing field. Durations are nanoseconds, kept here in steps of 100.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    PropertyNameCaseInsensitive = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    Converters =
    [
        typeof(BooleanOrNull), typeof(Int32OrNull), typeof(Int64OrNull), typeof(UInt64OrNull), typeof(StringOrNull), typeof(Nanoseconds),
        typeof(Rfc3339),
    ])]
[JsonSerializable(typeof(StreamConfig))]
[JsonSerializable(typeof(StreamInfo))]
[JsonSerializable(typeof(StreamNames))]
[JsonSerializable(typeof(StreamList))]
[JsonSerializable(typeof(MergedList))]
[JsonSerializable(typeof(StreamInfoRequest))]
[JsonSerializable(typeof(PageRequest))]
[JsonSerializable(typeof(PurgeRequest))]
[JsonSerializable(typeof(PurgeResult))]
[JsonSerializable(typeof(MessageGetRequest))]
[JsonSerializable(typeof(MessageGetResult))]
[JsonSerializable(typeof(MessageDeleteRequest))]
[JsonSerializable(typeof(SnapshotRequest))]
[JsonSerializable(typeof(SnapshotResult))]
[JsonSerializable(typeof(RestoreRequest))]
[JsonSerializable(typeof(RestoreResult))]
[JsonSerializable(typeof(CreationTime))]
[JsonSerializable(typeof(ArchivedChannel))]
[JsonSerializable(typeof(ArchivedMemory))]
[JsonSerializable(typeof(ArchivedIds))]
[JsonSerializable(typeof(StreamState))]
[JsonSerializable(typeof(ArchiveConsumer))]
[JsonSerializable(typeof(ConsumerConfig))]
[JsonSerializable(typeof(ConsumerInfo))]
[JsonSerializable(typeof(ConsumerNames))]
[JsonSerializable(typeof(ConsumerList))]
[JsonSerializable(typeof(ConsumerCreateRequest))]
[JsonSerializable(typeof(PauseRequest))]
[JsonSerializable(typeof(PauseResult))]
[JsonSerializable(typeof(UnpinRequest))]
[JsonSerializable(typeof(ResetRequest))]
[JsonSerializable(typeof(StepDownRequest))]
[JsonSerializable(typeof(PeerRequest))]
[JsonSerializable(typeof(AccountPurged))]
[JsonSerializable(typeof(JetStreamSummary))]
[JsonSerializable(typeof(PullRequest))]
[JsonSerializable(typeof(NakOptions))]
[JsonSerializable(typeof(AccountInfo))]
[JsonSerializable(typeof(Done))]
[JsonSerializable(typeof(Passed))]
[JsonSerializable(typeof(Refusal))]
[JsonSerializable(typeof(PubRefusal))]
[JsonSerializable(typeof(DetailedPubAck))]
[JsonSerializable(typeof(FlowMessage))]
[JsonSerializable(typeof(AckMetric))]
[JsonSerializable(typeof(MaxDeliveriesAdvisory))]
[JsonSerializable(typeof(Advisory))]
[JsonSerializable(typeof(JetStreamReport))]
[JsonSerializable(typeof(RemoteStream))]
[JsonSerializable(typeof(RemoteConsumer))]
[JsonSerializable(typeof(RemotePage))]
[JsonSerializable(typeof(RemoteGet))]
[JsonSerializable(typeof(RemoteNames))]
[JsonSerializable(typeof(RemotePubAck))]
internal sealed partial class ApiJson : JsonSerializerContext
{
    private static ReadOnlySpan<byte> Blanks => " \t\r\n"u8;

    /// <exception cref="InvalidOperationException">The value's type is not listed above.</exception>
    public static byte[] Write(object value) => JsonSerializer.SerializeToUtf8Bytes(value, value.GetType(), Default);

    /// <summary>Reads a body; false if it is not JSON or has a field of the wrong type.</summary>
    public static bool TryRead<T>(ReadOnlySpan<byte> body, [NotNullWhen(true)] out T? value)
        where T : class, new()
    {
        try
        {
            value = JsonSerializer.Deserialize(body, TypeOf<T>()) ?? new T();
            return true;
        }
        catch (JsonException)
        {
            value = null;
            return false;
        }
    }

    /// <summary>Reads a body that <see cref="RequestBodies"/> has accepted. A body that is not an object counts as an empty request.</summary>
    public static T Read<T>(ReadOnlySpan<byte> body)
        where T : class, new() => IsStructured(body) ? JsonSerializer.Deserialize(body, TypeOf<T>())! : new T();

    /// <summary>Whether a body begins like an object or a list.</summary>
    public static bool IsStructured(ReadOnlySpan<byte> body) => body.TrimStart(Blanks) is [(byte)'{' or (byte)'[', ..];

    /// <summary>Whether a body is blank or an empty JSON object, as some requests require.</summary>
    public static bool IsEmpty(ReadOnlySpan<byte> body)
    {
        body = body.Trim(Blanks);
        return body.IsEmpty || (body is [(byte)'{', .. var inner, (byte)'}'] && inner.Trim(Blanks).IsEmpty);
    }

    private static JsonTypeInfo<T> TypeOf<T>() => (JsonTypeInfo<T>)Default.GetTypeInfo(typeof(T))!;
}
