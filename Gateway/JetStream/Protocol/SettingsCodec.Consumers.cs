using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Riok.Mapperly.Abstractions;

namespace Bayou.Gateway.JetStream.Protocol;

internal static partial class SettingsCodec
{
    /// <summary>The ack wait where flow control acknowledges: a client that has missed messages resets the consumer.</summary>
    private static readonly TimeSpan NoRedelivery = TimeSpan.FromDays(36_500);

    [MapValue(nameof(ConsumerSettings.Protocol), Protocol)]
    [MapProperty(nameof(ConsumerConfig.IdleHeartbeat), nameof(ConsumerSettings.Heartbeat))]
    [MapProperty(nameof(ConsumerConfig.FlowControl), nameof(ConsumerSettings.HasFlowControl))]
    [MapProperty(nameof(ConsumerConfig.PriorityTimeout), nameof(ConsumerSettings.PinTimeout))]
    [MapProperty(nameof(ConsumerConfig.MaxDeliveries), nameof(ConsumerSettings.MaxDeliveries), Use = nameof(CountOf))]
    [MapProperty(nameof(ConsumerConfig.MaxAckPending), nameof(ConsumerSettings.MaxPending), Use = nameof(CountOf))]
    [MapProperty(nameof(ConsumerConfig.MaxWaiting), nameof(ConsumerSettings.MaxWaiting), Use = nameof(CountOf))]
    [MapProperty(nameof(ConsumerConfig.Filters), nameof(ConsumerSettings.Filters), Use = nameof(FiltersOf))]
    [MapProperty(nameof(ConsumerConfig.AckPolicy), nameof(ConsumerSettings.Acks), Use = nameof(AcksOf))]
    [MapProperty(nameof(ConsumerConfig.RedeliveryWaits), nameof(ConsumerSettings.Backoff), Use = nameof(BackoffOf))]
    [MapProperty(nameof(ConsumerConfig.DeliverSubject), nameof(ConsumerSettings.Address), Use = nameof(AddressOf))]
    [MapProperty(nameof(ConsumerConfig.DeliverPolicy), nameof(ConsumerSettings.Start), Use = nameof(StartOf))]
    [MapProperty(nameof(ConsumerConfig.StartSequence), nameof(ConsumerSettings.StartAfter), Use = nameof(Before))]
    [MapProperty(nameof(ConsumerConfig.StartTime), nameof(ConsumerSettings.StartTime), Use = nameof(NanosecondsOf))]
    [MapProperty(nameof(ConsumerConfig.InactiveThreshold), nameof(ConsumerSettings.InactiveThreshold), Use = nameof(ThresholdOf))]
    [MapProperty(nameof(ConsumerConfig.SampledPercent), nameof(ConsumerSettings.SampledAcks), Use = nameof(PercentOf))]
    [MapProperty(nameof(ConsumerConfig.RateLimitBits), nameof(ConsumerSettings.BytesPerSecond), Use = nameof(BytesOf))]
    [MapProperty(nameof(ConsumerConfig.ReplayPolicy), nameof(ConsumerSettings.IsPaced), Use = nameof(IsPaced))]
    [MapProperty(nameof(ConsumerConfig.Metadata), nameof(ConsumerSettings.TakesOver), Use = nameof(DurableOf))]
    [MapProperty(nameof(ConsumerConfig.PauseUntil), nameof(ConsumerSettings.PausedUntil), Use = nameof(EndOfPause))]
    [MapProperty(nameof(ConsumerConfig.Priority), nameof(ConsumerSettings.Priority), Use = nameof(PriorityOf))]
    [MapPropertyFromSource(nameof(ConsumerSettings.AckWait), Use = nameof(AckWaitOf))]
    [MapPropertyFromSource(nameof(ConsumerSettings.IsVolatile), Use = nameof(IsVolatile))]
    [MapPropertyFromSource(nameof(ConsumerSettings.Config), Use = nameof(ConsumerJson))]
    [MapPropertyFromSource(nameof(ConsumerSettings.OrderBy), Use = nameof(OrderOf))]
    [MapPropertyFromSource(nameof(ConsumerSettings.MaxHeld), Use = nameof(MaxHeldOf))]
    [MapPropertyFromSource(nameof(ConsumerSettings.DeadLetters), Use = nameof(DeadLettersOf))]
    [MapPropertyFromSource(nameof(ConsumerSettings.KeyWaits), Use = nameof(KeyWaits))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.DeadLettersChoice))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.StartDeliveries))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.StartProgress))]
    [MapperIgnoreTarget(nameof(ConsumerSettings.Replaces))]
    public static partial ConsumerSettings ToSettings(ConsumerConfig config, string name, string stream, long created);

    /// <summary>
    /// Whether a new consumer keeps its position only at the leader. That is safe only for ordered consumers, watchers and copying servers, which notice a gap
    /// and begin again. The libraries give the pushing ones a single delivery, and the pulling ones a single replica.
    /// </summary>
    public static bool IsVolatile(ConsumerConfig config) => config is { DurableName: null, AckPolicy: AckPolicy.None, MemoryStorage: true, Replicas: <= 1 }
        and ({ MaxDeliveries: 1 } or { IsPush: false, Replicas: 1 } or { Direct: true });

    private static string[] FiltersOf(IReadOnlyList<string> filters) => [.. filters.Where(static filter => filter != ChannelPattern.All)];

    private static ConsumerAcks AcksOf(AckPolicy policy) =>
        policy switch { AckPolicy.None => ConsumerAcks.None, AckPolicy.Explicit => ConsumerAcks.Explicit, _ => ConsumerAcks.All };

    private static TimeSpan[] BackoffOf(IReadOnlyList<TimeSpan>? waits) => [.. waits ?? []];

    private static string AddressOf(string? subject) => subject ?? string.Empty;

    private static ConsumerStart StartOf(DeliverPolicy policy) => policy switch
    {
        DeliverPolicy.Last => ConsumerStart.Last,
        DeliverPolicy.New => ConsumerStart.New,
        DeliverPolicy.ByStartTime => ConsumerStart.Time,
        DeliverPolicy.LastPerSubject => ConsumerStart.LastPerSubject,
        _ => ConsumerStart.Sequence,
    };

    private static ulong Before(ulong sequence) => sequence > 0 ? sequence - 1 : 0;

    private static long NanosecondsOf(ExactTime? time) => time is { } given ? UnixTime.ToNanoseconds(given.Time) : 0;

    private static TimeSpan ThresholdOf(TimeSpan threshold) => threshold > TimeSpan.Zero ? threshold : TimeSpan.Zero;

    private static int PercentOf(int? percent) => percent ?? 0;

    private static long BytesOf(ulong bits) => (long)(bits / 8);

    private static bool IsPaced(ReplayPolicy policy) => policy == ReplayPolicy.Original;

    private static string DurableOf(IReadOnlyDictionary<string, string>? metadata) => metadata?.GetValueOrDefault(ChannelMetadataKeys.TakesOver) ?? "";

    private static long EndOfPause(ExactTime? until) => Math.Max(0, NanosecondsOf(until));

    private static PullPriority PriorityOf(PullPriority? priority) => priority ?? PullPriority.None;

    private static TimeSpan AckWaitOf(ConsumerConfig config) => config.AckPolicy == AckPolicy.FlowControl ? NoRedelivery : config.AckWait;

    private static string OrderOf(ConsumerConfig config) => ConsumerMetadata.OrderOf(config);

    private static int MaxHeldOf(ConsumerConfig config) => ConsumerMetadata.MaxHeldOf(config);

    private static string DeadLettersOf(ConsumerConfig config) => ConsumerMetadata.DeadLettersOf(config);

    private static bool KeyWaits(ConsumerConfig config) => ConsumerMetadata.KeyWaits(config);

    private static byte[] ConsumerJson(ConsumerConfig config) => ApiJson.Write(config);
}
