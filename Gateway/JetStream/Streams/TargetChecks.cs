using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Transforms;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>
/// Checks the subjects that a request names for the server to send to. The server sends with all rights, so the request must not aim it at a stream to which
/// its sender may not publish. Programs repeat their requests at each start, so a target that is stored already passes. Each check returns why the request is
/// refused, or null. It names no stream, since another account must not learn which there are.
/// </summary>
internal static class TargetChecks
{
    public static string? CheckSnapshot(StreamRequests streams, string deliverSubject, WriteRights? rights) =>
        rights is null ? null : Check(streams, OfReader(rights), new Target("deliver subject", deliverSubject, IsNew: true, StoredSubjects: []));

    /// <summary>Checks a valid consumer against its stored configuration, which is null for a new one.</summary>
    public static string? CheckConsumer(StreamRequests streams, ConsumerConfig config, ConsumerConfig? current, WriteRights? rights)
    {
        if (rights is null || config.DeliverSubject is not { } subject)
        {
            return null;
        }

        var isNew = subject != current?.DeliverSubject;
        return Check(streams, OfReader(rights), new Target("deliver subject", subject, isNew, FindNewSubjects(config, current, isNew)));
    }

    /// <summary>Patterns for the original subjects that a request lets a consumer bring to a target, beyond those that it brings there already.</summary>
    public static string[] FindNewSubjects(ConsumerConfig config, ConsumerConfig? current, bool isNewTarget)
    {
        // A consumer that exists may have messages pending from any earlier filter.
        return current is null ? [.. FiltersOf(config)]
            : isNewTarget ? [ChannelPattern.All]
            : [.. FiltersOf(config).Except(FiltersOf(current), StringComparer.Ordinal)];

        static IReadOnlyList<string> FiltersOf(ConsumerConfig consumer) =>
            consumer.Filters is [] or [""] ? [ChannelPattern.All] : consumer.Filters;
    }

    /// <summary>
    /// Whether messages with these original subjects could be stored under a subject of a stream to which the user may not publish. A stream stores a delivery
    /// or a letter under the subject that it had before, which could be that of another user's key.
    /// </summary>
    public static bool ReachesDenied(PatternList originals, IEnumerable<string> streamSubjects, WriteRights rights) => streamSubjects.Any(
        subject => !rights.MayPublishTo(subject) && originals.FindOverlaps(subject).Any(filter => IsDenied(subject, filter, rights)));

    /// <summary>Checks a stream, with its defaults, against its stored configuration, which is null for a new one.</summary>
    public static string? CheckStream(StreamRequests streams, StreamConfig config, StreamConfig? current, WriteRights? rights)
    {
        if (rights is null)
        {
            return null;
        }

        if (rights.IsKeptFromCallout && CapturesCallout([.. config.Subjects.Except(current?.Subjects ?? [], StringComparer.Ordinal)]))
        {
            return "subjects overlap those of the auth callout, which this user may not read";
        }

        var known = (current is null ? [] : TargetsOf(current)).Select(static target => (target.Kind, target.Pattern)).ToHashSet();
        return TargetsOf(config).Where(target => known.Add((target.Kind, target.Pattern)))
            .Select(target => Check(streams, rights, target, config.Name)).FirstOrDefault(static reason => reason is not null);
    }

    /// <summary>Whether a stream with these subjects would store the requests of an auth callout, which hold passwords, or its answers.</summary>
    private static bool CapturesCallout(string[] subjects) => SubjectNames.Overlap(subjects, [CalloutOptions.Subject, CalloutOptions.Answers]);

    /// <summary>An account may be given the requests about consumers just to read. One that creates streams here manages them, and may chain them.</summary>
    private static WriteRights OfReader(WriteRights rights) => rights.IsOfOtherAccount ? rights with { Allowed = [] } : rights;

    private static IEnumerable<Target> TargetsOf(StreamConfig config)
    {
        if (config.Republish is { } republish && SubjectTransform.Parse(republish.Source, republish.Destination, out var transform) is null)
        {
            yield return new Target("republish destination", transform!.Results, IsNew: true, StoredSubjects: []);
        }

        // The server makes a push consumer for such an origin, which may well be a stream of the same user.
        foreach (var origin in config.Origins)
        {
            if (origin is { Consumer: null, External.Deliver: { Length: > 0 } prefix })
            {
                yield return new Target("external delivery", $"{prefix}.{(config.Mirror is null ? 'S' : 'M')}.*", IsNew: true, [ChannelPattern.All]);
            }
        }
    }

    /// <summary>Checks a target as it is named, and for the buckets that it reaches under the name of their domain.</summary>
    private static string? Check(StreamRequests streams, WriteRights rights, Target target, string? ownStream = null)
    {
        // The service would take a stored message for the server's request, and the user could read the answer in place of the ack.
        if (target is { IsNew: true, Pattern: CalloutOptions.Subject } && !rights.MayPublishTo(target.Pattern))
        {
            return $"{target.Kind} '{target.Pattern}' is that of an auth callout, to which this user may not publish";
        }

        var aliased = streams.Domain is { } domain && DomainSubjects.PrefixOf(domain) is var alias
            ? DomainSubjects.Buckets.Select(bucket => Wildcards.Intersect(target.Pattern, alias + bucket)?[alias.Length..]).OfType<string>()
            : [];
        return aliased.Prepend(target.Pattern)
            .Select(pattern => CheckCapturing(streams.Account, rights, target with { Pattern = pattern }, ownStream))
            .FirstOrDefault(static reason => reason is not null);
    }

    /// <summary>As for reply subjects, the usual inboxes pass, and so do streams that only record the traffic of others.</summary>
    private static string? CheckCapturing(AccountStreams account, WriteRights rights, Target target, string? ownStream)
    {
        if (target.Pattern.StartsWith("_INBOX", StringComparison.Ordinal))
        {
            return null;
        }

        var stored = new PatternList(target.StoredSubjects);
        foreach (var subjects in account.FindCapturing(target.Pattern, except: ownStream))
        {
            if (target.IsNew && subjects.Any(subject => IsDenied(subject, target.Pattern, rights)))
            {
                return $"{target.Kind} '{target.Pattern}' leads into a stream to which this user may not publish";
            }

            if (ReachesDenied(stored, subjects, rights))
            {
                return $"{target.Kind} '{target.Pattern}' leads into a stream, and the filter lets subjects of it pass to which this user may not publish";
            }
        }

        return null;
    }

    private static bool IsDenied(string one, string other, WriteRights rights) => Wildcards.Intersect(one, other) is { } common && !rights.MayPublishTo(common);

    /// <param name="Kind">The setting, as an error names it.</param>
    /// <param name="Pattern">Covers the subjects that the server sends to.</param>
    /// <param name="IsNew">False if the server sends there already.</param>
    /// <param name="StoredSubjects">Patterns for the original subjects that the request lets deliveries bring.</param>
    private sealed record Target(string Kind, string Pattern, bool IsNew, string[] StoredSubjects);
}
