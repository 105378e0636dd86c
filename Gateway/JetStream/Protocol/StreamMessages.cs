using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>A stream's description in the answers to <c>STREAM.CREATE</c>, <c>UPDATE</c>, <c>INFO</c> and <c>LIST</c>.</summary>
internal sealed record StreamInfo
{
    /// <summary>
    /// Total, offset and limit describe the page of <see cref="StreamState.Subjects"/>. They appear only in the answer to <c>INFO</c>, and always appear there:
    /// some clients take a missing field to mean that there are more pages.
    /// </summary>
    public int? Total { get; init; }

    public int? Offset { get; init; }

    public int? Limit { get; init; }

    [JsonPropertyName("config")]
    public required ShownConfig Shown { get; init; }

    internal StreamConfig Config => Shown.Value;

    public required DateTimeOffset Created { get; init; }

    public required StreamState State { get; init; }

    public string? Domain { get; init; }

    public ClusterInfo? Cluster { get; init; }

    public SourceInfo? Mirror { get; init; }

    public IReadOnlyList<SourceInfo>? Sources { get; init; }

    /// <summary>The streams that have the same messages, in a cluster.</summary>
    public IReadOnlyList<Alternate>? Alternates { get; init; }

    /// <summary>The stream's move to another cluster. nats-server has no such field.</summary>
    public MoveInfo? Move { get; init; }

    /// <summary>The jobs that stand and have no other place here: those of an outbox, a live migration, or growth. nats-server has no such field.</summary>
    public IReadOnlyList<StandingJobInfo>? StandingJobs { get; init; }

    /// <summary>When this description was made.</summary>
    [JsonPropertyName("ts")]
    public required DateTimeOffset Time { get; init; }

    /// <summary>Set only in the answer to <c>CREATE</c>, even if the stream already existed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool DidCreate { get; init; }
}

/// <summary>A move to another cluster: its stage, the sequence up to which that cluster has the messages, and why it stands, if it does.</summary>
internal sealed record MoveInfo(string Cluster, string Stage, ulong Copied, string? Problem)
{
    public static MoveInfo Of(StreamMove move, MoveProgress? progress) => new(
        move.Cluster, move.Stage switch { MoveStage.Copying => "copying", MoveStage.Held => "held", _ => "given" }, progress?.Copied ?? 0, progress?.Trouble);
}

internal sealed record StreamState
{
    public ulong Messages { get; init; }

    public ulong Bytes { get; init; }

    [JsonPropertyName("first_seq")]
    public ulong FirstSequence { get; init; }

    /// <summary>The first of January of year 1 where there is no message.</summary>
    [JsonPropertyName("first_ts")]
    public DateTimeOffset FirstTime { get; init; }

    [JsonPropertyName("last_seq")]
    public ulong LastSequence { get; init; }

    [JsonPropertyName("last_ts")]
    public DateTimeOffset LastTime { get; init; }

    [JsonPropertyName("num_subjects"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int SubjectCount { get; init; }

    /// <summary>Number of messages per subject, if the request asks for it.</summary>
    public IReadOnlyDictionary<string, ulong>? Subjects { get; init; }

    /// <summary>Number of deleted messages between the first and the last.</summary>
    [JsonPropertyName("num_deleted"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int DeletedCount { get; init; }

    /// <summary>Sequences of the deleted messages, if the request asks for them.</summary>
    public IReadOnlyList<ulong>? Deleted { get; init; }

    public int ConsumerCount { get; init; }
}

/// <summary>The origin of a set of mirrors, or one of the mirrors.</summary>
internal sealed record Alternate(string Name, string? Domain, string Cluster);

/// <summary><c>STREAM.INFO</c>.</summary>
internal sealed record StreamInfoRequest
{
    /// <summary>Most subjects that one answer lists.</summary>
    public const int MaxSubjects = 100_000;

    public int Offset { get; init => field = Math.Max(0, value); }

    public bool DeletedDetails { get; init; }

    public string? SubjectsFilter { get; init => field = Optional.Of(value); }
}

/// <summary><c>NAMES</c> and <c>LIST</c> of streams and consumers: asks for the page that starts at <see cref="Offset"/>.</summary>
internal sealed record PageRequest
{
    /// <summary>Most names that one answer lists.</summary>
    public const int MaxNames = 1024;

    /// <summary>Most streams or consumers that one answer describes.</summary>
    public const int MaxDetails = 256;

    public int Offset { get; init => field = Math.Max(0, value); }

    /// <summary>Only streams that may store a message of this subject.</summary>
    public string? Subject { get; init => field = Optional.Of(value); }

    /// <summary>The offset that the answer names, for a list of that length.</summary>
    public int OffsetIn(int count) => Math.Min(Offset, count);
}

internal sealed record StreamNames(int Total, int Offset, int Limit, IReadOnlyList<string> Streams);

internal sealed record StreamList(int Total, int Offset, int Limit, IReadOnlyList<StreamInfo> Streams)
{
    /// <summary>The streams of this page that did not answer.</summary>
    public IReadOnlyList<string>? Missing { get; init; }
}

/// <summary>The same over several clusters, whose descriptions are passed on as they come.</summary>
internal sealed record MergedList(int Total, int Offset, int Limit, IReadOnlyList<JsonElement> Streams)
{
    public IReadOnlyList<string>? Missing { get; init; }
}

/// <summary><c>STREAM.PURGE</c>: removes all messages, or only those of a subject, those before a sequence, or all but the newest few.</summary>
internal sealed record PurgeRequest
{
    [JsonPropertyName("seq")]
    public ulong Before { get; init; }

    public string? Filter { get; init => field = Optional.Of(value); }

    public ulong Keep { get; init; }

    public ApiError? Check() => Before > 0 && Keep > 0 ? ApiErrors.BadRequest : null;
}

internal sealed record PurgeResult(bool Success, ulong Purged);

/// <summary>
/// <c>STREAM.MSG.GET</c> and <c>DIRECT.GET</c>: by sequence or time, the last of a subject, or the next of a subject from there on. Only a direct get can ask
/// for a batch of these, or for the newest messages of many subjects.
/// </summary>
internal sealed record MessageGetRequest
{
    [JsonPropertyName("seq")]
    public ulong Sequence { get; init; }

    [JsonPropertyName("last_by_subj")]
    public string? LastOf { get; init => field = Optional.Of(value); }

    [JsonPropertyName("next_by_subj")]
    public string? NextOf { get; init => field = Optional.Of(value); }

    /// <summary>Several filters for a batch, in place of <see cref="NextOf"/>. Only Bayou has this, for the MQTT sessions of leaves.</summary>
    [JsonPropertyName("next_by_subjects")]
    public IReadOnlyList<string>? NextOfAny { get; init => field = Optional.Of(value); }

    public DateTimeOffset? StartTime { get; init; }

    [JsonPropertyName("no_hdr")]
    public bool NoHeaders { get; init; }

    public long Batch { get; init; }

    /// <summary>A batch ends with the message that reaches this size; 0 for the server's <c>max_pending</c>.</summary>
    public long MaxBytes { get; init; }

    [JsonPropertyName("multi_last")]
    public IReadOnlyList<string>? NewestOf { get; init => field = Optional.Of(value); }

    [JsonPropertyName("up_to_seq")]
    public ulong UpToSequence { get; init; }

    public DateTimeOffset? UpToTime { get; init; }

    /// <summary>Whether the request selects nothing.</summary>
    [JsonIgnore]
    public bool IsEmpty => this is { Sequence: 0, LastOf: null, NextOf: null, NextOfAny: null, NewestOf: null, StartTime: null };

    [JsonIgnore]
    public bool HasConflict => this is { LastOf: not null } and not { Sequence: 0, StartTime: null, NextOf: null, Batch: 0, NewestOf: null }
        or { Sequence: > 0, StartTime: not null } or { NextOf: not null, NewestOf: not null } or { UpToSequence: > 0, UpToTime: not null } or { Batch: < 0 }
        or ({ NextOfAny: not null } and not { Batch: > 0, NextOf: null, NewestOf: null });

    public MessageQuery ToQuery() => this switch
    {
        { LastOf: { } last } => new MessageQuery(0, last),
        { StartTime: not null } => new MessageQuery(0, NextOf, TimestampOf(StartTime)),
        { NextOf: { } next } => new MessageQuery(Math.Max(1, Sequence), next),
        _ => new MessageQuery(Sequence),
    };

    public MessageScan ToScan() => new()
    {
        Filters = (NewestOf ?? NextOfAny) is { } subjects ? [.. subjects] : NextOf is { } filter ? [filter] : [],
        From = Sequence,
        Since = TimestampOf(StartTime),
        IsNewestOnly = NewestOf is not null,
        UpTo = UpToSequence,
        Before = TimestampOf(UpToTime),
        Count = Batch > 0 ? Batch : MessageScan.MaxSubjects,
    };

    /// <summary>Converts a time; 0 stands for none, so all times up to 1970 become the first nanosecond.</summary>
    private static long TimestampOf(DateTimeOffset? time) => time is { } given ? Math.Max(1, UnixTime.ToNanoseconds(given)) : 0;
}

internal sealed record MessageGetResult(MessageContent Message);

/// <summary>Headers and data are base64 in JSON, and left out where there are none.</summary>
internal sealed record MessageContent
{
    public required string Subject { get; init; }

    [JsonPropertyName("seq")]
    public ulong Sequence { get; init; }

    [JsonPropertyName("hdrs")]
    public ReadOnlyMemory<byte>? Headers { get; init => field = value is { IsEmpty: true } ? null : value; }

    public ReadOnlyMemory<byte>? Data { get; init => field = value is { IsEmpty: true } ? null : value; }

    public DateTimeOffset Time { get; init; }
}

/// <summary><c>STREAM.MSG.DELETE</c>.</summary>
internal sealed record MessageDeleteRequest
{
    [JsonPropertyName("seq")]
    public ulong Sequence { get; init; }

    /// <summary>The message's bytes may stay on disk until enough deleted messages have accumulated.</summary>
    public bool NoErase { get; init; }
}
