using System.Text.Json.Serialization;

namespace Bayou.Gateway.JetStream;

/// <summary>
/// Configuration of a stream. Names, order and omissions in JSON are those of nats-server 2.10; fields that it does not have are ignored. As a client sends it,
/// 0 stands for the default, and <see cref="StreamRules"/> turns it into what is stored.
/// </summary>
internal sealed record StreamConfig
{
    public string Name { get; init => field = value ?? ""; } = "";

    public string? Description { get; init => field = Optional.Of(value); }

    /// <summary>Subjects that the stream stores; its name where none is given, and nothing where it takes messages of other streams.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> Subjects { get; init => field = value ?? []; } = [];

    [JsonPropertyName("subjects")]
    public IReadOnlyList<string>? GivenSubjects { get => Optional.Of(Subjects); init => Subjects = value ?? []; }

    public RetentionPolicy Retention { get; init; }

    /// <summary>Negative for no limit, as with all that follow.</summary>
    public long MaxConsumers { get; init; }

    [JsonPropertyName("max_msgs")]
    public long MaxMessages { get; init; }

    public long MaxBytes { get; init; }

    /// <summary>Zero for no limit.</summary>
    public TimeSpan MaxAge { get; init; }

    [JsonPropertyName("max_msgs_per_subject")]
    public long MaxMessagesPerSubject { get; init; }

    /// <summary>Largest message with its headers.</summary>
    [JsonPropertyName("max_msg_size"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int MaxMessageBytes { get; init; }

    /// <summary>Policy at a limit.</summary>
    public DiscardPolicy Discard { get; init; }

    public StorageType Storage { get; init; }

    [JsonPropertyName("num_replicas")]
    public int Replicas { get; init; }

    /// <summary>Publishers hear nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool NoAck { get; init; }

    /// <summary>How long a message's id is remembered.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan DuplicateWindow { get; init; }

    public Placement? Placement { get; init; }

    /// <summary>The stream is a copy of this one.</summary>
    public OriginConfig? Mirror { get; init; }

    /// <summary>Streams whose messages it takes, too.</summary>
    public IReadOnlyList<OriginConfig>? Sources { get; init => field = Optional.Of(value); }

    public Compression Compression { get; init; }

    [JsonPropertyName("first_seq"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong FirstSequence { get; init; }

    /// <summary>Under which subjects messages are stored.</summary>
    public TransformConfig? SubjectTransform { get; init; }

    public RepublishConfig? Republish { get; init; }

    public bool AllowDirect { get; init; }

    public bool MirrorDirect { get; init; }

    /// <summary><see cref="DiscardPolicy.New"/> holds for <see cref="MaxMessagesPerSubject"/>, too.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool DiscardNewPerSubject { get; init; }

    /// <summary>Nothing goes in or out any more.</summary>
    public bool Sealed { get; init; }

    public bool DenyDelete { get; init; }

    public bool DenyPurge { get; init; }

    [JsonPropertyName("allow_rollup_hdrs")]
    public bool AllowRollup { get; init; }

    public ConsumerLimits ConsumerLimits { get; init => field = value ?? new(); } = new();

    public IReadOnlyDictionary<string, string>? Metadata { get; init => field = Optional.Of(value); }

    /// <summary>Whether both say the same. Lists have no equality of their own.</summary>
    public bool IsSameAs(StreamConfig other) => ApiJson.Write(this).AsSpan().SequenceEqual(ApiJson.Write(other));
}

/// <summary>Defaults and upper bounds for consumers of a stream; zero for no limit.</summary>
internal sealed record ConsumerLimits
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan InactiveThreshold { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long MaxAckPending { get; init; }
}

/// <summary>A pattern, and the subject that what it takes gets instead; see <see cref="Grains.Interfaces.Streams.SubjectTransform"/>.</summary>
internal sealed record TransformConfig
{
    [JsonPropertyName("src")]
    public string Source { get; init => field = value ?? ""; } = "";

    [JsonPropertyName("dest")]
    public string Destination { get; init => field = value ?? ""; } = "";
}

/// <summary>On which servers of a cluster a stream is to be.</summary>
internal sealed record Placement
{
    public string? Cluster { get; init => field = Optional.Of(value); }

    public IReadOnlyList<string>? Tags { get; init => field = Optional.Of(value); }
}

[JsonConverter(typeof(EnumName<RetentionPolicy>))]
internal enum RetentionPolicy
{
    /// <summary>Messages stay until a limit is reached.</summary>
    Limits,

    /// <summary>They go once every consumer has acknowledged them.</summary>
    Interest,

    /// <summary>They go once one consumer has.</summary>
    [JsonStringEnumMemberName("workqueue")]
    WorkQueue,
}

[JsonConverter(typeof(EnumName<DiscardPolicy>))]
internal enum DiscardPolicy
{
    /// <summary>The oldest messages.</summary>
    Old,

    /// <summary>The one that is being published.</summary>
    New,
}

[JsonConverter(typeof(EnumName<StorageType>))]
internal enum StorageType
{
    File,
    Memory,
}

[JsonConverter(typeof(EnumName<Compression>))]
internal enum Compression
{
    None,
    S2,
}
