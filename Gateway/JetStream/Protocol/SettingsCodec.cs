using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Converts between JetStream's configurations and the settings of channels and consumers.</summary>
internal static class SettingsCodec
{
    /// <summary>The number that identifies this protocol in a consumer's settings.</summary>
    public const int Protocol = 1;

    /// <summary>
    /// Cache of parsed configurations, keyed by their JSON bytes for as long as those are in use. Every get of a message by its key needs a configuration.
    /// </summary>
    private static readonly ConditionalWeakTable<byte[], object?> Known = [];

    /// <summary>The ack wait where flow control acknowledges: a client that has missed messages resets the consumer.</summary>
    private static readonly TimeSpan NoRedelivery = TimeSpan.FromDays(36_500);

    public static StreamSettings ToSettings(StreamConfig config, string channel, long created) => new()
    {
        Name = config.Name,
        Channel = channel,
        Subjects = [.. config.Subjects],
        MaxMessages = Math.Max(0, config.MaxMessages),
        MaxBytes = Math.Max(0, config.MaxBytes),
        MaxAge = config.MaxAge,
        MaxMessagesPerSubject = Math.Max(0, config.MaxMessagesPerSubject),
        MaxMessageBytes = Math.Max(0, config.MaxMessageBytes),
        MaxConsumers = CountOf(config.MaxConsumers),
        DiscardsNew = config.Discard == DiscardPolicy.New,
        DiscardsNewPerSubject = config.DiscardNewPerSubject,
        Retention = (StreamRetention)config.Retention,
        DuplicateWindow = config.DuplicateWindow,
        Replicas = config.Replicas,
        FirstSequence = config.FirstSequence,
        IsSealed = config.Sealed,
        AllowsRollup = config.AllowRollup,
        Created = created,
        Config = ApiJson.Write(config),
        Republish = config.Republish is { Destination.Length: > 0 } republish
            ? new StreamRepublish(new SubjectMapping(republish.Source, republish.Destination), republish.HeadersOnly)
            : null,
        Mirror = config.Mirror?.ToOrigin(),
        Sources = [.. (config.Sources ?? []).Select(static source => source.ToOrigin())],
        Transform = config.SubjectTransform is { Destination.Length: > 0 } transform ? new SubjectMapping(transform.Source, transform.Destination) : null,
        AllowsTtl = config.AllowTtl,
        MarkerTtl = config.MarkerTtl,
        AllowsSchedules = config.AllowSchedules,
        IsCounter = config.IsCounter,
        IsCompressed = config.Compression == Compression.S2,
        Tags = config.Placement?.Tags?.ToArray(),
    };

    /// <summary>Whether a stream's configuration was stored by a version that dropped the fields of nats-server 2.11 and later.</summary>
    public static bool LacksFeatures(StreamSettings stream) => stream.Config.AsSpan().IndexOf("\"allow_msg_ttl\":"u8) < 0;

    /// <summary>A stream's configuration. A channel made by NATS Streaming clients has none, so one is derived from its limits.</summary>
    public static StreamConfig ConfigOf(StreamSettings stream) => Read<StreamConfig>(stream.Config) ?? new StreamConfig
    {
        Name = stream.Name,
        Subjects = stream.Subjects,
        MaxMessages = LimitOf(stream.MaxMessages),
        MaxBytes = LimitOf(stream.MaxBytes),
        MaxAge = stream.MaxAge,
        MaxMessagesPerSubject = -1,
        MaxMessageBytes = -1,
        MaxConsumers = stream.MaxConsumers == 0 ? -1 : stream.MaxConsumers,
        Replicas = stream.Replicas,
        AllowDirect = true,
        DenyDelete = true,
        DenyPurge = true,
        Metadata = new Dictionary<string, string>(StringComparer.Ordinal) { [ChannelMetadataKeys.Channel] = ChannelKey.Parse(stream.Channel).Name },
    };

    public static ConsumerSettings ToSettings(ConsumerConfig config, string name, string stream, long created) => new()
    {
        Name = name,
        Protocol = Protocol,
        Filters = [.. config.Filters.Where(static filter => filter != Grains.Interfaces.ChannelPattern.All)],
        Acks = config.AckPolicy switch { AckPolicy.None => ConsumerAcks.None, AckPolicy.Explicit => ConsumerAcks.Explicit, _ => ConsumerAcks.All },
        AckWait = config.AckPolicy == AckPolicy.FlowControl ? NoRedelivery : config.AckWait,
        Backoff = [.. config.RedeliveryWaits ?? []],
        MaxDeliveries = CountOf(config.MaxDeliveries),
        MaxPending = CountOf(config.MaxAckPending),
        Address = config.DeliverSubject ?? string.Empty,
        Start = config.DeliverPolicy switch
        {
            DeliverPolicy.Last => ConsumerStart.Last,
            DeliverPolicy.New => ConsumerStart.New,
            DeliverPolicy.ByStartTime => ConsumerStart.Time,
            DeliverPolicy.LastPerSubject => ConsumerStart.LastPerSubject,
            _ => ConsumerStart.Sequence,
        },
        StartAfter = config.StartSequence > 0 ? config.StartSequence - 1 : 0,
        StartTime = config.StartTime is { } start ? UnixTime.ToNanoseconds(start.Time) : 0,
        InactiveThreshold = config.InactiveThreshold > TimeSpan.Zero ? config.InactiveThreshold : TimeSpan.Zero,
        IsVolatile = config is { DurableName: null, AckPolicy: AckPolicy.None, MemoryStorage: true },
        MaxWaiting = CountOf(config.MaxWaiting),
        Created = created,
        Config = ApiJson.Write(config),
        Stream = stream,
        Heartbeat = config.IdleHeartbeat,
        HasFlowControl = config.FlowControl,
        SampledAcks = config.SampledPercent ?? 0,
        BytesPerSecond = (long)(config.RateLimitBits / 8),
        IsPaced = config.ReplayPolicy == ReplayPolicy.Original,
        TakesOver = config.Metadata?.GetValueOrDefault(ChannelMetadataKeys.TakesOver) ?? string.Empty,
        PausedUntil = config.PauseUntil is { } until ? Math.Max(0, UnixTime.ToNanoseconds(until.Time)) : 0,
        Priority = config.Priority ?? PullPriority.None,
        PinTimeout = config.PriorityTimeout,
    };

    public static ConsumerConfig ConfigOf(ConsumerSettings consumer) => Read<ConsumerConfig>(consumer.Config) ?? new();

    /// <summary>Parses a stored configuration; null if there is none.</summary>
    private static T? Read<T>(byte[] json)
        where T : class, new() =>
        json.Length == 0 ? null : (T?)Known.GetValue(json, static bytes => ApiJson.TryRead<T>(bytes, out var config) ? config : null);

    /// <summary>Converts a limit to an int; 0 for no limit. Larger limits are clamped, since no real count exceeds an int.</summary>
    private static int CountOf(long limit) => (int)Math.Clamp(limit, 0, int.MaxValue);

    private static long LimitOf(long limit) => limit == 0 ? -1 : limit;
}
