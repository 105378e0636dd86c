using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Transforms;
using Bayou.Records;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>
/// Limits for the subjects and lists of a configuration, which every replica keeps in memory and works through. Earlier versions had none, so a stream or
/// a consumer may keep what it has already.
/// </summary>
internal static class SizeRules
{
    /// <summary>No stored message has a longer subject, so a longer pattern would match nothing.</summary>
    public const int MaxSubjectBytes = NewRecord.MaxNameBytes;

    /// <summary>The most subjects, filters, sources or transforms.</summary>
    public const int MaxListLength = 10_000;

    /// <summary>How often a destination may refer to wildcards. Each time copies or hashes a token of every message, however long that is.</summary>
    public const int MaxWildcardUses = 256;

    /// <param name="config">The requested configuration.</param>
    /// <param name="stored">The configuration that the stream has now; null for a new stream.</param>
    public static ApiError? Check(StreamConfig config, StreamConfig? stored)
    {
        stored ??= new StreamConfig();
        var reason = FindLongList("subjects", config.Subjects.Count, stored.Subjects.Count)
            ?? FindLongList("sources", config.Origins.Count, stored.Origins.Count)
            ?? FindLongList("subject transforms", TransformsOf(config).Count(), TransformsOf(stored).Count())
            ?? FindLongSubject(SubjectsOf(config), SubjectsOf(stored))
            ?? (TransformsOf(config).Except(TransformsOf(stored)).Any(UsesTooManyWildcards)
                ? $"transform destination uses too many wildcards, maximum allowed is {MaxWildcardUses}"
                : null);
        return reason is null ? null : StreamInvalidConfig(reason);
    }

    /// <param name="config">The requested configuration.</param>
    /// <param name="stored">The configuration that the consumer has now; null for a new consumer.</param>
    public static ApiError? Check(ConsumerConfig config, ConsumerConfig? stored)
    {
        stored ??= new ConsumerConfig();
        var reason = FindLongList("filter subjects", config.Filters.Count, stored.Filters.Count)
            ?? FindLongSubject([config.DeliverSubject, .. config.Filters], [stored.DeliverSubject, .. stored.Filters]);
        return reason is null ? null : ConsumerCreate(reason);
    }

    private static string? FindLongList(string name, int count, int storedCount) =>
        count > Math.Max(MaxListLength, storedCount) ? $"too many {name}, maximum allowed is {MaxListLength}" : null;

    private static string? FindLongSubject(IEnumerable<string?> subjects, IEnumerable<string?> stored) =>
        subjects.Where(IsLong).Except(stored.Where(IsLong), StringComparer.Ordinal).Any() ? $"subject is too long, maximum allowed is {MaxSubjectBytes}" : null;

    private static bool IsLong(string? subject) => Encoding.UTF8.GetByteCount(subject ?? "") > MaxSubjectBytes;

    /// <summary>A transform that cannot be parsed is refused by other rules, in nats-server's words.</summary>
    private static bool UsesTooManyWildcards(SubjectMapping mapping) =>
        SubjectTransform.Parse(mapping.Source, mapping.Destination, out var transform) is null && transform!.WildcardUses > MaxWildcardUses;

    private static IEnumerable<string?> SubjectsOf(StreamConfig config) =>
    [
        .. config.Subjects,
        .. config.Origins.SelectMany(static origin => (string?[])[origin.FilterSubject, origin.Consumer?.DeliverSubject]),
        .. TransformsOf(config).SelectMany(static mapping => (string[])[mapping.Source, mapping.Destination]),
    ];

    private static IEnumerable<SubjectMapping> TransformsOf(StreamConfig config) => config.Origins
        .SelectMany(static origin => origin.SubjectTransforms ?? []).Append(config.SubjectTransform).OfType<TransformConfig>()
        .Select(static transform => new SubjectMapping(transform.Source, transform.Destination))
        .Concat(config.Republish is { } republish ? [new SubjectMapping(republish.Source, republish.Destination)] : []);
}
