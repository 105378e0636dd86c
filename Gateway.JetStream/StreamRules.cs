using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using static Bayou.Gateway.JetStream.ApiErrors;

namespace Bayou.Gateway.JetStream;

/// <summary>
/// Applies defaults to a stream's configuration and finds its first error, in the order and the words of nats-server. Fields that are not implemented are
/// refused where a client could rely on them.
/// </summary>
internal static class StreamRules
{
    private const int MaxReplicas = 5;
    private const int MaxDescriptionBytes = 4096;
    private const int MaxMetadataBytes = 128 * 1024;

    private static readonly TimeSpan DefaultDuplicateWindow = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan ShortestTime = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Checks a new stream against the name in the request's subject, and gives the configuration to store if there is no error. An existing stream is no error
    /// if it has <see cref="StreamConfig.IsSameAs">the same configuration</see>; one with <see cref="SubjectNames.Overlap">overlapping subjects</see> is.
    /// </summary>
    public static ApiError? Create(string name, StreamConfig requested, JetStreamLimits limits, out StreamConfig stored)
    {
        stored = WithDefaults(requested, limits);
        return stored switch
        {
            _ when stored.Name != name => StreamMismatch,
            _ when name.AsSpan().ContainsAny('/', '\\') => StreamNameContainsPathSeparators,
            { Sealed: true } => StreamInvalidConfig("stream configuration for create can not be sealed"),
            { MirrorDirect: true, Mirror: null } => StreamInvalidConfig("stream has no mirror but does have mirror direct"),
            _ => CheckPedantic(requested, stored) ?? Check(stored, limits)
                ?? (OriginRules.FindWrongSubject(stored) is { } problem ? StreamCreate(problem) : null)
                ?? (FindWrongTransform(stored) is { } reason ? StreamCreate($"stream subject transform {reason}") : null),
        };
    }

    /// <summary>Checks an update of an existing stream. New limits must not conflict with its consumers, which are given by name.</summary>
    public static ApiError? Update(
        StreamConfig current, StreamConfig requested, JetStreamLimits limits, IReadOnlyDictionary<string, ConsumerConfig> consumers, out StreamConfig stored)
    {
        var changed = WithDefaults(requested, limits);
        stored = !changed.Sealed ? changed : changed with
        {
            MaxAge = TimeSpan.Zero,
            Discard = DiscardPolicy.New,
            DenyDelete = true,
            DenyPurge = true,
            AllowRollup = false,
        };
        return changed.Name != current.Name ? StreamMismatch
            : CheckPedantic(requested, changed) ?? Check(changed, limits)
            ?? (changed.Mirror is null || HasSameMirror(current, changed) ? null : StreamMirrorNotUpdatable)
            ?? (FindForbiddenChange(current, changed) is { } reason ? StreamInvalidConfig(reason) : null)
            ?? (OriginRules.FindWrongSubject(changed) is { } mistake ? StreamUpdate(mistake) : null)
            ?? (FindWrongTransform(changed) is { } problem ? StreamUpdate($"stream configuration for subject transform {problem}") : null)
            ?? (changed.ConsumerLimits != current.ConsumerLimits ? CheckConsumers(changed.ConsumerLimits, consumers) : null);
    }

    /// <summary>
    /// Whether a create request only repeats the stored configuration. Programs repeat their request at each start, so what earlier versions stored
    /// differently is ignored: compression, mirror direct, and the default window of a stream with sources.
    /// </summary>
    public static bool Repeats(StreamConfig requested, StreamConfig stored) => stored.IsSameAs(requested with
    {
        Compression = stored.Compression,
        MirrorDirect = stored.MirrorDirect,
        DuplicateWindow = requested is { Sources: not null, DuplicateWindow.Ticks: 0 } ? stored.DuplicateWindow : requested.DuplicateWindow,
    });

    /// <summary>Refuses a pedantic request whose values would be corrected.</summary>
    private static ApiError? CheckPedantic(StreamConfig requested, StreamConfig settled) => requested switch
    {
        { Pedantic: false } => null,
        { MaxMessages: < -1 } => Pedantic("max_msgs must be set to -1"),
        { MaxMessagesPerSubject: < -1 } => Pedantic("max_msgs_per_subject must be set to -1"),
        { MaxBytes: < -1 } => Pedantic("max_bytes must be set to -1"),
        { MaxMessageBytes: < -1 } => Pedantic("max_msg_size must be set to -1"),
        { MaxConsumers: < -1 } => Pedantic("max_consumers must be set to -1"),
        { DuplicateWindow.Ticks: 0 } when settled.DuplicateWindow > TimeSpan.Zero && settled.DuplicateWindow < DefaultDuplicateWindow => Pedantic(
            settled.DuplicateWindow == requested.MaxAge
                ? "duplicate window cannot be bigger than max age"
                : "duplicate window limits are higher than current limits"),
        _ => FeatureRules.CheckNeeds(requested),
    };

    private static string? FindForbiddenChange(StreamConfig current, StreamConfig changed) => changed switch
    {
        _ when changed.Storage != current.Storage => "stream configuration update can not change storage type",
        _ when changed.Retention == RetentionPolicy.WorkQueue != (current.Retention == RetentionPolicy.WorkQueue) =>
            "stream configuration update can not change retention policy to/from workqueue",
        { Sealed: false } when current.Sealed => "stream configuration update can not unseal a sealed stream",
        { DenyDelete: false } when current.DenyDelete => "stream configuration update can not cancel deny message deletes",
        { DenyPurge: false } when current.DenyPurge => "stream configuration update can not cancel deny purge",
        _ => FeatureRules.FindForbiddenChange(current, changed),
    };

    private static ApiError? CheckConsumers(ConsumerLimits limits, IReadOnlyDictionary<string, ConsumerConfig> consumers)
    {
        var beyond = consumers.Where(consumer => ConsumerRules.CheckLimits(consumer.Value, limits) is not null).Select(static consumer => consumer.Key);
        return string.Join(", ", beyond) is { Length: > 0 } names ? StreamUpdate($"change to limits violates consumers: {names}") : null;
    }

    /// <summary>Fills in the defaults that nats-server shows.</summary>
    public static StreamConfig WithDefaults(StreamConfig config, JetStreamLimits limits)
    {
        var longest = limits.DuplicateWindow;
        var window = longest > TimeSpan.Zero && longest < DefaultDuplicateWindow ? longest : DefaultDuplicateWindow;
        return FeatureRules.WithNeeds(config) with
        {
            Pedantic = false,
            Subjects = config is { Subjects.Count: 0, Mirror: null, Sources: null } ? [config.Name] : config.Subjects,
            Republish = config.Republish is { Source: "" } all ? all with { Source = ChannelPattern.All } : config.Republish,
            Replicas = config.Replicas == 0 ? 1 : config.Replicas,
            MaxMessages = config.MaxMessages == 0 ? -1 : config.MaxMessages,
            MaxMessagesPerSubject = config.MaxMessagesPerSubject == 0 ? -1 : config.MaxMessagesPerSubject,
            MaxBytes = config.MaxBytes == 0 ? -1 : config.MaxBytes,
            MaxMessageBytes = config.MaxMessageBytes == 0 ? -1 : config.MaxMessageBytes,
            MaxConsumers = config.MaxConsumers == 0 ? -1 : config.MaxConsumers,
            DuplicateWindow = config.DuplicateWindow != TimeSpan.Zero || config is not { Mirror: null, Sources: null } ? config.DuplicateWindow
                : config.MaxAge != TimeSpan.Zero && config.MaxAge < window ? config.MaxAge
                : window,
        };
    }

    private static ApiError? Check(StreamConfig config, JetStreamLimits limits) =>
        CheckTexts(config)
        ?? (config.Replicas < 0 ? ReplicasCountCannotBeNegative : null)
        ?? (FindWrongLimit(config, limits) is { } limit ? StreamInvalidConfig(limit) : null)
        ?? FeatureRules.Check(config)
        ?? OriginRules.Check(config)
        ?? ((FindWrongSubject(config) ?? FindWrongRepublish(config)) is { } reason ? StreamInvalidConfig(reason) : null)
        ?? CheckPlacement(config, limits);

    private static ApiError? CheckTexts(StreamConfig config) => config switch
    {
        _ when !SubjectNames.IsName(config.Name) => StreamInvalidConfig("stream name is required and can not contain '.', '*', '>'"),
        _ when Encoding.UTF8.GetByteCount(config.Name) > SubjectNames.MaxNameBytes =>
            StreamInvalidConfig($"stream name is too long, maximum allowed is {SubjectNames.MaxNameBytes}"),
        _ when Encoding.UTF8.GetByteCount(config.Description ?? "") > MaxDescriptionBytes =>
            StreamInvalidConfig($"stream description is too long, maximum allowed is {MaxDescriptionBytes}"),
        _ when SubjectNames.CountBytes(config.Metadata) > MaxMetadataBytes =>
            StreamInvalidConfig($"stream metadata exceeds maximum size of {MaxMetadataBytes} bytes"),
        _ => null,
    };

    /// <summary>Checks replicas and placement. A single server stores a placement and ignores it, as nats-server does.</summary>
    private static ApiError? CheckPlacement(StreamConfig config, JetStreamLimits limits) => config switch
    {
        { Placement.Preferred: not null } => StreamInvalidConfig("preferred server not permitted in placement"),
        { Replicas: > 1 } when limits.MaxReplicas == 1 => StreamReplicasNotSupported,
        _ when config.Replicas > limits.MaxReplicas => ClusterNoPeers,
        { Placement.Cluster: { } cluster } when limits.MaxReplicas > 1 && cluster != limits.ClusterName => ClusterNoPeers,
        _ => null,
    };

    private static string? FindWrongLimit(StreamConfig config, JetStreamLimits limits) => config switch
    {
        { Replicas: > MaxReplicas } => $"maximum replicas is {MaxReplicas}",
        _ when config.MaxAge > TimeSpan.Zero && config.MaxAge < ShortestTime => "max age needs to be >= 100ms",
        _ when config.DuplicateWindow < TimeSpan.Zero => "duplicates window can not be negative",
        _ when config.MaxAge != TimeSpan.Zero && config.DuplicateWindow > config.MaxAge => "duplicates window can not be larger then max age",
        _ when limits.DuplicateWindow > TimeSpan.Zero && config.DuplicateWindow > limits.DuplicateWindow =>
            $"duplicates window can not be larger then server limit of {GoFormat.Duration(limits.DuplicateWindow)}",
        _ when config.DuplicateWindow < ShortestTime && config.DuplicateWindow != TimeSpan.Zero => "duplicates window needs to be >= 100ms",
        { DenyPurge: true, AllowRollup: true } => "roll-ups require the purge permission",
        { DiscardNewPerSubject: true, Discard: DiscardPolicy.Old } => "discard new per subject requires discard new policy to be set",
        { DiscardNewPerSubject: true, MaxMessagesPerSubject: <= 0 } => "discard new per subject requires max msgs per subject > 0",
        _ => null,
    };

    private static bool HasSameMirror(StreamConfig one, StreamConfig other) =>
        new StreamConfig { Mirror = one.Mirror }.IsSameAs(new StreamConfig { Mirror = other.Mirror });

    private static string? FindWrongRepublish(StreamConfig config) => config.Republish switch
    {
        null or { Destination: "" } => null,
        { } republish when SubjectNames.Overlap(config.Subjects, [republish.Destination]) => "stream configuration for republish destination forms a cycle",
        { } republish when SubjectTransform.Parse(republish.Source, republish.Destination, out _) is not null =>
            $"stream configuration for republish with transform from '{republish.Source}' to '{republish.Destination}' not valid",
        _ => null,
    };

    private static string? FindWrongTransform(StreamConfig config) =>
        config.SubjectTransform is { Destination.Length: > 0 } transform
        && SubjectTransform.Parse(transform.Source, transform.Destination, out _) is { } problem
            ? $"from '{transform.Source}' to '{transform.Destination}': {problem}"
            : null;

    private static string? FindWrongSubject(StreamConfig config)
    {
        var subjects = config.Subjects;
        return subjects.Select(subject => FindWrong(subject, config)).FirstOrDefault(static reason => reason is not null)
            ?? (subjects.Distinct(StringComparer.Ordinal).Count() < subjects.Count ? "duplicate subjects detected" : null)
            ?? (SubjectNames.FindOverlap(subjects) is var (one, other) ? $"subject \"{one}\" overlaps with \"{other}\"" : null);
    }

    /// <summary>Checks one subject of a stream. A stream that stored and acknowledged API or system traffic would answer itself.</summary>
    private static string? FindWrong(string subject, StreamConfig config)
    {
        return subject switch
        {
            _ when !SubjectNames.IsSubject(subject) => "invalid subject",
            ">" when !config.NoAck => "capturing all subjects requires no-ack to be true",
            ">" when config.Replicas != 1 => "capturing all subjects requires replicas of 1",
            _ when config.NoAck => null,
            _ when IsWithin("$JSC.>") || (IsWithin("$JS.>") && !IsWithin("$JS.EVENT.>")) || SubjectNames.Overlap([subject], [ApiSubject.Prefix + ">"]) =>
                "subjects that overlap with jetstream api require no-ack to be true",
            _ when IsWithin("$SYS.>") && !IsWithin("$SYS.ACCOUNT.>") => "subjects that overlap with system api require no-ack to be true",
            _ => null,
        };

        bool IsWithin(string pattern) => ChannelPattern.Matches(pattern, subject);
    }
}
