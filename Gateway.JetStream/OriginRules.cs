using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using static Bayou.Gateway.JetStream.ApiErrors;

namespace Bayou.Gateway.JetStream;

/// <summary>Rules for mirrors and sources, in the order and the words of nats-server.</summary>
internal static class OriginRules
{
    public static ApiError? Check(StreamConfig config)
    {
        var mirror = config.Mirror;
        var sources = config.Sources ?? [];
        return mirror switch
        {
            null => null,
            _ when config.FirstSequence > 0 => MirrorWithFirstSeq,
            _ when config.Subjects.Count > 0 => MirrorWithSubjects,
            _ when sources.Count > 0 => MirrorWithSources,
            { FilterSubject: not null, SubjectTransforms: not null } => MirrorMultipleFiltersNotAllowed,
            { SubjectTransforms: not null } when HasWrongFilter(mirror) => MirrorInvalidSubjectFilter,
            _ when HasOverlap(mirror) => MirrorOverlappingSubjectFilters,
            _ when HasWrongConsumer(mirror) => MirrorDurableConsumerCfgInvalid,
            { External: not null } => ClusterUnSupportFeature,
            _ when !IsStream(mirror.Name) => MirrorInvalidStreamName,
            _ => null,
        }
        ?? sources.Select(CheckSource).FirstOrDefault(static error => error is not null)
        ?? (sources.Where(static source => source.Consumer is not null).CountBy(static source => (source.Name, source.Consumer!.Name))
            .Any(static shared => shared.Value > 1) ? SourceDurableConsumerDuplicateDetected : null)
        ?? (sources.DistinctBy(static source => source.ToOrigin().Key).Count() < sources.Count ? SourceDuplicateDetected : null);
    }

    /// <summary>The first wrong filter or transform that nats-server notices only when it sets the stream up; null for none.</summary>
    public static string? FindWrongSubject(StreamConfig config) => config.Mirror is { } mirror
        ? FindWrongSubject(mirror, "mirror", separator: "")
        : config.Sources?.Select(static source => FindWrongSubject(source, "source", separator: ":")).FirstOrDefault(static problem => problem is not null);

    /// <summary>Checks the rules that depend on the configurations of the origin streams, as far as those exist.</summary>
    public static ApiError? CheckOthers(StreamConfig config, Func<string, StreamConfig?> find) =>
        config.Mirror is { } mirror && IsTooSmallFor(config, find(mirror.Name)) ? MirrorMaxMessageSizeTooBig
        : config.Sources?.Any(source => IsTooSmallFor(config, find(source.Name))) == true ? SourceMaxMessageSizeTooBig
        : CheckCycle(config, find);

    private static bool IsTooSmallFor(StreamConfig config, StreamConfig? origin) =>
        config.MaxMessageBytes > 0 && config.MaxMessageBytes < origin?.MaxMessageBytes;

    /// <summary>Refuses cycles of mirrors and sources, in which messages would go round for ever.</summary>
    private static ApiError? CheckCycle(StreamConfig config, Func<string, StreamConfig?> find)
    {
        var visited = new HashSet<string>(StringComparer.Ordinal);
        var due = new Queue<StreamConfig>([config]);
        while (due.TryDequeue(out var next))
        {
            visited.Add(next.Name);
            foreach (var origin in next.Mirror is { } mirror ? [mirror] : next.Sources ?? [])
            {
                if (!visited.Contains(origin.Name))
                {
                    due.EnqueueIfThere(find(origin.Name));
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

    private static ApiError? CheckSource(OriginConfig source) => source switch
    {
        _ when !IsStream(source.Name) => SourceInvalidStreamName,
        { External: not null } => ClusterUnSupportFeature,
        { FilterSubject: not null, SubjectTransforms: not null } => SourceMultipleFiltersNotAllowed,
        _ when source.ToOrigin().Mappings.Any(static mapping => IsMalformed(mapping.Destination)) => SourceInvalidTransformDestination,
        { SubjectTransforms: not null } when HasWrongFilter(source) => SourceInvalidSubjectFilter,
        _ when HasOverlap(source) => SourceOverlappingSubjectFilters,
        _ when HasWrongConsumer(source) => SourceDurableConsumerCfgInvalid,
        _ => null,
    };

    /// <summary>A prepared consumer decides alone where copying begins and which messages it takes.</summary>
    private static bool HasWrongConsumer(OriginConfig origin) => origin.Consumer is { } consumer
        && !(SubjectNames.IsName(consumer.Name) && SubjectNames.IsSubject(consumer.DeliverSubject) && SubjectNames.IsLiteral(consumer.DeliverSubject)
            && origin is { StartSequence: 0, StartTime: null, FilterSubject: null, SubjectTransforms: null });

    /// <summary>Whether the name is valid for a stream in this account.</summary>
    private static bool IsStream(string name) => SubjectNames.IsName(name) && ChannelKey.IsName(name);

    private static bool HasWrongFilter(OriginConfig origin) => FiltersOf(origin).Any(static filter => !SubjectNames.IsSubject(filter));

    private static bool HasOverlap(OriginConfig origin) => SubjectNames.FindOverlap(FiltersOf(origin)) is not null;

    /// <summary>Whether a destination is invalid for any source: it is not a subject, or it uses an unknown function.</summary>
    private static bool IsMalformed(string destination) => destination.Length > 0
        && (destination.Split('.') is var tokens && (tokens.Contains("") || tokens.AsSpan(..^1).Contains(">"))
            || SubjectTransform.Parse(destination.EndsWith(".>", StringComparison.Ordinal) ? ">" : "a", destination, out _)
                ?.Contains("unknown function", StringComparison.Ordinal) == true);

    private static string? FindWrongSubject(OriginConfig origin, string role, string separator) =>
        origin.FilterSubject is { } filter && !SubjectNames.IsSubject(filter) ? $"subject filter '{filter}' for the {role}{separator} invalid subject"
        : origin.ToOrigin().Mappings
            .Where(static mapping => mapping.Destination.Length > 0)
            .Select(mapping => SubjectTransform.Parse(mapping.Source, mapping.Destination, out _) is { } problem
                ? $"subject transform from '{mapping.Source}' to '{mapping.Destination}' for the {role}: {problem}"
                : null)
            .FirstOrDefault(static problem => problem is not null);

    private static List<string> FiltersOf(OriginConfig origin) => [.. origin.ToOrigin().Mappings.Select(static mapping => mapping.Source)];
}
