using System.Globalization;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Bayou.Import.Blocks;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>The creation time, which a <c>meta.inf</c> file holds beside the configuration.</summary>
internal sealed record CreationTime
{
    [JsonPropertyName("Created")]
    public DateTimeOffset Created { get; init; }
}

/// <summary>A NATS Streaming channel in the backup of its stream. nats-server ignores this file.</summary>
internal sealed record ArchivedChannel
{
    public const string File = "channel.json";

    public string Name { get; init => field = value ?? ""; } = "";

    /// <inheritdoc cref="StreamSettings.IsCapturing"/>
    public bool IsCapturing { get; init; }

    public MirroredDurable[] Durables { get; init => field = value ?? []; } = [];
}

/// <summary>The file of a backup with the state that a stream has beside its messages. nats-server and earlier versions ignore it.</summary>
internal sealed record ArchivedMemory
{
    public const string File = "memory.json";

    public SourceOffset[] Sources { get; init => field = value ?? []; } = [];

    /// <inheritdoc cref="StreamMemory.Cluster"/>
    public Guid Cluster { get; init; }

    public NextFiring[] Schedules { get; init => field = value ?? []; } = [];

    /// <inheritdoc cref="Protocol.OwnWindow"/>
    public bool? OwnWindow { get; init; }

    public bool IsValid =>
        Array.TrueForAll(Sources, static place => place is { Source.Length: > 0, Sequence: < long.MaxValue } || OriginGroups.IsForgotten(place))
        && Array.TrueForAll(Schedules, static firing => firing is not null);

    public static InvalidDataException Damaged() => new("the memory of the stream is damaged");
}

/// <summary>A file of a backup with ids that publishers may repeat, although their messages are gone. nats-server and earlier versions ignore it.</summary>
internal sealed record ArchivedIds
{
    public const string Folder = "ids/";

    public GoneId[] Ids { get; init => field = value ?? []; } = [];

    public bool IsValid => Array.TrueForAll(Ids, static gone => gone is { Id: { } id } && !id.AsSpan().ContainsAny("\r\n"u8));
}

/// <summary>The payload of a consumer's entry.</summary>
internal sealed record ArchiveConsumer
{
    public ConsumerConfig Config { get; init => field = value ?? new(); } = new();

    public ArchiveConsumerState State { get; init => field = value ?? new(); } = new();
}

internal sealed record ArchiveConsumerState
{
    public SequenceInfo AckFloor { get; init => field = value ?? new(); } = new();

    public SequenceInfo Delivered { get; init => field = value ?? new(); } = new();

    /// <summary>By sequence. A cluster lists none, and has its floor of acks as the last delivery.</summary>
    public Dictionary<string, ArchivePending?>? Pending { get; init; }

    /// <summary>Delivery counts by sequence. One below the floor of acks marks a message that was given up.</summary>
    public Dictionary<string, ulong>? Redelivered { get; init; }

    /// <summary>The file that earlier versions of nats-server put into a backup for this state.</summary>
    public byte[] ToFile()
    {
        var file = new ConsumerFile
        {
            AckedDeliveries = AckFloor.Consumer,
            AckedSequence = AckFloor.Stream,
            Deliveries = Math.Max(AckFloor.Consumer, Delivered.Consumer),
            LastSent = Math.Max(AckFloor.Stream, Delivered.Stream),
        };
        foreach (var (sequence, pending) in BySequence(Pending))
        {
            file.Pending.Add(sequence);
            file.WaitsBegun[sequence] = (pending?.Timestamp ?? 0) / 1_000_000_000;
        }

        foreach (var (sequence, count) in BySequence(Redelivered))
        {
            file.Redeliveries[sequence] = count;
        }

        return file.Write();
    }

    private static IEnumerable<(ulong Sequence, T Value)> BySequence<T>(Dictionary<string, T>? listed) => (listed ?? []).Select(static one =>
        (ulong.TryParse(one.Key, CultureInfo.InvariantCulture, out var sequence) ? sequence : throw new InvalidDataException("a consumer is damaged"),
            one.Value));
}

/// <param name="Timestamp">When the ack wait of a message began, in Unix nanoseconds.</param>
internal sealed record ArchivePending([property: JsonPropertyName("Timestamp")] long Timestamp);
