using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>An answer of another server's API, as far as copies need it. Configurations stay JSON, since they may have fields that are unknown here.</summary>
internal record RemoteAnswer
{
    public ApiError? Error { get; init; }
}

internal sealed record RemoteStream : RemoteAnswer
{
    public JsonElement Config { get; init; }

    public DateTimeOffset Created { get; init; }

    public StreamState State { get; init => field = value ?? new(); } = new();

    public RemoteOrigin? Mirror { get; init; }

    public IReadOnlyList<RemoteOrigin> Sources { get; init => field = Optional.ObjectsOf(value) ?? []; } = [];
}

/// <summary>The progress of a mirror or a source.</summary>
internal sealed record RemoteOrigin : RemoteAnswer
{
    public string? Name { get; init; }

    public ExternalConfig? External { get; init; }

    public string? FilterSubject { get; init; }

    public IReadOnlyList<TransformConfig>? SubjectTransforms { get; init => field = Optional.ObjectsOf(value); }

    public ulong Lag { get; init; }

    /// <summary>The sequence in the origin of the last message that is stored; 0 for none, and before nats-server 2.15.1.</summary>
    [JsonPropertyName("seq")]
    public ulong Sequence { get; init; }

    /// <summary>Nanoseconds since the last contact with the origin; negative for never.</summary>
    public long Active { get; init; }
}

internal sealed record RemoteConsumer : RemoteAnswer
{
    public string Name { get; init => field = value ?? ""; } = "";

    public DateTimeOffset Created { get; init; }

    public JsonElement Config { get; init; }

    public SequenceInfo Delivered { get; init => field = value ?? new(); } = new();

    public SequenceInfo AckFloor { get; init => field = value ?? new(); } = new();

    [JsonPropertyName("num_ack_pending")]
    public ulong AckPendingCount { get; init; }

    [JsonPropertyName("num_redelivered")]
    public ulong RedeliveredCount { get; init; }

    [JsonPropertyName("num_waiting")]
    public int WaitingCount { get; init; }

    [JsonPropertyName("num_pending")]
    public ulong PendingCount { get; init; }

    public bool PushBound { get; init; }
}

/// <summary>One page of a list of streams or consumers.</summary>
internal sealed record RemotePage : RemoteAnswer
{
    public int Total { get; init; }

    public IReadOnlyList<RemoteStream> Streams { get; init => field = Optional.ObjectsOf(value) ?? []; } = [];

    public IReadOnlyList<RemoteConsumer> Consumers { get; init => field = Optional.ObjectsOf(value) ?? []; } = [];

    /// <summary>Those of the page that did not answer.</summary>
    public IReadOnlyList<string> Missing { get; init => field = value ?? []; } = [];
}

internal sealed record RemoteNames : RemoteAnswer
{
    public IReadOnlyList<string>? Streams { get; init; }
}

internal sealed record RemotePubAck : RemoteAnswer
{
    public string? Stream { get; init; }

    public string? Domain { get; init; }

    public ulong Seq { get; init; }
}

internal sealed record RemoteGet : RemoteAnswer
{
    public RemoteMessage? Message { get; init; }
}

internal sealed record RemoteMessage
{
    public string? Subject { get; init; }

    [JsonPropertyName("seq")]
    public ulong Sequence { get; init; }

    [JsonPropertyName("hdrs")]
    public byte[]? Headers { get; init; }

    public byte[]? Data { get; init; }

    public ExactTime Time { get; init; }

    public StoredMessage ToStored()
    {
        // The time was rounded up to a whole tick, and a copy keeps every nanosecond.
        var missing = Time.PartOfTick is { Length: > 0 } part ? 100 - int.Parse(part.PadRight(2, '0').AsSpan(0, 2), CultureInfo.InvariantCulture) : 0;
        return new(Sequence, UnixTime.ToNanoseconds(Time.Time) - missing, Subject ?? "", Headers ?? [], Data ?? []);
    }
}
