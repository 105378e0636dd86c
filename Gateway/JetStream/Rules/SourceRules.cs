using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Identity;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>Rules for mirrors and sources, in the order and the words of nats-server.</summary>
internal static class SourceRules
{
    /// <summary>Longest prefix of an external origin. With names and a filter behind it, a subject must still fit into another server's control line.</summary>
    private const int MaxPrefixLength = 1024;

    /// <summary>Checks the origins of a request, also against the configurations of those that exist.</summary>
    public static ApiError? Check(StreamConfig config, StreamLookup lookup)
    {
        // A lookup parses a configuration, and thousands of sources may name the same stream.
        var found = new Dictionary<string, StreamConfig?>(StringComparer.Ordinal);
        StreamLookup find = name => found.TryGetValue(name, out var other) ? other : found[name] = lookup(name);
        var stored = find(config.Name);
        HashSet<TransformConfig> known = [.. (stored?.Origins ?? []).SelectMany(static origin => origin.SubjectTransforms ?? [])];
        return (config.Mirror is { } mirror ? CheckMirror(config, mirror, find.Origin(mirror), known) : CheckSources(config, find, known))
            ?? config.Origins.Select(static origin => CheckExternal(origin.External)).FirstOrDefault(static error => error is not null)
            ?? CheckCycle(config, find);
    }

    /// <summary>The configuration of an origin; null if there is none, or if it is in another account or domain.</summary>
    public static StreamConfig? Origin(this StreamLookup find, SourceConfig origin) => origin.External is null ? find(origin.Name) : null;

    /// <summary>The first filter that is no subject, which nats-server notices only when it sets the stream up; null for none.</summary>
    public static string? FindWrongFilter(StreamConfig config) =>
        config.Origins.Select(static origin => origin.FilterSubject).OfType<string>().FirstOrDefault(static one => !SubjectNames.IsSubject(one)) is { } filter
            ? $"subject filter '{filter}' for the {(config.Mirror is null ? "source:" : "mirror")} invalid subject"
            : null;

    private static ApiError? CheckMirror(StreamConfig config, SourceConfig mirror, StreamConfig? origin, HashSet<TransformConfig> known) => config switch
    {
        { FirstSequence: > 0 } => MirrorWithFirstSeq,
        { Subjects.Count: > 0 } => MirrorWithSubjects,
        { Sources: not null } => MirrorWithSources,
        { IsCounter: true } => MirrorWithCounters,
        { AllowAtomic: true } => MirrorWithAtomicPublish,
        { AllowBatched: true } => MirrorWithBatchPublish,
        { AllowSchedules: true } => MirrorWithMsgSchedules,
        _ when HasWrongConsumer(mirror) => MirrorDurableConsumerCfgInvalid,
        { Mirror: { FilterSubject: not null, SubjectTransforms: not null } } => MirrorMultipleFiltersNotAllowed,
        { MarkerTtl.Ticks: > 0 } => StreamInvalidConfig("subject delete markers forbidden on mirrors"),
        _ when CheckMirrorTransforms(mirror.SubjectTransforms ?? [], known) is { } error => error,
        _ when !IsStream(mirror.Name) => MirrorInvalidStreamName,
        _ when IsTooSmallFor(config, origin) => MirrorMaxMessageSizeTooBig,
        { Pedantic: true } when origin is not null && config.MirrorDirect != origin.AllowDirect =>
            Pedantic("origin stream has direct get set, mirror has it disabled"),
        _ => null,
    };

    private static ApiError? CheckMirrorTransforms(IReadOnlyList<TransformConfig> transforms, HashSet<TransformConfig> known)
    {
        var filters = new PatternList([.. transforms.Select(static transform => transform.Source)]);
        return transforms
            .Select((one, index) => StreamSubjectRules.CheckTransform(one, known.Contains(one), MirrorInvalidSubjectFilter, MirrorInvalidTransformDestination)
                ?? (filters.FindLaterOverlap(index) is null ? null : MirrorOverlappingSubjectFilters))
            .FirstOrDefault(static error => error is not null);
    }

    private static ApiError? CheckSources(StreamConfig config, StreamLookup find, HashSet<TransformConfig> known)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal);
        HashSet<(string Stream, string Consumer)> consumers = [];
        return config.Sources?.Select(source => source switch
        {
            _ when config.AllowSchedules => SourceWithMsgSchedules,
            _ when !IsStream(source.Name) => SourceInvalidStreamName,
            _ when !keys.Add(source.ToSource().Key) => SourceDuplicateDetected,
            { FilterSubject: not null, SubjectTransforms: not null } => SourceMultipleFiltersNotAllowed,
            _ when CheckSourceTransforms(source.SubjectTransforms ?? [], known) is { } error => error,
            _ when HasWrongConsumer(source) => SourceDurableConsumerCfgInvalid,
            { Consumer.Name: var consumer } when !consumers.Add((source.ToSource().FullName, consumer)) => SourceDurableConsumerDuplicateDetected,
            _ => IsTooSmallFor(config, find.Origin(source)) ? SourceMaxMessageSizeTooBig : null,
        }).FirstOrDefault(static error => error is not null);
    }

    /// <summary>Filters of a source may overlap in part, unlike those of a mirror. The first transform that matches is applied.</summary>
    private static ApiError? CheckSourceTransforms(IReadOnlyList<TransformConfig> transforms, HashSet<TransformConfig> known)
    {
        var filters = new PatternList([.. transforms.Select(static transform => transform.Source)]);
        return transforms
            .Select(one => StreamSubjectRules.CheckTransform(one, known.Contains(one), SourceInvalidSubjectFilter, SourceInvalidTransformDestination))
            .FirstOrDefault(static error => error is not null)
            ?? (Enumerable.Range(0, transforms.Count).Any(filters.IsCovered) ? SourceOverlappingSubjectFilters : null);
    }

    private static ApiError? CheckExternal(ExternalConfig? external) => external switch
    {
        { Deliver: not "" and var prefix } when !IsPrefix(prefix) => StreamInvalidExternalDeliverySubj(prefix),
        { Api: not "" and var prefix } when !IsPrefix(prefix) =>
            StreamInvalidConfig($"stream external api prefix \"{prefix}\" must be a valid subject without wildcards"),
        { Api: "$JS.API" } => StreamExternalApiOverlap(external.Api),
        _ => null,
    };

    private static bool IsPrefix(string prefix) =>
        prefix.Length <= MaxPrefixLength && SubjectNames.IsSubject(prefix) && SubjectNames.IsLiteral(prefix) && !prefix.AsSpan().ContainsAny(" \t\r\n");

    private static bool IsTooSmallFor(StreamConfig config, StreamConfig? origin) =>
        config.MaxMessageBytes > 0 && config.MaxMessageBytes < origin?.MaxMessageBytes;

    /// <summary>Refuses cycles of mirrors and sources, in which messages would go round for ever.</summary>
    private static ApiError? CheckCycle(StreamConfig config, StreamLookup find)
    {
        var visited = new HashSet<string>(StringComparer.Ordinal);
        var due = new Queue<StreamConfig>([config]);

        // A stream is queued once, however many ways lead to it: their number can double with each step of a chain.
        var queued = new HashSet<string>(StringComparer.Ordinal);
        while (due.TryDequeue(out var next))
        {
            visited.Add(next.Name);
            foreach (var origin in next.Origins.Where(static origin => origin.External is null))
            {
                if (!visited.Contains(origin.Name))
                {
                    due.EnqueueIfThere(queued.Add(origin.Name) ? find(origin.Name) : null);
                }
                else if (next.Mirror is not null || origin.FilterSubject is not { } filter || SubjectNames.Overlap(next.Subjects, [filter]))
                {
                    return StreamInvalidConfig("detected cycle");
                }
            }
        }

        return null;
    }

    private static void EnqueueIfThere(this Queue<StreamConfig> due, StreamConfig? config)
    {
        if (config is not null)
        {
            due.Enqueue(config);
        }
    }

    /// <summary>A prepared consumer decides alone where copying begins and which messages it takes.</summary>
    private static bool HasWrongConsumer(SourceConfig origin) => origin.Consumer is { } consumer
        && !(SubjectNames.IsName(consumer.Name) && SubjectNames.IsSubject(consumer.DeliverSubject) && SubjectNames.IsLiteral(consumer.DeliverSubject)
            && origin is { StartSequence: 0, StartTime: null, FilterSubject: null });

    /// <summary>Whether the name is valid for a stream in this account.</summary>
    private static bool IsStream(string name) => SubjectNames.IsName(name) && ChannelKey.IsName(name);
}
