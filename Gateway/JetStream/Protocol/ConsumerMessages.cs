using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>A consumer's description in the answers to <c>CONSUMER.CREATE</c>, <c>INFO</c> and <c>LIST</c>.</summary>
internal sealed record ConsumerInfo
{
    [JsonPropertyName("stream_name")]
    public required string Stream { get; init; }

    public required string Name { get; init; }

    public required DateTimeOffset Created { get; init; }

    public required ConsumerConfig Config { get; init; }

    public required SequenceInfo Delivered { get; init; }

    /// <summary>The position at which the consumer resumes after a restore that cannot use its progress.</summary>
    [JsonIgnore]
    public ConsumerPosition Position { get; init; }

    /// <inheritdoc cref="ConsumerStats.Progress"/>
    [JsonIgnore]
    public byte[]? Progress { get; init; }

    /// <inheritdoc cref="ConsumerStats.EarlierPending"/>
    [JsonIgnore]
    public ulong[]? EarlierPending { get; init; }

    /// <summary>All messages up to this position are acknowledged.</summary>
    public required SequenceInfo AckFloor { get; init; }

    [JsonPropertyName("num_ack_pending")]
    public int AckPendingCount { get; init; }

    [JsonPropertyName("num_redelivered")]
    public int RedeliveredCount { get; init; }

    /// <summary>Number of waiting pull requests.</summary>
    [JsonPropertyName("num_waiting")]
    public int WaitingCount { get; init; }

    /// <summary>Messages still to be delivered. Watchers of a bucket use this to tell when they have caught up.</summary>
    [JsonPropertyName("num_pending")]
    public ulong PendingCount { get; init; }

    public ClusterInfo? Cluster { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool PushBound { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Paused { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan PauseRemaining { get; init; }

    /// <summary>When this description was made.</summary>
    [JsonPropertyName("ts")]
    public required DateTimeOffset Time { get; init; }

    public IReadOnlyList<PriorityGroupInfo>? PriorityGroups { get; init; }

    /// <summary>Only for a consumer that is ordered by key.</summary>
    public OrderInfo? Order { get; init; }

    /// <summary>Only for a consumer that has dead letters.</summary>
    public DeadLetterInfo? DeadLetters { get; init; }

    /// <summary>Only in the answer to <c>RESET</c>: the sequence at which the consumer goes on.</summary>
    [JsonPropertyName("reset_seq")]
    public ulong? ResetSequence { get; init; }
}

/// <inheritdoc cref="OrderStats"/>
internal sealed record OrderInfo(int NumBlocked, ulong NumHeld, bool Full, IReadOnlyList<BlockedKeyInfo> Blocked)
{
    public static OrderInfo Of(OrderStats order) => new(order.BlockedCount, order.HeldCount, order.IsFull, [.. order.Blocked.Select(static key =>
        new BlockedKeyInfo(key.Key, key.Sequence, UnixTime.FromNanoseconds(key.Since), key.HeldCount, key.FailedCount, key.IsGivenUp))]);
}

/// <inheritdoc cref="BlockedKey"/>
internal sealed record BlockedKeyInfo(string Key, ulong StreamSeq, DateTimeOffset Since, ulong NumHeld, uint NumFailed, bool GivenUp);

/// <summary>The stream for a consumer's dead letters, the given-up messages that are not in it yet, and why it refuses them.</summary>
internal sealed record DeadLetterInfo(string Stream, int NumUnstored, string? Error, int? NumResent)
{
    /// <inheritdoc cref="DeadLetterStats.SkippedCount"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long NumSkipped { get; init; }

    /// <summary>Whether the stream was named without a check of the right to write into it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Unchecked { get; init; }
}

/// <summary>A priority group, with its pinned client if it has one.</summary>
internal sealed record PriorityGroupInfo(string Group, string? PinnedClientId, [property: JsonPropertyName("pinned_ts")] DateTimeOffset? PinnedTime);

/// <summary><c>CONSUMER.PAUSE</c>: no time, or one in the past, ends the pause.</summary>
internal sealed record PauseRequest
{
    public ExactTime? PauseUntil { get; init; }
}

internal sealed record PauseResult(
    bool Paused, ExactTime PauseUntil, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] TimeSpan PauseRemaining);

/// <summary><c>CONSUMER.UNPIN</c>.</summary>
internal sealed record UnpinRequest
{
    public string Group { get; init => field = value ?? ""; } = "";
}

/// <summary><c>CONSUMER.RESET</c>: to a sequence or, without one, to the ack floor.</summary>
internal sealed record ResetRequest
{
    [JsonPropertyName("seq")]
    public ulong Sequence { get; init; }
}

/// <summary>A position, as a consumer sequence and the matching stream sequence.</summary>
internal sealed record SequenceInfo
{
    [JsonPropertyName("consumer_seq")]
    public ulong Consumer { get; init; }

    [JsonPropertyName("stream_seq")]
    public ulong Stream { get; init; }

    public DateTimeOffset? LastActive { get; init; }
}

internal sealed record ConsumerNames(int Total, int Offset, int Limit, IReadOnlyList<string> Consumers);

internal sealed record ConsumerList(int Total, int Offset, int Limit, IReadOnlyList<ConsumerInfo> Consumers);

/// <summary>Whether the consumer must be new or must exist already.</summary>
internal enum ConsumerAction
{
    CreateOrUpdate,
    Create,
    Update,
}

/// <summary>
/// The body of <c>CONSUMER.CREATE.stream</c> for an ephemeral consumer; of <c>CONSUMER.CREATE.stream.consumer</c>, optionally followed by the filter, for any
/// consumer; and of <c>CONSUMER.DURABLE.CREATE.stream.consumer</c> from old clients.
/// </summary>
internal sealed record ConsumerCreateRequest
{
    [JsonPropertyName("stream_name")]
    public string? Stream { get; init; }

    public ConsumerConfig Config { get; init => field = value ?? new(); } = new();

    [JsonConverter(typeof(ActionName))]
    public ConsumerAction Action { get; init; }

    /// <summary>Values that would be corrected, or taken from limits, are refused instead.</summary>
    public bool Pedantic { get; init; }

    /// <summary>Reads a body and applies the consumer name from the subject. Returns an error if the body contradicts the subject.</summary>
    public static ApiError? Read(in ApiSubject subject, ReadOnlySpan<byte> body, out ConsumerCreateRequest request)
    {
        var read = ApiJson.Read<ConsumerCreateRequest>(body);
        request = subject.Consumer.Length > 0 ? read with { Config = read.Config with { Name = subject.Consumer } } : read;
        return Check(subject, request.Stream, request.Config);
    }

    private static ApiError? Check(in ApiSubject subject, string? stream, ConsumerConfig config) => subject switch
    {
        _ when stream != subject.Stream => ApiErrors.StreamMismatch,
        _ when SubjectNames.HasPathSeparator(config.Name) => ApiErrors.ConsumerNameContainsPathSeparators,
        { Operation: ApiOperation.ConsumerDurableCreate } when config.DurableName is null => ApiErrors.ConsumerDurableNameNotSet,
        { Consumer: "" } => config.DurableName is null ? null : ApiErrors.ConsumerEphemeralWithDurableName,
        _ when config.DurableName is { } durable && durable != subject.Consumer => ApiErrors.ConsumerDurableNameNotMatchSubject,
        { Filter: "" } => null,
        _ when config.FilterSubjects is not null => ApiErrors.ConsumerMultipleFiltersNotAllowed,
        _ when config.FilterSubject != subject.Filter => ApiErrors.ConsumerCreateFilterSubjectMismatch,
        _ => null,
    };
}

/// <summary>An empty text stands for <see cref="ConsumerAction.CreateOrUpdate"/>.</summary>
internal sealed class ActionName : JsonConverter<ConsumerAction>
{
    public override ConsumerAction Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetString() switch
    {
        "" => ConsumerAction.CreateOrUpdate,
        "create" => ConsumerAction.Create,
        "update" => ConsumerAction.Update,
        _ => throw new JsonException(),
    };

    public override void Write(Utf8JsonWriter writer, ConsumerAction value, JsonSerializerOptions options) =>
        throw new NotSupportedException("Only clients write it.");
}

/// <summary>Metric that reports how long a message took to be acknowledged.</summary>
internal sealed record AckMetric
{
    public string Type { get; } = "io.nats.jetstream.metric.v1.consumer_ack";

    public required string Id { get; init; }

    public required DateTimeOffset Timestamp { get; init; }

    public required string Stream { get; init; }

    public required string Consumer { get; init; }

    [JsonPropertyName("consumer_seq")]
    public required ulong Number { get; init; }

    [JsonPropertyName("stream_seq")]
    public required ulong Sequence { get; init; }

    [JsonPropertyName("ack_time")]
    public required TimeSpan Delay { get; init; }

    public required uint Deliveries { get; init; }

    public string? Domain { get; init; }
}

/// <summary>Advisory that a consumer has given up a message after its last delivery.</summary>
internal sealed record MaxDeliveriesAdvisory
{
    public string Type { get; } = "io.nats.jetstream.advisory.v1.max_deliver";

    public required string Id { get; init; }

    public required DateTimeOffset Timestamp { get; init; }

    public required string Stream { get; init; }

    public required string Consumer { get; init; }

    [JsonPropertyName("stream_seq")]
    public required ulong Sequence { get; init; }

    public required uint Deliveries { get; init; }

    public string? Domain { get; init; }
}
