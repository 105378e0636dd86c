using System.Globalization;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using static Bayou.Gateway.JetStream.ApiErrors;

namespace Bayou.Gateway.JetStream;

/// <summary>Applies defaults to a consumer's configuration and finds its first error, in the words of nats-server.</summary>
internal static class ConsumerRules
{
    private const int DefaultMaxWaiting = 512;
    private const int DefaultMaxAckPending = 1000;
    private const int MaxDescriptionBytes = 4096;
    private const int MaxMetadataBytes = 128 * 1024;

    private static readonly TimeSpan DefaultAckWait = TimeSpan.FromSeconds(30);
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
        var current = request.Config.GivenName is { } name ? consumers.GetValueOrDefault(name) : null;
        var config = WithDefaults(current is null ? request.Config : request.Config with { PauseUntil = current.PauseUntil }, stream, limits);
        stored = config;
        if (((request.Pedantic ? CheckPedantic(request.Config, stream, limits) : null) ?? Check(config, stream, limits)) is { } error)
        {
            return error;
        }

        return (current, request.Action) switch
        {
            (null, ConsumerAction.Update) => ConsumerDoesNotExist,
            (null, _) when stream.MaxConsumers > 0 && consumers.Count >= stream.MaxConsumers => MaximumConsumersLimit,
            (null, _) => CheckWorkQueue(config, stream, consumers),
            (_, ConsumerAction.Create) when !config.IsSameAs(current) => ConsumerAlreadyExists,
            _ => CheckShare(config, stream, consumers) ?? (FindForbiddenChange(current, config) is { } reason ? ConsumerCreate(reason) : null),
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

    /// <summary>Whether a text may be the name of a priority group.</summary>
    public static bool IsGroupName(string name) => name.Length is > 0 and <= 16 && name.All(static c => char.IsAsciiLetterOrDigit(c) || "/_=-".Contains(c));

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
        { RedeliveryWaits: [var first, ..] } when first != (config.AckWait == TimeSpan.Zero ? DefaultAckWait : config.AckWait) =>
            Pedantic("first backoff value has to equal batch AckWait"),
        { MaxAckPending: 0 } when stream.ConsumerLimits.MaxAckPending > 0 => Pedantic("max_ack_pending must be set if it's configured in stream limits"),
        { InactiveThreshold.Ticks: 0 } when stream.ConsumerLimits.InactiveThreshold > TimeSpan.Zero =>
            Pedantic("inactive_threshold must be set if it's configured in stream limits"),
        { IsPush: false, MaxRequestBatch: 0 } when limits.MaxRequestBatch > 0 => Pedantic("max_request_batch must be set if it's JetStream limits are set"),
        { AckPolicy: AckPolicy.FlowControl, IsPush: true, FlowControl: false } => ConsumerAckFCRequiresFC,
        { AckPolicy: AckPolicy.FlowControl, IsPush: true } when config.IdleHeartbeat != AckHeartbeat =>
            StreamInvalidConfig("flow control ack policy heartbeat needs to be 1s"),
        _ => null,
    };

    private static ConsumerConfig WithDefaults(ConsumerConfig config, StreamConfig stream, JetStreamLimits limits)
    {
        config = config.AckPolicy == AckPolicy.FlowControl ? config with { FlowControl = true, IdleHeartbeat = AckHeartbeat } : config;
        var hasAcks = config.AckPolicy != AckPolicy.None;
        var inactiveThreshold = config.InactiveThreshold == TimeSpan.Zero ? stream.ConsumerLimits.InactiveThreshold : config.InactiveThreshold;
        return config with
        {
            MaxWaiting = config is { IsPush: false, MaxWaiting: 0 } ? DefaultMaxWaiting : config.MaxWaiting,
            AckWait = config.RedeliveryWaits is [var first, ..] ? first
                : config is { AckWait.Ticks: 0, AckPolicy: AckPolicy.All or AckPolicy.Explicit } ? DefaultAckWait
                : config.AckWait,
            MaxDeliveries = config.MaxDeliveries == 0 ? -1 : config.MaxDeliveries,
            MaxAckPending = config.MaxAckPending != 0 ? config.MaxAckPending
                : stream.ConsumerLimits.MaxAckPending != 0 ? stream.ConsumerLimits.MaxAckPending
                : !hasAcks ? 0
                : limits.MaxAckPending > 0 ? Math.Min(limits.MaxAckPending, DefaultMaxAckPending)
                : DefaultMaxAckPending,
            MaxRequestBatch = config is { IsPush: false, MaxRequestBatch: 0 } ? limits.MaxRequestBatch : config.MaxRequestBatch,
            InactiveThreshold = config.DurableName is null && inactiveThreshold <= TimeSpan.Zero ? DefaultInactiveThreshold : inactiveThreshold,
            PriorityTimeout = config is { Priority: PullPriority.PinnedClient, PriorityTimeout.Ticks: <= 0 } ? DefaultPinTimeout : config.PriorityTimeout,
        };
    }

    private static ApiError? Check(ConsumerConfig config, StreamConfig stream, JetStreamLimits limits) =>
        CheckReplicas(config, stream, limits)
        ?? CheckAcks(config)
        ?? CheckTexts(config)
        ?? (config.IsPush ? CheckPush(config, stream) : CheckPull(config, stream, limits))
        ?? (limits.MaxAckPending > 0 && config.MaxAckPending > limits.MaxAckPending ? ConsumerMaxPendingAckExcess(limits.MaxAckPending) : null)
        ?? CheckLimits(config, stream.ConsumerLimits)
        ?? CheckFilters(config)
        ?? (FindWrongStart(config) is { } reason ? ConsumerInvalidPolicy($"consumer delivery policy is deliver {reason}") : null)
        ?? CheckPriority(config);

    private static ApiError? CheckAcks(ConsumerConfig config) => config switch
    {
        _ when config.RedeliveryWaits?.Any(static wait => wait < TimeSpan.Zero) == true => ConsumerBackOffNegative,
        { AckWait.Ticks: < 0 } => ConsumerAckWaitNegative,
        { AckPolicy: not AckPolicy.FlowControl } => null,
        { IsPush: false } => ConsumerAckFCRequiresPush,
        { MaxAckPending: <= 0 } => ConsumerAckFCRequiresMaxAckPending,
        not { AckWait.Ticks: 0, RedeliveryWaits: null } => ConsumerAckFCRequiresNoAckWait,
        { MaxDeliveries: > 0 } => ConsumerAckFCRequiresNoMaxDeliver,
        _ => null,
    };

    private static ApiError? CheckPriority(ConsumerConfig config) => config switch
    {
        { Priority: null } => InvalidJsonBecause($"unknown priority policy: \"{config.PriorityPolicy}\""),
        { Priority: PullPriority.None, PriorityGroups: not null } => ConsumerPriorityGroupWithPolicyNone,
        { Priority: PullPriority.None } => config.PriorityTimeout > TimeSpan.Zero ? ConsumerPinnedTTLWithoutPriorityPolicyNone : null,
        { IsPush: true } => ConsumerPushWithPriorityGroup,
        { PriorityGroups: null } => ConsumerPriorityPolicyWithoutGroup,
        _ when config.PriorityGroups.Contains("") => ConsumerEmptyGroupName,
        _ => config.PriorityGroups.All(IsGroupName) ? null : ConsumerInvalidGroupName,
    };

    private static ApiError? CheckReplicas(ConsumerConfig config, StreamConfig stream, JetStreamLimits limits) => config switch
    {
        { Replicas: > 1 } when limits.MaxReplicas == 1 => StreamReplicasNotSupported,
        _ when config.Replicas > stream.Replicas => ConsumerReplicasExceedsStream,
        { Replicas: < 0 } => ReplicasCountCannotBeNegative,
        { Replicas: not 0 } when stream.Retention != RetentionPolicy.Limits && config.Replicas != stream.Replicas => ConsumerReplicasShouldMatchStream,
        _ => null,
    };

    private static ApiError? CheckTexts(ConsumerConfig config) => config switch
    {
        { DurableName: not null, Name: not null } when config.DurableName != config.Name => ConsumerCreateDurableAndNameMismatch,
        { GivenName: { } name } when !SubjectNames.IsName(name) => ConsumerBadDurableName,
        { GivenName: { } name } when Encoding.UTF8.GetByteCount(name) > SubjectNames.MaxNameBytes => ConsumerNameTooLong(SubjectNames.MaxNameBytes),
        _ when config.RedeliveryWaits is { } waits && config.MaxDeliveries != -1 && waits.Count > config.MaxDeliveries => ConsumerMaxDeliverBackoff,
        _ when Encoding.UTF8.GetByteCount(config.Description ?? "") > MaxDescriptionBytes => ConsumerDescriptionTooLong(MaxDescriptionBytes),
        _ when SubjectNames.CountBytes(config.Metadata) > MaxMetadataBytes => ConsumerMetadataLength("128KB"),
        { SampleFrequency: { } frequency } when !int.TryParse(frequency.TrimEnd('%'), NumberStyles.None, CultureInfo.InvariantCulture, out _) =>
            ConsumerInvalidSampling($"\"{frequency}\" is no percentage"),
        _ => null,
    };

    private static ApiError? CheckPush(ConsumerConfig config, StreamConfig stream) => config switch
    {
        _ when !SubjectNames.IsLiteral(config.DeliverSubject!) => ConsumerDeliverToWildcards,
        _ when !SubjectNames.IsSubject(config.DeliverSubject!) => ConsumerInvalidDeliverSubject,
        _ when stream.Subjects.Any(subject => ChannelPattern.Matches(subject, config.DeliverSubject!)) => ConsumerDeliverCycle,
        { MaxWaiting: not 0 } => ConsumerPushMaxWaiting,
        { MaxAckPending: > 0, AckPolicy: AckPolicy.None } => ConsumerMaxPendingAckPolicyRequired,
        _ when config.IdleHeartbeat > TimeSpan.Zero && config.IdleHeartbeat < ShortestHeartbeat => ConsumerSmallHeartbeat,
        { FlowControl: true } when config.IdleHeartbeat == TimeSpan.Zero => ConsumerWithFlowControlNeedsHeartbeats,
        { Direct: true, DurableName: not null } => ConsumerDirectRequiresEphemeral,
        _ => null,
    };

    private static ApiError? CheckPull(ConsumerConfig config, StreamConfig stream, JetStreamLimits limits) => config switch
    {
        { AckPolicy: AckPolicy.None } when stream.Retention == RetentionPolicy.WorkQueue => ConsumerPullRequiresAck,
        { RateLimitBits: > 0 } => ConsumerPullWithRateLimit,
        { MaxWaiting: < 0 } => ConsumerMaxWaitingNegative,
        _ when config.IdleHeartbeat > TimeSpan.Zero => ConsumerHBRequiresPush,
        { FlowControl: true } => ConsumerFCRequiresPush,
        { MaxRequestBatch: < 0 } => ConsumerMaxRequestBatchNegative,
        _ when config.MaxRequestExpires != TimeSpan.Zero && config.MaxRequestExpires < ShortestExpiry => ConsumerMaxRequestExpiresToSmall,
        _ when limits.MaxRequestBatch > 0 && config.MaxRequestBatch > limits.MaxRequestBatch => ConsumerMaxRequestBatchExceeded(limits.MaxRequestBatch),
        { Direct: true } => ConsumerDirectRequiresPush,
        _ => null,
    };

    private static ApiError? CheckFilters(ConsumerConfig config) => config switch
    {
        { FilterSubject: not null, FilterSubjects: not null } => ConsumerDuplicateFilterSubjects,
        _ when config.Filters.Contains("") => ConsumerEmptyFilter,
        _ when !config.Filters.All(SubjectNames.IsSubject) => StreamInvalidConfig("invalid subject"),
        _ when SubjectNames.FindOverlap(config.Filters) is not null => ConsumerOverlappingSubjectFilters,
        _ => null,
    };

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
        _ when stream.Retention != RetentionPolicy.WorkQueue || config.Direct => null,
        { AckPolicy: AckPolicy.None or AckPolicy.All } => ConsumerWQRequiresExplicitAck,
        { Filters: [] } when consumers.Count > 0 => ConsumerWQMultipleUnfiltered,
        _ when CheckShare(config, stream, consumers) is { } error => error,
        { DeliverPolicy: not DeliverPolicy.All } => ConsumerWQConsumerNotDeliverAll,
        _ => null,
    };

    private static ApiError? CheckShare(ConsumerConfig config, StreamConfig stream, IReadOnlyDictionary<string, ConsumerConfig> consumers) =>
        stream.Retention == RetentionPolicy.WorkQueue
            && consumers.Any(other => other.Key != config.GivenName && SubjectNames.Overlap(Share(config), Share(other.Value)))
            ? ConsumerWQConsumerNotUnique
            : null;

    private static IReadOnlyList<string> Share(ConsumerConfig config) => config.Filters is { Count: > 0 } filters ? filters : [ChannelPattern.All];

    private static string? FindForbiddenChange(ConsumerConfig current, ConsumerConfig changed) => changed switch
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
        _ => null,
    };
}
