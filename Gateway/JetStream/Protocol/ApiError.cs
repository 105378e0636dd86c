using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Why a request is refused: codes that clients compare, and a text for people.</summary>
/// <param name="Code">A status as in HTTP.</param>
/// <param name="ErrorCode">The error's number in nats-server.</param>
/// <param name="Description">The text that clients show; some clients match on it.</param>
internal sealed record ApiError(int Code, [property: JsonPropertyName("err_code")] int ErrorCode, string Description);

/// <summary>The errors that occur here, by the names in nats-server's <c>errors.json</c> without <c>JS</c>, <c>Err</c> and <c>F</c>.</summary>
internal static class ApiErrors
{
    /// <summary>Ends the description of a refusal for lack of zones.</summary>
    public const string LackOfZones = ", server tag not unique";

    public static readonly ApiError AccountResourcesExceeded = new(400, 10002, "resource limits exceeded for account");
    public static readonly ApiError BadRequest = new(400, 10003, "bad request");
    public static readonly ApiError ClusterNoPeers = new(400, 10005, "no suitable peers for placement");
    public static readonly ApiError ClusterNoZones = ClusterNoPeers with { Description = ClusterNoPeers.Description + LackOfZones };
    public static readonly ApiError ClusterNoStorage = new(400, 10005, "no suitable peers for placement, insufficient storage");
    public static readonly ApiError StreamStopped = new(500, 10118, "stream is offline: it has stopped after a fault of the server");
    public static readonly ApiError ClusterNotAvail = new(503, 10008, "JetStream system temporarily unavailable");
    public static readonly ApiError ConsumerNameExist = new(400, 10013, "consumer name already in use");
    public static readonly ApiError ConsumerNotFound = new(404, 10014, "consumer not found");
    public static readonly ApiError SnapshotDeliverSubjectInvalid = new(400, 10015, "deliver subject not valid");
    public static readonly ApiError StreamNameExistRestoreFailed = new(400, 10130, "stream name already in use, cannot restore");
    public static readonly ApiError ConsumerDurableNameNotMatchSubject = new(400, 10017, "consumer name in subject does not match durable name in request");
    public static readonly ApiError ConsumerDurableNameNotSet = new(400, 10018, "consumer expected to be durable but a durable name was not set");
    public static readonly ApiError ConsumerEphemeralWithDurableName =
        new(400, 10020, "consumer expected to be ephemeral but a durable name was set in request");
    public static readonly ApiError MirrorWithSources = new(400, 10031, "stream mirrors can not also contain other sources");
    public static readonly ApiError MirrorWithSubjects = new(400, 10034, "stream mirrors can not contain subjects");
    public static readonly ApiError ClusterUnSupportFeature = new(503, 10036, "not currently supported in clustered mode");
    public static readonly ApiError StreamMirrorNotUpdatable = new(400, 10055, "stream mirror configuration can not be updated");
    public static readonly ApiError SourceDuplicateDetected = new(400, 10140, "duplicate source configuration detected");
    public static readonly ApiError MirrorMaxMessageSizeTooBig = new(400, 10030, "stream mirror must have max message size >= source");
    public static readonly ApiError SourceMaxMessageSizeTooBig = new(400, 10046, "stream source must have max message size >= target");
    public static readonly ApiError SourceInvalidStreamName = new(400, 10141, "sourced stream name is invalid");
    public static readonly ApiError MirrorInvalidStreamName = new(400, 10142, "mirrored stream name is invalid");
    public static readonly ApiError MirrorWithFirstSeq = new(400, 10143, "stream mirrors can not have first sequence configured");
    public static readonly ApiError SourceMultipleFiltersNotAllowed =
        new(400, 10144, "source with multiple subject transforms cannot also have a single subject filter");
    public static readonly ApiError SourceOverlappingSubjectFilters = new(400, 10147, "source filters can not overlap");
    public static readonly ApiError MirrorMultipleFiltersNotAllowed =
        new(400, 10150, "mirror with multiple subject transforms cannot also have a single subject filter");
    public static readonly ApiError MirrorOverlappingSubjectFilters = new(400, 10152, "mirror subject filters can not overlap");
    public static readonly ApiError InsufficientResources = new(503, 10023, "insufficient resources");
    public static readonly ApiError MaximumConsumersLimit = new(400, 10026, "maximum consumers limit reached");
    public static readonly ApiError MaximumStreamsLimit = new(400, 10027, "maximum number of streams reached");
    public static readonly ApiError MemoryResourcesExceeded = new(500, 10028, "insufficient memory resources available");
    public static readonly ApiError NotEnabledForAccount = new(503, 10039, "JetStream not enabled for account");
    public static readonly ApiError StorageResourcesExceeded = new(500, 10047, "insufficient storage resources available");
    public static readonly ApiError StreamMaxBytesRequired = new(400, 10113, "account requires a stream config to have max bytes set");
    public static readonly ApiError NoLimits = new(400, 10120, "no JetStream default or applicable tiered limit present");
    public static readonly ApiError StreamMaxStreamBytesExceeded = new(400, 10122, "stream max bytes exceeds account limit max stream bytes");
    public static readonly ApiError NoMessageFound = new(404, 10037, "no message found");
    public static readonly ApiError NotEmptyRequest = new(400, 10038, "expected an empty request payload");
    public static readonly ApiError StreamHeaderExceedsMaximum = new(400, 10097, "header size exceeds maximum allowed of 64k");
    public static readonly ApiError StreamMessageExceedsMaximum = new(400, 10054, "message size exceeds maximum allowed");
    public static readonly ApiError StreamMismatch = new(400, 10056, "stream name in subject does not match request");
    public static readonly ApiError StreamNameExist = new(400, 10058, "stream name already in use with a different configuration");
    public static readonly ApiError StreamNotFound = new(404, 10059, "stream not found");
    public static readonly ApiError StreamNotMatch = new(400, 10060, "expected stream does not match");
    public static readonly ApiError StreamSubjectOverlap = new(400, 10065, "subjects overlap with an existing stream");
    public static readonly ApiError StreamReplicasNotSupported = new(500, 10074, "replicas > 1 not supported in non-clustered mode");
    public static readonly ApiError ConsumerDeliverToWildcards = new(400, 10079, "consumer deliver subject has wildcards");
    public static readonly ApiError ConsumerPushMaxWaiting = new(400, 10080, "consumer in push mode can not set max waiting");
    public static readonly ApiError ConsumerDeliverCycle = new(400, 10081, "consumer deliver subject forms a cycle");
    public static readonly ApiError ConsumerMaxPendingAckPolicyRequired = new(400, 10082, "consumer requires ack policy for max ack pending");
    public static readonly ApiError ConsumerSmallHeartbeat = new(400, 10083, "consumer idle heartbeat needs to be >= 100ms");
    public static readonly ApiError ConsumerPullRequiresAck = new(400, 10084, "consumer in pull mode requires explicit ack policy on workqueue stream");
    public static readonly ApiError ConsumerPullWithRateLimit = new(400, 10086, "consumer in pull mode can not have rate limit set");
    public static readonly ApiError ConsumerHBRequiresPush = new(400, 10088, "consumer idle heartbeat requires a push based consumer");
    public static readonly ApiError ConsumerFCRequiresPush = new(400, 10089, "consumer flow control requires a push based consumer");
    public static readonly ApiError ConsumerDirectRequiresPush = new(400, 10090, "consumer direct requires a push based consumer");
    public static readonly ApiError ConsumerDirectRequiresEphemeral = new(400, 10091, "consumer direct requires an ephemeral consumer");
    public static readonly ApiError ConsumerWQRequiresExplicitAck = new(400, 10098, "workqueue stream requires explicit ack");
    public static readonly ApiError ConsumerWQMultipleUnfiltered = new(400, 10099, "multiple non-filtered consumers not allowed on workqueue stream");
    public static readonly ApiError ConsumerWQConsumerNotUnique = new(400, 10100, "filtered consumer not unique on workqueue stream");
    public static readonly ApiError ConsumerWQConsumerNotDeliverAll = new(400, 10101, "consumer must be deliver all on workqueue stream");
    public static readonly ApiError ConsumerWithFlowControlNeedsHeartbeats = new(400, 10108, "consumer with flow control also needs heartbeats");
    public static readonly ApiError StreamExpectedLastSeqPerSubjectInvalid =
        new(400, 10193, "missing sequence for expected last sequence per subject");
    public static readonly ApiError StreamSealed = new(400, 10109, "invalid operation on sealed stream");
    public static readonly ApiError ConsumerInvalidDeliverSubject = new(400, 10112, "invalid push consumer deliver subject");
    public static readonly ApiError ConsumerMaxRequestExpiresToSmall = new(400, 10115, "consumer max request expires needs to be >= 1ms");
    public static readonly ApiError ConsumerMaxDeliverBackoff = new(400, 10116, "max deliver is required to be > length of backoff values");
    public static readonly ApiError ConsumerReplicasExceedsStream = new(400, 10126, "consumer config replica count exceeds parent stream");
    public static readonly ApiError ConsumerNameContainsPathSeparators = new(400, 10127, "Consumer name can not contain path separators");
    public static readonly ApiError StreamMoveAndScale = new(400, 10123, "can not move and scale a stream in a single update");
    public static readonly ApiError StreamMoveNotInProgress = new(400, 10129, "stream move not in progress");
    public static readonly ApiError StreamNameContainsPathSeparators = new(400, 10128, "Stream name can not contain path separators");
    public static readonly ApiError ConsumerCreateFilterSubjectMismatch =
        new(400, 10131, "Consumer create request did not match filtered subject from create subject");
    public static readonly ApiError ConsumerCreateDurableAndNameMismatch =
        new(400, 10132, "Consumer Durable and Name have to be equal if both are provided");
    public static readonly ApiError ReplicasCountCannotBeNegative = new(400, 10133, "replicas count cannot be negative");
    public static readonly ApiError ConsumerReplicasShouldMatchStream =
        new(400, 10134, "consumer config replicas must match interest retention stream's replicas");
    public static readonly ApiError ConsumerDuplicateFilterSubjects =
        new(400, 10136, "consumer cannot have both FilterSubject and FilterSubjects specified");
    public static readonly ApiError ConsumerMultipleFiltersNotAllowed =
        new(400, 10137, "consumer with multiple subject filters cannot use subject based API");
    public static readonly ApiError ConsumerOverlappingSubjectFilters = new(400, 10138, "consumer subject filters cannot overlap");
    public static readonly ApiError ConsumerEmptyFilter = new(400, 10139, "consumer filter in FilterSubjects cannot be empty");
    public static readonly ApiError ConsumerAlreadyExists = new(400, 10148, "consumer already exists");
    public static readonly ApiError ConsumerDoesNotExist = new(400, 10149, "consumer does not exist");
    public static readonly ApiError ClusterPeerNotMember = new(400, 10040, "peer not a member");
    public static readonly ApiError ClusterServerNotMember = new(400, 10044, "server is not a member of the cluster");
    public static readonly ApiError PeerRemap = new(503, 10075, "peer remap failed");
    public static readonly ApiError RaftGeneral = new(500, 10041, "the cluster refuses the change");
    public static readonly ApiError ClusterRequired = new(503, 10010, "JetStream clustering support required");
    public static readonly ApiError ConsumerPriorityPolicyWithoutGroup =
        new(400, 10159, "Setting PriorityPolicy requires at least one PriorityGroup to be set");
    public static readonly ApiError ConsumerInvalidPriorityGroup = new(400, 10160, "Provided priority group does not exist for this consumer");
    public static readonly ApiError ConsumerEmptyGroupName = new(400, 10161, "Group name cannot be an empty string");
    public static readonly ApiError ConsumerInvalidGroupName =
        new(400, 10162, "Valid priority group name must match A-Z, a-z, 0-9, -_/=)+ and may not exceed 16 characters");
    public static readonly ApiError StreamWrongLastSequenceConstant = new(400, 10164, "wrong last sequence");
    public static readonly ApiError MessageTTLInvalid = new(400, 10165, "invalid per-message TTL");
    public static readonly ApiError MessageTTLDisabled = new(400, 10166, "per-message TTL is disabled");
    public static readonly ApiError MessageIncrDisabled = new(400, 10168, "message counters is disabled");
    public static readonly ApiError MessageIncrMissing = new(400, 10169, "message counter increment is missing");
    public static readonly ApiError MessageIncrPayload = new(400, 10170, "message counter has payload");
    public static readonly ApiError MessageIncrInvalid = new(400, 10171, "message counter increment is invalid");
    public static readonly ApiError MessageCounterBroken = new(400, 10172, "message counter is broken");
    public static readonly ApiError MirrorWithCounters = new(400, 10173, "stream mirrors can not also calculate counters");
    public static readonly ApiError AtomicPublishDisabled = new(400, 10174, "atomic publish is disabled");
    public static readonly ApiError AtomicPublishMissingSeq = new(400, 10175, "atomic publish sequence is missing");
    public static readonly ApiError AtomicPublishIncompleteBatch = new(400, 10176, "atomic publish batch is incomplete");
    public static readonly ApiError ConsumerPushWithPriorityGroup = new(400, 10178, "priority groups can not be used with push consumers");
    public static readonly ApiError AtomicPublishInvalidBatchID = new(400, 10179, "atomic publish batch ID is invalid");
    public static readonly ApiError ConsumerAckWaitNegative = new(400, 10183, "consumer ack wait needs to be positive");
    public static readonly ApiError ConsumerBackOffNegative = new(400, 10184, "consumer backoff needs to be positive");
    public static readonly ApiError RequiredApiLevel = new(412, 10185, "JetStream minimum api level required");
    public static readonly ApiError MirrorWithMsgSchedules = new(400, 10186, "stream mirrors can not also schedule messages");
    public static readonly ApiError SourceWithMsgSchedules = new(400, 10187, "stream source can not also schedule messages");
    public static readonly ApiError MessageSchedulesDisabled = new(400, 10188, "message schedules is disabled");
    public static readonly ApiError MessageSchedulesPatternInvalid = new(400, 10189, "message schedules pattern is invalid");
    public static readonly ApiError MessageSchedulesTargetInvalid = new(400, 10190, "message schedules target is invalid");
    public static readonly ApiError MessageSchedulesTTLInvalid = new(400, 10191, "message schedules invalid per-message TTL");
    public static readonly ApiError MessageSchedulesRollupInvalid = new(400, 10192, "message schedules invalid rollup");
    public static readonly ApiError ConsumerPriorityGroupWithPolicyNone = new(400, 10196, "consumer can not have priority groups when policy is none");
    public static readonly ApiError ConsumerPinnedTTLWithoutPriorityPolicyNone = new(400, 10197, "PinnedTTL cannot be set when PriorityPolicy is none");
    public static readonly ApiError MirrorWithAtomicPublish = new(400, 10198, "stream mirrors can not also use atomic publishing");
    public static readonly ApiError AtomicPublishInvalidBatchCommit = new(400, 10200, "atomic publish batch commit is invalid");
    public static readonly ApiError AtomicPublishContainsDuplicateMessage = new(400, 10201, "atomic publish batch contains duplicate message id");
    public static readonly ApiError MessageSchedulesSourceInvalid = new(400, 10203, "message schedules source is invalid");
    public static readonly ApiError BatchPublishDisabled = new(400, 10205, "batch publish is disabled");
    public static readonly ApiError BatchPublishInvalidPattern = new(400, 10206, "batch publish pattern is invalid");
    public static readonly ApiError BatchPublishInvalidBatchID = new(400, 10207, "batch publish ID is invalid");
    public static readonly ApiError BatchPublishUnknownBatchID = new(400, 10208, "batch publish ID unknown");
    public static readonly ApiError MirrorWithBatchPublish = new(400, 10209, "stream mirrors can not also use batch publishing");
    public static readonly ApiError AtomicPublishTooManyInflight = new(429, 10210, "atomic publish too many inflight");
    public static readonly ApiError BatchPublishTooManyInflight = new(429, 10211, "batch publish too many inflight");
    public static readonly ApiError MessageSchedulesSchedulerInvalid = new(400, 10212, "message schedules invalid scheduler");
    public static readonly ApiError MirrorDurableConsumerCfgInvalid = new(400, 10213, "stream mirror consumer config is invalid");
    public static readonly ApiError MirrorConsumerRequiresAckFC = new(400, 10214, "stream mirror consumer requires flow control ack policy");
    public static readonly ApiError SourceDurableConsumerCfgInvalid = new(400, 10215, "stream source consumer config is invalid");
    public static readonly ApiError SourceDurableConsumerDuplicateDetected = new(400, 10216, "duplicate stream source consumer detected");
    public static readonly ApiError SourceConsumerRequiresAckFC = new(400, 10217, "stream source consumer requires flow control ack policy");
    public static readonly ApiError ConsumerAckFCRequiresPush = new(400, 10218, "flow control ack policy requires a push based consumer");
    public static readonly ApiError ConsumerAckFCRequiresFC = new(400, 10219, "flow control ack policy requires flow control");
    public static readonly ApiError ConsumerAckFCRequiresMaxAckPending = new(400, 10220, "flow control ack policy requires max ack pending");
    public static readonly ApiError ConsumerAckFCRequiresNoAckWait = new(400, 10221, "flow control ack policy requires unset ack wait");
    public static readonly ApiError ConsumerAckFCRequiresNoMaxDeliver = new(400, 10222, "flow control ack policy requires unset max deliver");
    public static readonly ApiError MessageSchedulesTimeZoneInvalid = new(400, 10223, "message schedules time zone is invalid");

    public static ApiError InvalidJsonBecause(string reason) => new(400, 10025, $"invalid JSON: {reason}");

    public static ApiError MirrorConsumerSetupFailed(string reason) => new(500, 10029, reason);

    public static ApiError SourceConsumerSetupFailed(string reason) => new(500, 10045, reason);

    public static ApiError StreamExternalApiOverlap(string prefix) => new(400, 10021, $"stream external api prefix {prefix} must not overlap with $JS.API");

    public static ApiError StreamInvalidExternalDeliverySubj(string prefix) =>
        new(400, 10024, $"stream external delivery prefix {prefix} must not contain wildcards");

    public static ApiError SourceInvalidSubjectFilter(string reason) => new(400, 10145, $"source transform source: {reason}");

    public static ApiError SourceInvalidTransformDestination(string reason) => new(400, 10146, $"source transform: {reason}");

    public static ApiError MirrorInvalidSubjectFilter(string reason) => new(400, 10151, $"mirror transform source: {reason}");

    public static ApiError MirrorInvalidTransformDestination(string reason) => new(400, 10154, $"mirror transform: {reason}");

    public static ApiError StreamTransformInvalidSource(string reason) => new(400, 10155, $"stream transform source: {reason}");

    public static ApiError StreamTransformInvalidDestination(string reason) => new(400, 10156, $"stream transform: {reason}");

    public static ApiError Pedantic(string reason) => new(400, 10157, $"pedantic mode: {reason}");

    public static ApiError AtomicPublishUnsupportedHeaderBatch(string header) => new(400, 10177, $"atomic publish unsupported header used: {header}");

    public static ApiError AtomicPublishTooLargeBatch(string limit) => new(400, 10199, $"atomic publish batch is too large: {limit}");

    public static ApiError ConsumerInvalidReset(string reason) => new(400, 10204, $"invalid reset: {reason}");

    public static ApiError ConsumerCreate(string reason) => new(500, 10012, reason);

    public static ApiError ConsumerDeliverRefused(string reason) => ConsumerInvalidDeliverSubject with { Description = reason };

    public static ApiError StreamRestore(string reason) => new(500, 10062, $"restore failed: {reason}");

    public static ApiError SequenceNotFound(ulong sequence) => new(400, 10043, $"sequence {sequence} not found");

    public static ApiError StreamCreate(string reason) => new(500, 10049, reason);

    public static ApiError HomeNotAvail(string cluster) =>
        ClusterNotAvail with { Description = $"{ClusterNotAvail.Description}: cluster {cluster} is out of reach" };

    /// <summary>The refusal of a request that the stream's phase does not allow.</summary>
    public static ApiError StreamNotOpen(StreamPhase phase) => ClusterNotAvail with
    {
        Description = phase == StreamPhase.Migrating
            ? "stream is a copy of another server's until the mirror is finished"
            : $"stream is {phase.Describe()}",
    };

    public static ApiError StreamHeld(string cluster) =>
        ClusterNotAvail with { Description = $"{ClusterNotAvail.Description}: the stream is being handed over to cluster {cluster}" };

    public static ApiError StreamMoveInProgress(string detail) => new(400, 10124, $"stream move already in progress: {detail}");

    public static ApiError StreamInvalidConfig(string reason) => new(500, 10052, reason);

    public static ApiError StreamMsgDeleteFailed(string reason) => new(500, 10057, reason);

    public static ApiError StreamUpdate(string reason) => new(500, 10069, reason);

    public static ApiError StreamWrongLastMsgID(string last) => new(400, 10070, $"wrong last msg ID: {last}");

    public static ApiError StreamWrongLastSequence(ulong last) => new(400, 10071, $"wrong last sequence: {last}");

    public static ApiError StreamStoreFailed(string reason) => new(503, 10077, reason);

    public static ApiError ConsumerInvalidPolicy(string reason) => new(400, 10094, reason);

    public static ApiError ConsumerInvalidSampling(string reason) => new(400, 10095, $"failed to parse consumer sampling configuration: {reason}");

    public static ApiError ConsumerNameTooLong(int max) => new(400, 10102, $"consumer name is too long, maximum allowed is {max}");

    public static ApiError ConsumerDescriptionTooLong(int max) => new(400, 10107, $"consumer description is too long, maximum allowed is {max}");

    public static ApiError StreamPurgeFailed(string reason) => new(500, 10110, reason);

    public static ApiError StreamRollupFailed(string reason) => new(500, 10111, reason);

    public static ApiError ConsumerMaxPendingAckExcess(long limit) => new(400, 10121, $"consumer max ack pending exceeds system limit of {limit}");

    public static ApiError ConsumerMaxRequestBatchExceeded(int limit) => new(400, 10125, $"consumer max request batch exceeds server limit of {limit}");

    public static ApiError ConsumerMetadataLength(string limit) => new(400, 10135, $"consumer metadata exceeds maximum size of {limit}");

    public static ApiError ConsumerInactiveThresholdExcess(string limit) => new(400, 10153, $"consumer inactive threshold exceeds system limit of {limit}");
}
