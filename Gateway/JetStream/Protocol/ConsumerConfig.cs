using System.Globalization;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// Configuration of a consumer. Names, order and omissions in JSON are those of nats-server. In a client's request 0 stands for the default;
/// <c>ConsumerRules</c> fills in the defaults before the configuration is stored.
/// </summary>
internal sealed record ConsumerConfig
{
    /// <summary>Set where the consumer outlives its clients.</summary>
    public string? DurableName { get; init => field = Optional.Of(value); }

    public string? Name { get; init => field = Optional.Of(value); }

    public string? Description { get; init => field = Optional.Of(value); }

    public DeliverPolicy DeliverPolicy { get; init => field = value == DeliverPolicy.Undefined ? DeliverPolicy.All : value; }

    [JsonPropertyName("opt_start_seq"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong StartSequence { get; init; }

    [JsonPropertyName("opt_start_time")]
    public ExactTime? StartTime { get; init; }

    public AckPolicy AckPolicy { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan AckWait { get; init; }

    /// <summary>Negative for no limit.</summary>
    [JsonPropertyName("max_deliver"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long MaxDeliveries { get; init; }

    /// <summary>Waits before each redelivery, instead of <see cref="AckWait"/>; the last wait applies to all further redeliveries.</summary>
    [JsonPropertyName("backoff")]
    public IReadOnlyList<TimeSpan>? RedeliveryWaits { get; init => field = Optional.Of(value); }

    public string? FilterSubject { get; init => field = Optional.Of(value); }

    public IReadOnlyList<string>? FilterSubjects { get; init => field = Optional.Of(value); }

    public ReplayPolicy ReplayPolicy { get; init; }

    [JsonPropertyName("rate_limit_bps"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong RateLimitBits { get; init; }

    /// <summary>Percentage of acks that are reported.</summary>
    [JsonPropertyName("sample_freq")]
    public string? SampleFrequency { get; init => field = Optional.Of(value); }

    /// <summary>The same as a number; null if it is none.</summary>
    internal int? SampledPercent =>
        int.TryParse(SampleFrequency?.TrimEnd('%'), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var share) && share >= 0 ? share : null;

    /// <summary>Most pull requests that may wait at a time.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long MaxWaiting { get; init; }

    /// <summary>Messages that may wait for their acks; negative for no limit.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long MaxAckPending { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan IdleHeartbeat { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool FlowControl { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HeadersOnly { get; init; }

    /// <summary>Messages that one pull request may ask for; 0 for no limit, as with the next two.</summary>
    [JsonPropertyName("max_batch"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long MaxRequestBatch { get; init; }

    [JsonPropertyName("max_expires"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan MaxRequestExpires { get; init; }

    [JsonPropertyName("max_bytes"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long MaxRequestBytes { get; init; }

    /// <summary>The subject that messages are pushed to; null for a pull consumer.</summary>
    public string? DeliverSubject { get; init => field = Optional.Of(value); }

    public string? DeliverGroup { get; init => field = Optional.Of(value); }

    /// <summary>The consumer is deleted after this long without clients; zero or less for never.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan InactiveThreshold { get; init; }

    /// <summary>Number of replicas; 0 for as many as the stream has.</summary>
    [JsonPropertyName("num_replicas")]
    public int Replicas { get; init; }

    [JsonPropertyName("mem_storage"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool MemoryStorage { get; init; }

    /// <summary>Whether the consumer was made by a server that copies the stream.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Direct { get; init; }

    /// <summary>Whether that server can acknowledge by flow control, which it has to where acks remove messages.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Sourcing { get; init; }

    [JsonIgnore]
    public IReadOnlyDictionary<string, string>? Metadata { get; init => field = ApiLevels.Hide(value); }

    [JsonPropertyName("metadata")]
    public IReadOnlyDictionary<string, string>? GivenMetadata { get => IsShown ? ApiLevels.Show(Metadata, ApiLevel) : Metadata; init => Metadata = value; }

    /// <summary>Nothing is delivered before this time. Once the consumer exists, only a request to pause changes it.</summary>
    public ExactTime? PauseUntil { get; init => field = value?.Time == DateTimeOffset.MinValue ? null : value; }

    public IReadOnlyList<string>? PriorityGroups { get; init => field = Optional.Of(value); }

    /// <summary>A text, since clients say "none" in several ways; null for none.</summary>
    public string? PriorityPolicy { get; init => field = value == "none" ? null : Optional.Of(value); }

    /// <summary>Time without a pull request after which a pinned client loses its pin.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan PriorityTimeout { get; init; }

    /// <summary>The priority policy; null if it is unknown.</summary>
    [JsonIgnore]
    public PullPriority? Priority => PriorityPolicy switch
    {
        null => PullPriority.None,
        "overflow" => PullPriority.Overflow,
        "pinned_client" => PullPriority.PinnedClient,
        "prioritized" => PullPriority.Prioritized,
        _ => null,
    };

    /// <inheritdoc cref="StreamConfig.IsShown"/>
    [JsonIgnore]
    public bool IsShown { get; set; }

    /// <inheritdoc cref="StreamConfig.ApiLevel"/>
    [JsonIgnore]
    public int ApiLevel => AckPolicy == AckPolicy.FlowControl ? 4 : PauseUntil is not null || PriorityPolicy is not null ? 1 : 0;

    [JsonIgnore]
    public bool IsPush => DeliverSubject is not null;

    /// <summary>The name that the client gave; null if the server is to generate one.</summary>
    [JsonIgnore]
    public string? GivenName => DurableName ?? Name;

    /// <summary>The consumer's subject filters; empty for all messages.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> Filters => FilterSubjects ?? (FilterSubject is null ? [] : [FilterSubject]);

    /// <summary>Compares two configurations by their JSON, because record equality compares lists by reference.</summary>
    public bool IsSameAs(ConsumerConfig other) => ApiJson.Write(this).AsSpan().SequenceEqual(ApiJson.Write(other));
}

/// <summary>Where a consumer begins.</summary>
[JsonConverter(typeof(EnumName<DeliverPolicy>))]
internal enum DeliverPolicy
{
    All,
    Last,
    New,
    ByStartSequence,
    ByStartTime,
    LastPerSubject,

    /// <summary>The Go client's word for a policy that was not set; read as <see cref="All"/>.</summary>
    Undefined,
}

[JsonConverter(typeof(EnumName<AckPolicy>))]
internal enum AckPolicy
{
    None,

    /// <summary>An ack also acknowledges all earlier messages.</summary>
    All,
    Explicit,

    /// <summary>The client's answer to a flow control request acknowledges all messages up to the sequence that it names.</summary>
    FlowControl,
}

/// <summary>How fast stored messages are sent.</summary>
[JsonConverter(typeof(EnumName<ReplayPolicy>))]
internal enum ReplayPolicy
{
    Instant,

    /// <summary>At the intervals at which the messages were published.</summary>
    Original,
}
