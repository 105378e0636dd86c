using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Accounts;

namespace Bayou.Gateway.JetStream;

/// <summary>The JSON of an answer: its type, and behind that the fields of its content or an error.</summary>
internal static class ApiAnswer
{
    /// <summary>The answer to a request. Its content is an <see cref="ApiError"/>, or of any type that <see cref="ApiJson"/> lists.</summary>
    public static byte[] Write(ApiOperation operation, object content)
    {
        if (content is ApiError error)
        {
            return Refuse(operation, error);
        }

        var name = operation == ApiOperation.ConsumerDurableCreate ? ApiOperation.ConsumerCreate : operation;
        var head = $$"""{"type":"io.nats.jetstream.api.v1.{{JsonNamingPolicy.SnakeCaseLower.ConvertName(name.ToString())}}_response",""";
        return [.. Encoding.UTF8.GetBytes(head), .. ApiJson.Write(content).AsSpan(1)];
    }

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
            _ => new Refusal(error),
        });
    }
}

/// <summary>The content of an answer that says no. What nats-server always writes in answers of the kind is there, too, without a value.</summary>
internal sealed record Refusal(ApiError Error)
{
    public int? Total { get; init; }

    public int? Offset { get; init; }

    public int? Limit { get; init; }

    public IReadOnlyList<string>? Streams { get; init; }

    public IReadOnlyList<string>? Consumers { get; init; }

    public ulong? Purged { get; init; }

    public string? DeliverSubject { get; init; }
}

/// <summary>The content of an answer that has nothing else to say.</summary>
internal sealed record Done(bool Success = true);

/// <summary>The answer to <c>INFO</c>.</summary>
internal sealed record AccountInfo : AccountTier
{
    [JsonPropertyOrder(1)]
    public string? Domain { get; init; }

    [JsonPropertyOrder(1)]
    public RequestCounts Api { get; init; } = new(0, 0);

    /// <summary>The same by the number of replicas, as <c>R3</c>, where the account has limits for each; null where it has limits for all together.</summary>
    [JsonPropertyOrder(1)]
    public IReadOnlyDictionary<string, AccountTier>? Tiers { get; init; }
}

/// <summary>Streams of an account, or a part of them, and how many there may be. Negative for no limit.</summary>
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

    /// <summary>Limits of an account, and for storage those of the server where it has none.</summary>
    public static AccountLimitsInfo Of(StorageLimits limits, JetStreamOptions server) => new()
    {
        MaxMemory = limits.MaxMemoryBytes ?? server.MaxMemoryBytes ?? -1,
        MaxStorage = limits.MaxFileBytes ?? server.MaxFileBytes ?? -1,
        MaxStreams = limits.MaxStreams ?? -1,
        MaxConsumers = limits.MaxConsumers ?? -1,
        MaxAckPending = limits.MaxAckPending ?? -1,
        MemoryMaxStreamBytes = limits.MaxMemoryStreamBytes ?? -1,
        StorageMaxStreamBytes = limits.MaxFileStreamBytes ?? -1,
        MaxBytesRequired = limits.NeedsMaxBytes,
    };
}

internal sealed record RequestCounts(long Total, long Errors);

/// <summary>Requests to the API of this server since it started; those of an account count for <paramref name="server"/>, too.</summary>
internal sealed class ApiCounts(ApiCounts? server = null)
{
    private static readonly byte[] RefusalMark = [.. "_response\",\"error\":"u8];
    private long _total;
    private long _errors;

    public RequestCounts Current => new(Interlocked.Read(ref _total), Interlocked.Read(ref _errors));

    /// <summary>Counts an answer.</summary>
    public byte[] Count(byte[] answer)
    {
        Interlocked.Increment(ref _total);
        if (answer.AsSpan(0, Math.Min(answer.Length, 128)).IndexOf(RefusalMark) >= 0)
        {
            Interlocked.Increment(ref _errors);
        }

        return server?.Count(answer) ?? answer;
    }
}
