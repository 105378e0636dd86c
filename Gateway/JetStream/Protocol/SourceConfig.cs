using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>The origin of a mirror, or one source of a stream.</summary>
internal sealed record SourceConfig
{
    public string Name { get; init => field = value ?? ""; } = "";

    [JsonPropertyName("opt_start_seq"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong StartSequence { get; init; }

    [JsonPropertyName("opt_start_time")]
    public DateTimeOffset? StartTime { get; init; }

    public string? FilterSubject { get; init => field = Optional.Of(value); }

    /// <summary>An alternative to <see cref="FilterSubject"/>: several filters, each with the subject that its messages get.</summary>
    public IReadOnlyList<TransformConfig>? SubjectTransforms { get; init => field = Optional.ObjectsOf(value); }

    /// <summary>The way to an origin in another account or domain.</summary>
    public ExternalConfig? External { get; init; }

    /// <summary>A consumer that the user has made on the origin, and that selects the messages.</summary>
    public SourceConsumer? Consumer { get; init; }

    public StreamSource ToSource() => new()
    {
        Name = Name,
        Consumer = Consumer?.Name ?? "",
        Mappings = FilterSubject is { } filter
            ? [new SubjectMapping(filter, "")]
            : [.. (SubjectTransforms ?? []).Select(static transform => new SubjectMapping(transform.Source, transform.Destination))],
        StartSequence = StartSequence,
        StartTime = StartTime is { } time ? UnixTime.ToNanoseconds(time) : 0,
        External = External is null ? null : new(
            External.Api, Consumer?.DeliverSubject ?? External.Deliver,
            SubjectNames.Hash(External.Api) + (Consumer is null ? "" : $":C={SubjectNames.Hash(Consumer.Name)}")),
    };
}

/// <summary>The prefix that stands in for <c>$JS.API</c>, and that of the subjects to which messages come.</summary>
internal sealed record ExternalConfig
{
    public string Api { get; init => field = value ?? ""; } = "";

    public string Deliver { get; init => field = value ?? ""; } = "";
}

internal sealed record SourceConsumer
{
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Used for an external origin only: streams of one account read each other directly.</summary>
    public string DeliverSubject { get; init => field = value ?? ""; } = "";
}

/// <summary>Subject under which stored messages are published once more.</summary>
internal sealed record RepublishConfig
{
    [JsonPropertyName("src")]
    public string Source { get; init => field = value ?? ""; } = "";

    [JsonPropertyName("dest")]
    public string Destination { get; init => field = value ?? ""; } = "";

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HeadersOnly { get; init; }
}

/// <summary>Progress of a mirror or a source, as shown in the stream's description.</summary>
internal sealed record SourceInfo
{
    public required string Name { get; init; }

    public ExternalConfig? External { get; init; }

    /// <summary>Messages that are still to be copied.</summary>
    public ulong Lag { get; init; }

    /// <summary>Nanoseconds since the last contact with the origin; -1 for never.</summary>
    public long Active { get; init; } = -1;

    public ApiError? Error { get; init; }

    public string? FilterSubject { get; init; }

    public IReadOnlyList<TransformConfig>? SubjectTransforms { get; init; }

    public static SourceInfo Of(SourceConfig origin, SourceStats? stats, DateTimeOffset now, bool isMirror = false) => new()
    {
        Name = origin.Name,
        External = origin.External,
        Lag = stats?.Lag ?? 0,
        Active = stats is { LastActive: > 0 and var last } ? Math.Max(0, UnixTime.ToNanoseconds(now) - last) : -1,
        Error = stats switch
        {
            { LacksConsumer: true } => ApiErrors.ConsumerNotFound,
            { IsMissing: true } => ApiErrors.StreamNotFound,
            { HasWrongConsumer: true } => isMirror ? ApiErrors.MirrorConsumerRequiresAckFC : ApiErrors.SourceConsumerRequiresAckFC,
            { Trouble: { } trouble } => isMirror ? ApiErrors.MirrorConsumerSetupFailed(trouble) : ApiErrors.SourceConsumerSetupFailed(trouble),
            _ => null,
        },
        FilterSubject = origin.FilterSubject,
        SubjectTransforms = origin.SubjectTransforms,
    };
}
