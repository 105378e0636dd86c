using System.Text.Json.Serialization;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// Configuration of a stream. Names, order and omissions in JSON are those of nats-server. In a client's request 0 stands for the default;
/// <c>StreamRules</c> fills in the defaults before the configuration is stored.
/// </summary>
internal sealed record StreamConfig
{
    public string Name { get; init => field = value ?? ""; } = "";

    public string? Description { get; init => field = Optional.Of(value); }

    /// <summary>Subjects that the stream stores. The default is the stream's name, or no subject if the stream has a mirror or sources.</summary>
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

    /// <summary>Which messages are dropped when a limit is reached.</summary>
    public DiscardPolicy Discard { get; init; }

    public StorageType Storage { get; init; }

    [JsonPropertyName("num_replicas")]
    public int Replicas { get; init; }

    /// <summary>Publishers get no acks.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool NoAck { get; init; }

    /// <summary>How long a message's id is remembered.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan DuplicateWindow { get; init; }

    public Placement? Placement { get; init; }

    /// <summary>The stream that this stream mirrors.</summary>
    public SourceConfig? Mirror { get; init; }

    /// <summary>Other streams whose messages are copied into this stream.</summary>
    public IReadOnlyList<SourceConfig>? Sources { get; init => field = Optional.ObjectsOf(value); }

    /// <summary>The mirrored stream, or the sources.</summary>
    internal IReadOnlyList<SourceConfig> Origins => Mirror is { } mirror ? [mirror] : Sources ?? [];

    public Compression Compression { get; init; }

    [JsonPropertyName("first_seq"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong FirstSequence { get; init; }

    /// <summary>Rewrites the subjects of messages before they are stored.</summary>
    public TransformConfig? SubjectTransform { get; init; }

    public RepublishConfig? Republish { get; init; }

    public bool AllowDirect { get; init; }

    public bool MirrorDirect { get; init; }

    /// <summary><see cref="DiscardPolicy.New"/> holds for <see cref="MaxMessagesPerSubject"/>, too.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool DiscardNewPerSubject { get; init; }

    /// <summary>Messages can no longer be added or removed.</summary>
    public bool Sealed { get; init; }

    public bool DenyDelete { get; init; }

    public bool DenyPurge { get; init; }

    [JsonPropertyName("allow_rollup_hdrs")]
    public bool AllowRollup { get; init; }

    public ConsumerLimits ConsumerLimits { get; init => field = value ?? new(); } = new();

    /// <summary>Always written, unlike the fields that follow: a stored configuration without it is from a version that knew none of them.</summary>
    [JsonPropertyName("allow_msg_ttl")]
    public bool AllowTtl { get; init; }

    /// <summary>Life of the marker that replaces a subject's last message when that expires; zero for no markers.</summary>
    [JsonPropertyName("subject_delete_marker_ttl"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimeSpan MarkerTtl { get; init; }

    [JsonPropertyName("allow_msg_counter"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCounter { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AllowAtomic { get; init; }

    [JsonPropertyName("allow_msg_schedules"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AllowSchedules { get; init; }

    /// <summary><c>async</c>, or null for the default. Kept without effect: every message is synced before it is acknowledged.</summary>
    public string? PersistMode { get; init => field = value == "default" ? null : Optional.Of(value); }

    /// <summary>Whether clients may publish fast batches.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AllowBatched { get; init; }

    [JsonIgnore]
    public IReadOnlyDictionary<string, string>? Metadata { get; init => field = ApiLevels.Hide(value); }

    [JsonPropertyName("metadata")]
    public IReadOnlyDictionary<string, string>? GivenMetadata { get => IsShown ? ApiLevels.Show(Metadata, ApiLevel) : Metadata; init => Metadata = value; }

    /// <summary>In a request: values that would be corrected are refused instead. Never stored.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Pedantic { get; init; }

    /// <summary>Whether the configuration is part of an answer, whose metadata name the server's version and levels.</summary>
    [JsonIgnore]
    public bool IsShown { get; set; }

    /// <summary>The lowest level of the API that has all the configuration's features.</summary>
    [JsonIgnore]
    public int ApiLevel => AllowBatched ? 4 : IsCounter || AllowAtomic || AllowSchedules || PersistMode is not null ? 2 : AllowTtl ? 1 : 0;

    /// <summary>Compares two configurations by their JSON, because record equality compares lists by reference.</summary>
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

/// <summary>A subject pattern, and the subject that matching messages get instead; see <see cref="Grains.Shared.Transforms.SubjectTransform"/>.</summary>
internal sealed record TransformConfig
{
    [JsonPropertyName("src")]
    public string Source { get; init => field = value ?? ""; } = "";

    [JsonPropertyName("dest")]
    public string Destination { get; init => field = value ?? ""; } = "";
}

/// <summary>The servers of a cluster on which a stream should be placed.</summary>
internal sealed record Placement
{
    public string? Cluster { get; init => field = Optional.Of(value); }

    public IReadOnlyList<string>? Tags { get; init => field = Optional.Of(value); }

    /// <summary>The server that is to lead; only in a request to step down.</summary>
    public string? Preferred { get; init => field = Optional.Of(value); }
}

[JsonConverter(typeof(EnumName<RetentionPolicy>))]
internal enum RetentionPolicy
{
    /// <summary>Messages stay until a limit is reached.</summary>
    Limits,

    /// <summary>A message is removed once every consumer has acknowledged it.</summary>
    Interest,

    /// <summary>A message is removed once one consumer has acknowledged it.</summary>
    [JsonStringEnumMemberName("workqueue")]
    WorkQueue,
}

[JsonConverter(typeof(EnumName<DiscardPolicy>))]
internal enum DiscardPolicy
{
    /// <summary>Drops the oldest messages.</summary>
    Old,

    /// <summary>Refuses the new message.</summary>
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
