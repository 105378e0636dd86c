using System.Text.Json.Serialization;

namespace Bayou.Gateway.JetStream;

/// <summary>
/// Configuration of a consumer. Names, order and omissions in JSON are those of nats-server 2.10. As a client sends it, 0 stands for the default, and
/// <see cref="ConsumerRules"/> turns it into what is stored.
/// </summary>
internal sealed record ConsumerConfig
{
    /// <summary>Set where the consumer outlives its clients.</summary>
    public string? DurableName { get; init => field = Optional.Of(value); }

    public string? Name { get; init => field = Optional.Of(value); }

    public string? Description { get; init => field = Optional.Of(value); }

    public DeliverPolicy DeliverPolicy { get; init; }

    [JsonPropertyName("opt_start_seq"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong StartSequence { get; init; }

    [JsonPropertyName("opt_start_time")]
    public DateTimeOffset? StartTime { get; init; }

    public AckPolicy AckPolicy { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan AckWait { get; init; }

    /// <summary>Negative for no limit.</summary>
    [JsonPropertyName("max_deliver"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long MaxDeliveries { get; init; }

    /// <summary>Waits before each redelivery, instead of <see cref="AckWait"/>; the last one holds for all further.</summary>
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

    /// <summary>Pull requests that may wait.</summary>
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

    /// <summary>Where messages are sent; null for a consumer that is asked for them.</summary>
    public string? DeliverSubject { get; init => field = Optional.Of(value); }

    public string? DeliverGroup { get; init => field = Optional.Of(value); }

    /// <summary>Without clients for so long the consumer ends; zero or less for never.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan InactiveThreshold { get; init; }

    /// <summary>0 for those of the stream.</summary>
    [JsonPropertyName("num_replicas")]
    public int Replicas { get; init; }

    [JsonPropertyName("mem_storage"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool MemoryStorage { get; init; }

    /// <summary>Made by a server that copies the stream.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Direct { get; init; }

    public IReadOnlyDictionary<string, string>? Metadata { get; init => field = Optional.Of(value); }

    [JsonIgnore]
    public bool IsPush => DeliverSubject is not null;

    /// <summary>Name that the client gave; null where the server is to find one.</summary>
    [JsonIgnore]
    public string? GivenName => DurableName ?? Name;

    /// <summary>Which messages it wants; none for all of them.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> Filters => FilterSubjects ?? (FilterSubject is null ? [] : [FilterSubject]);

    /// <summary>Whether both say the same. Lists have no equality of their own.</summary>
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
}

[JsonConverter(typeof(EnumName<AckPolicy>))]
internal enum AckPolicy
{
    None,

    /// <summary>An ack holds for all messages before it, too.</summary>
    All,
    Explicit,
}

/// <summary>How fast stored messages are sent.</summary>
[JsonConverter(typeof(EnumName<ReplayPolicy>))]
internal enum ReplayPolicy
{
    Instant,

    /// <summary>With the pauses between which they were published.</summary>
    Original,
}
