using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>Applies defaults to a consumer's configuration and finds its first error, in the order and the words of nats-server.</summary>
internal static class ConsumerRules
{
    private const int DefaultMaxWaiting = 512;
    private const int DefaultMaxAckPending = 1000;
    private const int MaxDescriptionBytes = 4096;
    private const int MaxMetadataBytes = 128 * 1024;

    private static readonly TimeSpan DefaultInactiveThreshold = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DefaultPinTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan AckHeartbeat = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShortestHeartbeat = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ShortestExpiry = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// Checks a request to create or update a consumer. <paramref name="consumers"/> holds the existing consumer of that name, and the others only for some
    /// work queues: rules about all consumers are the leader's job. If there is no error, <paramref name="stored"/> is the configuration to store.
    /// </summary>
    public static ApiError? Settle(
        ConsumerCreateRequest request,
        StreamConfig stream,
        IReadOnlyDictionary<string, ConsumerConfig> consumers,
        JetStreamLimits limits,
        out ConsumerConfig stored)
    {
        // Earlier versions stored values that are now normalised, and that must not count as a change.
        var found = request.Config.GivenName is { } name ? consumers.GetValueOrDefault(name) : null;
        var current = found is null ? null : Normalise(found);
        var config = WithDefaults(Normalise(request.Config), stream, limits, request.Pedantic);
        config = current is null ? config : config with
        {
            PauseUntil = current.PauseUntil,
            StartTime = config.StartTime?.Time == current.StartTime?.Time ? current.StartTime : config.StartTime,
        };

        // A consumer that was made to last does not begin to expire because an update leaves out its durable name.
        var isEphemeral = config.DurableName is null && current is null or { DurableName: null, InactiveThreshold.Ticks: > 0 };
        stored = isEphemeral && config.InactiveThreshold <= TimeSpan.Zero ? config with { InactiveThreshold = DefaultInactiveThreshold } : config;

        // The leader recognises a repeated request by its bytes.
        stored = current is not null && request.Action == ConsumerAction.Create && Normalise(stored).IsSameAs(current) ? found! : stored;

        // Earlier versions took flow control with a negative heartbeat, and an update can change neither.
        var judged = current is { FlowControl: true, IdleHeartbeat.Ticks: 0 } ? config with { FlowControl = false } : config;
        if (((request.Pedantic ? CheckPedantic(request.Config, stream, limits) : null) ?? Check(judged, stream, limits)) is { } error)
        {
            return error;
        }

        return (current, request.Action) switch
        {
            (null, ConsumerAction.Update) => ConsumerDoesNotExist,
            (null, _) when stream.MaxConsumers > 0 && consumers.Count >= stream.MaxConsumers => MaximumConsumersLimit,
            (null, _) => CheckWorkQueue(config, stream, consumers)
                ?? (Encoding.UTF8.GetByteCount(config.GivenName ?? "") > SubjectNames.MaxNameBytes ? ConsumerNameTooLong(SubjectNames.MaxNameBytes) : null),

            // A single nats-server compares before it fills in the threshold of an ephemeral consumer, and a cluster afterwards.
            (_, ConsumerAction.Create) when !Normalise(limits.MaxReplicas == 1 ? config : stored).IsSameAs(current) => ConsumerAlreadyExists,
            _ => CheckShare(config, stream, consumers) ?? (FindForbiddenChange(current, config, stream) is { } why ? ConsumerCreate(why) : null),
        };
    }

    /// <summary>Returns an error if a consumer exceeds its stream's consumer limits.</summary>
    public static ApiError? CheckLimits(ConsumerConfig config, ConsumerLimits limits) => config switch
    {
        _ when limits.MaxAckPending > 0 && config.MaxAckPending > limits.MaxAckPending => ConsumerMaxPendingAckExcess(limits.MaxAckPending),
        _ when limits.InactiveThreshold > TimeSpan.Zero && config.InactiveThreshold > limits.InactiveThreshold =>
            ConsumerInactiveThresholdExcess(GoFormat.Duration(limits.InactiveThreshold)),
        _ => null,
    };

    /// <summary>Refuses a pedantic request whose values would be corrected, or taken from a limit.</summary>
    private static ApiError? CheckPedantic(ConsumerConfig config, StreamConfig stream, JetStreamLimits limits) => config switch
    {
        { MaxDeliveries: < -1 } => Pedantic("max_deliver must be set to -1"),
        { MaxWaiting: < 0 } => Pedantic("max_waiting must not be negative"),
        { MaxAckPending: < -1 } => Pedantic("max_ack_pending must be set to -1"),
        { MaxRequestBatch: < 0 } => Pedantic("max_batch must not be negative"),
        { MaxRequestExpires.Ticks: < 0 } => Pedantic("max_expires must not be negative"),
        { MaxRequestBytes: < 0 } => Pedantic("max_bytes must not be negative"),
        { IdleHeartbeat.Ticks: < 0 } => Pedantic("idle_heartbeat must not be negative"),
        { InactiveThreshold.Ticks: < 0 } => Pedantic("inactive_threshold must not be negative"),
        { PriorityTimeout.Ticks: < 0 } => Pedantic("priority_timeout must not be negative"),
        { RedeliveryWaits: [var first, ..] } when first != AckWaitOf(config) => Pedantic("first backoff value has to equal batch AckWait"),
        { MaxAckPending: 0 } when stream.ConsumerLimits.MaxAckPending > 0 => Pedantic("max_ack_pending must be set if it's configured in stream limits"),
        { InactiveThreshold.Ticks: 0 } when stream.ConsumerLimits.InactiveThreshold > TimeSpan.Zero =>
            Pedantic("inactive_threshold must be set if it's configured in stream limits"),
        { IsPush: false, MaxRequestBatch: 0 } when limits.MaxRequestBatch > 0 => Pedantic("max_request_batch must be set if it's JetStream limits are set"),
        _ => null,
    };

    /// <summary>Replaces negative values that mean nothing, and gives a durable consumer its name in both fields.</summary>
    private static ConsumerConfig Normalise(ConsumerConfig config) => config with
    {
        Name = config.Name ?? config.DurableName,
        MaxDeliveries = config.MaxDeliveries > 0 ? config.MaxDeliveries : -1,
        MaxWaiting = Math.Max(0, config.MaxWaiting),
        MaxAckPending = Math.Max(-1, config.MaxAckPending),
        MaxRequestBatch = Math.Max(0, config.MaxRequestBatch),
        MaxRequestExpires = NotNegative(config.MaxRequestExpires),
        MaxRequestBytes = Math.Max(0, config.MaxRequestBytes),
        IdleHeartbeat = NotNegative(config.IdleHeartbeat),
        InactiveThreshold = NotNegative(config.InactiveThreshold),
        PriorityTimeout = NotNegative(config.PriorityTimeout),
    };

    private static TimeSpan NotNegative(TimeSpan duration) => duration < TimeSpan.Zero ? TimeSpan.Zero : duration;

    private static TimeSpan AckWaitOf(ConsumerConfig config) =>
        config is { AckWait.Ticks: 0, AckPolicy: AckPolicy.All or AckPolicy.Explicit } ? ConsumerSettings.DefaultAckWait : config.AckWait;

    private static ConsumerConfig WithDefaults(ConsumerConfig config, StreamConfig stream, JetStreamLimits limits, bool isPedantic)
    {
        config = config.AckPolicy == AckPolicy.FlowControl && !isPedantic ? config with { FlowControl = true, IdleHeartbeat = AckHeartbeat } : config;
        var hasAcks = config.AckPolicy != AckPolicy.None;
        return config with
        {
            MaxWaiting = config is { IsPush: false, MaxWaiting: 0 } ? DefaultMaxWaiting : config.MaxWaiting,
            AckWait = config.RedeliveryWaits is [var first, ..] ? first : AckWaitOf(config),
            MaxAckPending = config.MaxAckPending != 0 ? config.MaxAckPending
                : stream.ConsumerLimits.MaxAckPending != 0 ? stream.ConsumerLimits.MaxAckPending
                : !hasAcks ? 0
                : limits.MaxAckPending > 0 ? Math.Min(limits.MaxAckPending, DefaultMaxAckPending)
                : DefaultMaxAckPending,
            MaxRequestBatch = config is { IsPush: false, MaxRequestBatch: 0 } ? limits.MaxRequestBatch : config.MaxRequestBatch,
            InactiveThreshold = config.InactiveThreshold == TimeSpan.Zero ? stream.ConsumerLimits.InactiveThreshold : config.InactiveThreshold,
            PriorityTimeout = config is { Priority: PullPriority.PinnedClient, PriorityTimeout.Ticks: <= 0 } ? DefaultPinTimeout : config.PriorityTimeout,
        };
    }

    private static ApiError? Check(ConsumerConfig config, StreamConfig stream, JetStreamLimits limits) =>
        (config.Name is { } name && !SubjectNames.IsName(name) ? StreamInvalidConfig($"consumer name can not contain {SubjectNames.Forbidden}") : null)
        ?? CheckReplicas(config, stream)
        ?? CheckAcks(config)
        ?? (Encoding.UTF8.GetByteCount(config.Description ?? "") > MaxDescriptionBytes ? ConsumerDescriptionTooLong(MaxDescriptionBytes) : null)
        ?? (config.IsPush ? CheckPush(config, stream) : CheckPull(config, stream, limits))
        ?? (limits.MaxAckPending > 0 && config.MaxAckPending > limits.MaxAckPending ? ConsumerMaxPendingAckExcess(limits.MaxAckPending) : null)
        ?? CheckLimits(config, stream.ConsumerLimits)
        ?? CheckDirect(config)
        ?? CheckFilters(config)
        ?? (FindWrongStart(config) is { } reason ? ConsumerInvalidPolicy($"consumer delivery policy is deliver {reason}") : null)
        ?? CheckOptions(config)
        ?? CheckPriority(config);

    private static ApiError? CheckAcks(ConsumerConfig config) => config switch
    {
        _ when config.RedeliveryWaits?.Any(static wait => wait < TimeSpan.Zero) == true => ConsumerBackOffNegative,
        { AckWait.Ticks: < 0 } => ConsumerAckWaitNegative,
        { AckPolicy: not AckPolicy.FlowControl } =>
            config.MaxDeliveries > 0 && config.RedeliveryWaits?.Count > config.MaxDeliveries ? ConsumerMaxDeliverBackoff : null,
        { IsPush: false } => ConsumerAckFCRequiresPush,
        { FlowControl: false } => ConsumerAckFCRequiresFC,
        _ when config.IdleHeartbeat != AckHeartbeat => StreamInvalidConfig("flow control ack policy heartbeat needs to be 1s"),
        { MaxAckPending: <= 0 } => ConsumerAckFCRequiresMaxAckPending,
        not { AckWait.Ticks: 0, RedeliveryWaits: null } => ConsumerAckFCRequiresNoAckWait,
        { MaxDeliveries: > 0 } => ConsumerAckFCRequiresNoMaxDeliver,
        _ => null,
    };

    private static ApiError? CheckPriority(ConsumerConfig config) => config switch
    {
        { Priority: PullPriority.None, PriorityGroups: not null } => ConsumerPriorityGroupWithPolicyNone,
        { Priority: PullPriority.None } => config.PriorityTimeout > TimeSpan.Zero ? ConsumerPinnedTTLWithoutPriorityPolicyNone : null,
        { IsPush: true } => ConsumerPushWithPriorityGroup,
        { PriorityGroups: null } => ConsumerPriorityPolicyWithoutGroup,
        _ => config.PriorityGroups.FirstOrDefault(static group => !SubjectNames.IsGroupName(group)) switch
        {
            null => null,
            "" => ConsumerEmptyGroupName,
            _ => ConsumerInvalidGroupName,
        },
    };

    private static ApiError? CheckReplicas(ConsumerConfig config, StreamConfig stream) => config switch
    {
        _ when config.Replicas > stream.Replicas => ConsumerReplicasExceedsStream,
        { Replicas: < 0 } => ReplicasCountCannotBeNegative,
        { Replicas: not 0 } when stream.Retention != RetentionPolicy.Limits && config.Replicas != stream.Replicas => ConsumerReplicasShouldMatchStream,
        _ => null,
    };

    private static ApiError? CheckDirect(ConsumerConfig config) => config switch
    {
        { Direct: true, IsPush: false } => ConsumerDirectRequiresPush,
        { Direct: true, DurableName: not null } => ConsumerDirectRequiresEphemeral,
        _ => null,
    };

    private static ApiError? CheckOptions(ConsumerConfig config) => config switch
    {
        { SampleFrequency: { } frequency, SampledPercent: null } => ConsumerInvalidSampling($"\"{frequency}\" is no percentage"),
        { FlowControl: true, IdleHeartbeat.Ticks: 0 } => ConsumerWithFlowControlNeedsHeartbeats,
        { DurableName: not null } when config.DurableName != config.Name => ConsumerCreateDurableAndNameMismatch,
        _ when SubjectNames.CountBytes(config.Metadata) > MaxMetadataBytes => ConsumerMetadataLength("128KB"),
        _ => null,
    };

    private static ApiError? CheckPush(ConsumerConfig config, StreamConfig stream) => config switch
    {
        _ when !SubjectNames.IsLiteral(config.DeliverSubject!) => ConsumerDeliverToWildcards,
        _ when !SubjectNames.IsSubject(config.DeliverSubject!) => ConsumerInvalidDeliverSubject,
        _ when stream.Subjects.Any(subject => Wildcards.Covers(subject, config.DeliverSubject!)) => ConsumerDeliverCycle,
        { MaxWaiting: not 0 } => ConsumerPushMaxWaiting,
        { MaxAckPending: > 0, AckPolicy: AckPolicy.None } => ConsumerMaxPendingAckPolicyRequired,
        _ when config.IdleHeartbeat > TimeSpan.Zero && config.IdleHeartbeat < ShortestHeartbeat => ConsumerSmallHeartbeat,
        _ => null,
    };

    private static ApiError? CheckPull(ConsumerConfig config, StreamConfig stream, JetStreamLimits limits) => config switch
    {
        { AckPolicy: AckPolicy.None } when stream.Retention == RetentionPolicy.WorkQueue => ConsumerPullRequiresAck,
        { RateLimitBits: > 0 } => ConsumerPullWithRateLimit,
        _ when config.IdleHeartbeat > TimeSpan.Zero => ConsumerHBRequiresPush,
        { FlowControl: true } => ConsumerFCRequiresPush,
        _ when config.MaxRequestExpires != TimeSpan.Zero && config.MaxRequestExpires < ShortestExpiry => ConsumerMaxRequestExpiresToSmall,
        _ when limits.MaxRequestBatch > 0 && config.MaxRequestBatch > limits.MaxRequestBatch => ConsumerMaxRequestBatchExceeded(limits.MaxRequestBatch),
        _ => null,
    };

    private static ApiError? CheckFilters(ConsumerConfig config) => config switch
    {
        { FilterSubject: not null, FilterSubjects: not null } => ConsumerDuplicateFilterSubjects,
        _ when config.Filters.Contains("") => ConsumerEmptyFilter,
        _ => CheckEachFilter(config.Filters),
    };

    private static ApiError? CheckEachFilter(IReadOnlyList<string> filters)
    {
        var list = filters.Count > 1 ? new PatternList(filters) : null;
        return filters
            .Select((filter, index) => !SubjectNames.IsSubject(filter) ? StreamInvalidConfig("invalid subject")
                : list?.IsCovered(index) == true ? ConsumerOverlappingSubjectFilters
                : null)
            .FirstOrDefault(static error => error is not null);
    }

    private static string? FindWrongStart(ConsumerConfig config) => config switch
    {
        { DeliverPolicy: DeliverPolicy.ByStartSequence, StartSequence: 0 } => "by start sequence, but optional start sequence is not set",
        { DeliverPolicy: DeliverPolicy.ByStartSequence, StartTime: not null } => "by start sequence, but optional start time is also set",
        { DeliverPolicy: DeliverPolicy.ByStartTime, StartTime: null } => "by start time, but optional start time is not set",
        { DeliverPolicy: DeliverPolicy.ByStartTime, StartSequence: > 0 } => "by start time, but optional start start sequence is also set",
        { DeliverPolicy: DeliverPolicy.ByStartSequence or DeliverPolicy.ByStartTime } => null,
        { StartSequence: > 0 } => $"{NameOf(config.DeliverPolicy)}, but optional start sequence is also set",
        { StartTime: not null } => $"{NameOf(config.DeliverPolicy)}, but optional start time is also set",
        { DeliverPolicy: DeliverPolicy.LastPerSubject, Filters: [] } => "last per subject, but optional filter subject is not set",
        _ => null,
    };

    private static string NameOf(DeliverPolicy policy) => policy switch
    {
        DeliverPolicy.All => "all",
        DeliverPolicy.Last => "last",
        DeliverPolicy.New => "new",
        _ => "last per subject",
    };

    /// <summary>In a work queue each message has one consumer, which acknowledges it.</summary>
    private static ApiError? CheckWorkQueue(ConsumerConfig config, StreamConfig stream, IReadOnlyDictionary<string, ConsumerConfig> consumers) => config switch
    {
        _ when stream.Retention != RetentionPolicy.WorkQueue || config.Direct || config is { Sourcing: true, AckPolicy: AckPolicy.FlowControl } => null,
        { AckPolicy: AckPolicy.None or AckPolicy.All } => ConsumerWQRequiresExplicitAck,
        { DeliverPolicy: not DeliverPolicy.All } => ConsumerWQConsumerNotDeliverAll,
        { Filters: [] } when consumers.Count > 0 => ConsumerWQMultipleUnfiltered,
        _ => CheckShare(config, stream, consumers),
    };

    private static ApiError? CheckShare(ConsumerConfig config, StreamConfig stream, IReadOnlyDictionary<string, ConsumerConfig> consumers) =>
        stream.Retention == RetentionPolicy.WorkQueue
            && consumers.Any(other => other.Key != config.GivenName && SubjectNames.Overlap(Share(config), Share(other.Value)))
            ? ConsumerWQConsumerNotUnique
            : null;

    private static IReadOnlyList<string> Share(ConsumerConfig config) => config.Filters is { Count: > 0 } filters ? filters : [ChannelPattern.All];

    private static string? FindForbiddenChange(ConsumerConfig current, ConsumerConfig changed, StreamConfig stream) => changed switch
    {
        _ when changed.DeliverPolicy != current.DeliverPolicy => "deliver policy can not be updated",
        _ when changed.MemoryStorage != current.MemoryStorage => "storage type can not be updated",
        _ when changed.StartSequence != current.StartSequence => "start sequence can not be updated",
        _ when changed.StartTime != current.StartTime => "start time can not be updated",
        _ when changed.AckPolicy != current.AckPolicy => "ack policy can not be updated",
        _ when changed.ReplayPolicy != current.ReplayPolicy => "replay policy can not be updated",
        _ when changed.IdleHeartbeat != current.IdleHeartbeat => "heart beats can not be updated",
        _ when changed.FlowControl != current.FlowControl => "flow control can not be updated",
        { IsPush: true } when !current.IsPush => "can not update pull consumer to push based",
        { IsPush: false } when current.IsPush => "can not update push consumer to pull based",
        _ when changed.MaxWaiting != current.MaxWaiting => "max waiting can not be updated",

        // Its position is in no log, so it would not outlive its leader as a replicated consumer does.
        _ when stream.Replicas > 1 && SettingsCodec.IsVolatile(current) && changed is { Replicas: > 1 } or { Replicas: not 1, DurableName: not null } =>
            "an ephemeral consumer in memory without acks can not be updated to a replicated one",
        _ => null,
    };
}
