using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>
/// Applies defaults to a stream's configuration and finds its first error, in the order and the words of nats-server. Fields that are not implemented are
/// refused where a client could rely on them.
/// </summary>
internal static class StreamRules
{
    /// <summary>The highest sequence at which a stream may begin, or a backup end. No stream gets from there to the end of 64 bits.</summary>
    public const ulong MaxStartSequence = 1UL << 62;

    private const int MaxReplicas = 5;
    private const int MaxDescriptionBytes = 4096;
    private const int MaxMetadataBytes = 128 * 1024;

    private static readonly TimeSpan DefaultDuplicateWindow = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan ShortestTime = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Checks a new stream against the name in the request's subject, and gives the configuration to store if there is no error. An existing stream is no error
    /// if it has <see cref="StreamConfig.IsSameAs">the same configuration</see>; one with <see cref="SubjectNames.Overlap">overlapping subjects</see> is.
    /// </summary>
    /// <remarks>The stream of that name has <paramref name="currentReplicas"/>, if there is one. For a restore, the lookup gives the backup instead.</remarks>
    public static ApiError? Create(
        string name, StreamConfig requested, JetStreamLimits limits, out StreamConfig stored, StreamLookup? find = null, int currentReplicas = 0)
    {
        var error = Check(requested, limits, find, out stored);
        return requested switch
        {
            _ when requested.Name != name => StreamMismatch,
            _ when SubjectNames.HasPathSeparator(name) => StreamNameContainsPathSeparators,
            { Sealed: true } => StreamInvalidConfig("stream configuration for create can not be sealed"),
            { MirrorDirect: true, Mirror: null } => StreamInvalidConfig("stream has no mirror but does have mirror direct"),
            _ => error ?? CheckPlacement(stored, limits, currentReplicas) ?? CheckFilters(stored, find?.Invoke(name)) ?? CheckStart(stored, find?.Invoke(name)),
        };
    }

    /// <summary>Checks an update of an existing stream. New limits must not conflict with its consumers, which are given by name.</summary>
    public static ApiError? Update(
        StreamConfig current, StreamConfig requested, JetStreamLimits limits, IReadOnlyDictionary<string, ConsumerConfig> consumers, out StreamConfig stored,
        StreamLookup? find = null)
    {
        var error = Check(requested, limits, name => name == current.Name ? current : find?.Invoke(name), out var changed);
        stored = !changed.Sealed ? changed : changed with
        {
            MaxAge = TimeSpan.Zero,
            Discard = DiscardPolicy.New,
            DenyDelete = true,
            DenyPurge = true,
            AllowRollup = false,
        };
        return error
            ?? (changed.Name != current.Name ? StreamMismatch : null)
            ?? Invalid(FindForbiddenChange(current, changed))
            ?? (changed.Mirror is null || HasSameMirror(current, changed) ? null : StreamMirrorNotUpdatable)
            ?? Invalid(FeatureRules.FindForbiddenChange(current, changed))
            ?? (HasNewLimit(current.ConsumerLimits, changed.ConsumerLimits) ? CheckConsumers(changed.ConsumerLimits, consumers) : null)
            ?? CheckPlacement(changed, limits, current.Replicas)
            ?? (SourceRules.FindWrongFilter(changed) is { } mistake ? StreamUpdate(mistake) : null);
    }

    /// <summary>The error for an update of a stream that does not exist. A fault of the request comes first.</summary>
    public static ApiError RefuseUpdate(string name, StreamConfig requested, JetStreamLimits limits, StreamLookup find) =>
        Check(requested, limits, find, out _) ?? (requested.Name != name ? StreamMismatch : StreamNotFound);

    /// <summary>
    /// Whether a create request only repeats the stored configuration. Programs repeat their request at each start, so what earlier versions stored
    /// differently is ignored: compression, mirror direct, the default window of a stream with sources, and values that are now normalised.
    /// </summary>
    public static bool Repeats(StreamConfig requested, StreamConfig stored) => Normalise(stored).IsSameAs(Normalise(requested) with
    {
        Compression = stored.Compression,
        MirrorDirect = stored.MirrorDirect,
        DuplicateWindow = requested is { Sources: not null, DuplicateWindow.Ticks: 0 } ? stored.DuplicateWindow : requested.DuplicateWindow,
    });

    /// <summary>Fills in the defaults that nats-server shows.</summary>
    public static StreamConfig WithDefaults(StreamConfig config, JetStreamLimits limits)
    {
        var window = HasShortWindow(limits) ? limits.DuplicateWindow : DefaultDuplicateWindow;
        config = Normalise(FeatureRules.WithNeeds(config)) with
        {
            Pedantic = false,
            Subjects = config is { Subjects.Count: 0, Mirror: null, Sources: null } ? [config.Name] : config.Subjects,
            Replicas = config.Replicas == 0 ? 1 : config.Replicas,
            DuplicateWindow = config is not { DuplicateWindow.Ticks: 0, Mirror: null, Sources: null } ? config.DuplicateWindow
                : config.MaxAge != TimeSpan.Zero && config.MaxAge < window ? config.MaxAge
                : window,
        };
        return config with { Republish = StreamSubjectRules.CompleteRepublish(config) };
    }

    /// <summary>Gives "no limit" and "no placement" one spelling each.</summary>
    private static StreamConfig Normalise(StreamConfig config) => config with
    {
        MaxMessages = config.MaxMessages > 0 ? config.MaxMessages : -1,
        MaxMessagesPerSubject = config.MaxMessagesPerSubject > 0 ? config.MaxMessagesPerSubject : -1,
        MaxBytes = config.MaxBytes > 0 ? config.MaxBytes : -1,
        MaxMessageBytes = config.MaxMessageBytes > 0 ? config.MaxMessageBytes : -1,
        MaxConsumers = config.MaxConsumers > 0 ? config.MaxConsumers : -1,
        Placement = config.Placement is { Cluster: null, Tags: null, Preferred: null } ? null : config.Placement,
    };

    private static ApiError? Check(StreamConfig requested, JetStreamLimits limits, StreamLookup? find, out StreamConfig config)
    {
        find ??= static _ => null;
        config = WithDefaults(requested, limits);
        config = config.Mirror is { } mirror && find.Origin(mirror) is { } origin ? config with { MirrorDirect = origin.AllowDirect } : config;
        var stored = find(config.Name);
        return CheckTexts(config)
            ?? SizeRules.Check(config, stored)
            ?? Invalid(MetadataKeys.OfStreams.FindMistake(config.Metadata, config.Metadata is null ? null : stored?.Metadata))
            ?? CheckNumbers(requested, limits)
            ?? Invalid(FindWrongWindow(config, limits) ?? FeatureRules.FindConflict(requested))
            ?? SourceRules.Check(requested, find)
            ?? StreamSubjectRules.Check(requested, config, stored)
            ?? (config.Placement?.Preferred is null ? null : StreamInvalidConfig("preferred server not permitted in placement"));
    }

    /// <summary>A pedantic request is refused where a value would be corrected.</summary>
    private static ApiError? CheckNumbers(StreamConfig requested, JetStreamLimits limits) => requested switch
    {
        { Replicas: > MaxReplicas } => StreamInvalidConfig($"maximum replicas is {MaxReplicas}"),
        { Replicas: < 0 } => ReplicasCountCannotBeNegative,
        { Pedantic: true, MaxMessages: < -1 } => Pedantic("max_msgs must be set to -1"),
        { Pedantic: true, MaxMessagesPerSubject: < -1 } => Pedantic("max_msgs_per_subject must be set to -1"),
        { Pedantic: true, MaxBytes: < -1 } => Pedantic("max_bytes must be set to -1"),
        { Pedantic: true, MaxMessageBytes: < -1 } => Pedantic("max_msg_size must be set to -1"),
        { Pedantic: true, MaxConsumers: < -1 } => Pedantic("max_consumers must be set to -1"),
        { MaxAge.Ticks: < 0 } => StreamInvalidConfig("max age can not be negative"),
        { MaxAge.Ticks: > 0 } when requested.MaxAge < ShortestTime => StreamInvalidConfig("max age needs to be >= 100ms"),
        not { Pedantic: true, DuplicateWindow.Ticks: 0, Mirror: null, Sources: null } => null,
        _ when HasShortWindow(limits) => Pedantic("duplicate window limits are higher than current limits"),
        { MaxAge.Ticks: > 0 } when requested.MaxAge < DefaultDuplicateWindow => Pedantic("duplicate window cannot be bigger than max age"),
        _ => null,
    };

    /// <summary>nats-server sees that a name is taken before it looks at filters.</summary>
    private static ApiError? CheckFilters(StreamConfig config, StreamConfig? existing) => SourceRules.FindWrongFilter(config) is not { } problem ? null
        : existing is not null && SourceRules.FindWrongFilter(existing) is null ? StreamNameExist
        : StreamCreate(problem);

    private static ApiError? CheckStart(StreamConfig config, StreamConfig? existing) =>
        config.FirstSequence > MaxStartSequence && existing is null ? StreamInvalidConfig($"first sequence must not be above {MaxStartSequence}") : null;

    private static bool HasShortWindow(JetStreamLimits limits) => limits.DuplicateWindow > TimeSpan.Zero && limits.DuplicateWindow < DefaultDuplicateWindow;

    private static ApiError? Invalid(string? reason) => reason is null ? null : StreamInvalidConfig(reason);

    private static string? FindForbiddenChange(StreamConfig current, StreamConfig changed) => changed switch
    {
        _ when changed.Storage != current.Storage => "stream configuration update can not change storage type",
        _ when changed.Retention == RetentionPolicy.WorkQueue != (current.Retention == RetentionPolicy.WorkQueue) =>
            "stream configuration update can not change retention policy to/from workqueue",
        { Sealed: false } when current.Sealed => "stream configuration update can not unseal a sealed stream",
        { DenyDelete: false } when current.DenyDelete => "stream configuration update can not cancel deny message deletes",
        { DenyPurge: false } when current.DenyPurge => "stream configuration update can not cancel deny purge",
        _ => null,
    };

    private static bool HasNewLimit(ConsumerLimits current, ConsumerLimits changed) =>
        (changed.MaxAckPending > 0 && changed.MaxAckPending != current.MaxAckPending)
        || (changed.InactiveThreshold > TimeSpan.Zero && changed.InactiveThreshold != current.InactiveThreshold);

    private static ApiError? CheckConsumers(ConsumerLimits limits, IReadOnlyDictionary<string, ConsumerConfig> consumers)
    {
        var beyond = consumers.Where(consumer => ConsumerRules.CheckLimits(consumer.Value, limits) is not null).Select(static consumer => consumer.Key);
        return string.Join(", ", beyond) is { Length: > 0 } names ? StreamUpdate($"change to limits violates consumers: {names}") : null;
    }

    private static ApiError? CheckTexts(StreamConfig config) => config switch
    {
        _ when !SubjectNames.IsName(config.Name) => StreamInvalidConfig($"stream name is required and can not contain {SubjectNames.Forbidden}"),
        _ when Encoding.UTF8.GetByteCount(config.Name) > SubjectNames.MaxNameBytes =>
            StreamInvalidConfig($"stream name is too long, maximum allowed is {SubjectNames.MaxNameBytes}"),
        _ when Encoding.UTF8.GetByteCount(config.Description ?? "") > MaxDescriptionBytes =>
            StreamInvalidConfig($"stream description is too long, maximum allowed is {MaxDescriptionBytes}"),
        _ when SubjectNames.CountBytes(config.Metadata) > MaxMetadataBytes =>
            StreamInvalidConfig($"stream metadata exceeds maximum size of {MaxMetadataBytes} bytes"),
        _ => null,
    };

    /// <summary>
    /// Checks replicas and placement. A stream keeps its number of replicas when the cluster loses servers. A single server stores a placement and ignores it,
    /// as nats-server does.
    /// </summary>
    private static ApiError? CheckPlacement(StreamConfig config, JetStreamLimits limits, int currentReplicas) => config switch
    {
        _ when config.Replicas > Math.Max(limits.MaxReplicas, currentReplicas) => limits.MaxReplicas == 1 ? StreamReplicasNotSupported : ClusterNoPeers,
        { Placement.Cluster: { } cluster } when limits is { MaxReplicas: > 1, IsInSuperCluster: false } && cluster != limits.ClusterName => ClusterNoPeers,
        _ => null,
    };

    private static string? FindWrongWindow(StreamConfig config, JetStreamLimits limits) => config switch
    {
        _ when config.DuplicateWindow < TimeSpan.Zero => "duplicates window can not be negative",
        _ when config.MaxAge != TimeSpan.Zero && config.DuplicateWindow > config.MaxAge => "duplicates window can not be larger then max age",
        _ when limits.DuplicateWindow > TimeSpan.Zero && config.DuplicateWindow > limits.DuplicateWindow =>
            $"duplicates window can not be larger then server limit of {GoFormat.Duration(limits.DuplicateWindow)}",
        _ when config.DuplicateWindow < ShortestTime && config.DuplicateWindow != TimeSpan.Zero => "duplicates window needs to be >= 100ms",
        _ => null,
    };

    private static bool HasSameMirror(StreamConfig one, StreamConfig other) =>
        new StreamConfig { Mirror = one.Mirror }.IsSameAs(new StreamConfig { Mirror = other.Mirror });
}

/// <summary>The stored configuration of a stream of the same account; null if there is no such stream.</summary>
internal delegate StreamConfig? StreamLookup(string name);
