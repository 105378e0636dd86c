using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Writes the JSON of an answer: its type, followed by the fields of its content or by an error.</summary>
internal static class ApiAnswer
{
    /// <summary>The answer to a request. Its content is an <see cref="ApiError"/>, or of any type that <see cref="ApiJson"/> lists.</summary>
    public static byte[] Write(ApiOperation operation, object content)
    {
        if (content is ApiError error)
        {
            return Refuse(operation, error);
        }

        if (content is byte[] answerOfOtherCluster)
        {
            return answerOfOtherCluster;
        }

        var name = operation == ApiOperation.ConsumerDurableCreate ? ApiOperation.ConsumerCreate : operation;
        var head = $$"""{"type":"io.nats.jetstream.api.v1.{{JsonNamingPolicy.SnakeCaseLower.ConvertName(name.ToString())}}_response",""";
        return [.. Encoding.UTF8.GetBytes(head), .. ApiJson.Write(content).AsSpan(1)];
    }

    public static bool IsRefusal(byte[] answer) => answer.AsSpan(0, Math.Min(answer.Length, 128)).IndexOf("_response\",\"error\":"u8) >= 0;

    public static byte[] Refuse(ApiOperation operation, ApiError error)
    {
        var page = new Refusal(error) { Total = 0, Offset = 0, Limit = 0 };
        return Write(operation, operation switch
        {
            ApiOperation.StreamInfo => page,
            ApiOperation.StreamNames or ApiOperation.StreamList => page with { Streams = [] },
            ApiOperation.ConsumerNames or ApiOperation.ConsumerList => page with { Consumers = [] },
            ApiOperation.StreamPurge => new Refusal(error) { Purged = 0 },
            ApiOperation.StreamRestore => new Refusal(error) { DeliverSubject = "" },
            ApiOperation.ConsumerPause => new Refusal(error) { Paused = false, PauseUntil = DateTimeOffset.MinValue },
            ApiOperation.ConsumerReset => new Refusal(error) { ResetSeq = 0 },
            _ => new Refusal(error),
        });
    }
}

/// <summary>The message that answers a request.</summary>
internal readonly record struct ApiReply(ReadOnlyMemory<byte> Headers, byte[] Body)
{
    /// <summary>A reply that consists of a NATS status line.</summary>
    public static ApiReply Status(string status) => new(Encoding.UTF8.GetBytes($"NATS/1.0 {status}\r\n\r\n"), []);
}

/// <summary>The content of an error answer. It includes, with empty values, the fields that nats-server always writes for that kind of request.</summary>
internal sealed record Refusal(ApiError Error)
{
    public int? Total { get; init; }

    public int? Offset { get; init; }

    public int? Limit { get; init; }

    public IReadOnlyList<string>? Streams { get; init; }

    public IReadOnlyList<string>? Consumers { get; init; }

    public ulong? Purged { get; init; }

    public string? DeliverSubject { get; init; }

    public ulong? ResetSeq { get; init; }

    public bool? Paused { get; init; }

    public DateTimeOffset? PauseUntil { get; init; }
}

/// <summary>The content of an answer that only reports success.</summary>
internal sealed record Done(bool Success = true);

/// <summary>The answer to a dry run that has found no error. <c>Unchecked</c> names another region that would decide, and was not asked.</summary>
internal sealed record Passed(string? Unchecked = null, bool Success = true);

/// <summary>The answer to <c>INFO</c>.</summary>
internal sealed record AccountInfo : AccountTier
{
    [JsonPropertyOrder(1)]
    public string? Domain { get; init; }

    [JsonPropertyOrder(1)]
    public RequestCounts Api { get; init; } = new(0, 0);

    /// <summary>Usage and limits by number of replicas, with keys such as <c>R3</c>; null if the account has one set of limits for all streams.</summary>
    [JsonPropertyOrder(1)]
    public IReadOnlyDictionary<string, AccountTier>? Tiers { get; init; }
}

/// <summary>Usage and limits of an account's streams, or of one tier of them. A negative limit means none.</summary>
internal record AccountTier
{
    public long Memory { get; init; }

    public long Storage { get; init; }

    public long ReservedMemory { get; init; }

    public long ReservedStorage { get; init; }

    public int Streams { get; init; }

    public int Consumers { get; init; }

    public AccountLimitsInfo Limits { get; init; } = new();
}

internal sealed record AccountLimitsInfo
{
    public long MaxMemory { get; init; } = -1;

    public long MaxStorage { get; init; } = -1;

    public int MaxStreams { get; init; } = -1;

    public int MaxConsumers { get; init; } = -1;

    public int MaxAckPending { get; init; } = -1;

    public long MemoryMaxStreamBytes { get; init; } = -1;

    public long StorageMaxStreamBytes { get; init; } = -1;

    public bool MaxBytesRequired { get; init; }

    public static AccountLimitsInfo Of(StorageLimits limits) => new()
    {
        MaxMemory = limits.MaxMemoryBytes ?? -1,
        MaxStorage = limits.MaxFileBytes ?? -1,
        MaxStreams = limits.MaxStreams ?? -1,
        MaxConsumers = limits.MaxConsumers ?? -1,
        MaxAckPending = limits.MaxAckPending ?? -1,
        MemoryMaxStreamBytes = limits.MaxMemoryStreamBytes ?? -1,
        StorageMaxStreamBytes = limits.MaxFileStreamBytes ?? -1,
        MaxBytesRequired = limits.NeedsMaxBytes,
    };
}

internal sealed record RequestCounts(long Total, long Errors)
{
    [JsonPropertyOrder(-1)]
    public int Level { get; } = ServerIdentity.ApiLevel;
}

/// <summary>Counts API requests since this server started. An account's requests are added to <paramref name="server"/> too.</summary>
internal sealed class ApiCounts(ApiCounts? server = null)
{
    private long _total;
    private long _errors;

    public RequestCounts Current => new(Interlocked.Read(ref _total), Interlocked.Read(ref _errors));

    /// <summary>Counts an answer.</summary>
    public void Count(byte[] answer)
    {
        Interlocked.Increment(ref _total);
        if (ApiAnswer.IsRefusal(answer))
        {
            Interlocked.Increment(ref _errors);
        }

        server?.Count(answer);
    }
}
