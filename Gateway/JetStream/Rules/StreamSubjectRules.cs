using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Transforms;
using Bayou.Records;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>
/// Rules for the subjects that a stream captures, transforms and republishes, in the order and the words of nats-server. Earlier versions took more, so
/// a subject or a transform that the stored stream has already is judged by their rules.
/// </summary>
internal static class StreamSubjectRules
{
    private const string InvalidTransform = "invalid mapping destination: invalid transform";

    /// <param name="requested">The configuration as the client sent it.</param>
    /// <param name="config">The same with its defaults.</param>
    /// <param name="stored">The configuration that the stream has now; null for a new stream.</param>
    public static ApiError? Check(StreamConfig requested, StreamConfig config, StreamConfig? stored) =>
        (FindWrongSubject(config, stored) is { } reason ? StreamInvalidConfig(reason) : null)
        ?? (config.SubjectTransform is { } transform
            ? CheckTransform(transform, transform == stored?.SubjectTransform, StreamTransformInvalidSource, StreamTransformInvalidDestination)
            : null)
        ?? CheckRepublish(requested, config);

    /// <summary>Checks a transform of a stream, a mirror or a source, each of which has errors of its own.</summary>
    public static ApiError? CheckTransform(TransformConfig transform, bool isStored, Func<string, ApiError> ofSource, Func<string, ApiError> ofDestination) =>
        transform switch
        {
            { Source: not "" } when !isStored && !SubjectNames.IsSubject(transform.Source) => ofSource($"invalid subject {transform.Source}"),
            { Destination: "" } => null,
            _ when !isStored && FindWrongToken(transform.Destination) is { } problem => ofDestination(problem),
            _ => SubjectTransform.Parse(transform.Source, transform.Destination, out _) is { } problem ? ofDestination(problem) : null,
        };

    /// <summary>Fills in what to republish. Where a transform renames all that the stream captures, "everything" stands for the new subjects.</summary>
    public static RepublishConfig? CompleteRepublish(StreamConfig config) => config switch
    {
        { Republish: { Source: "" or ChannelPattern.All, Destination: ChannelPattern.All } all, Subjects: [var only], SubjectTransform: { } transform }
            when transform.Source == only => all with { Source = transform.Destination, Destination = transform.Destination },
        { Republish: { Source: "" } all } => all with { Source = ChannelPattern.All },
        _ => config.Republish,
    };

    /// <summary>Whether a stream with this subject would store requests of the API, and answer them with its acknowledgements.</summary>
    public static bool CapturesApi(string subject) => Wildcards.Overlap(subject, ApiSubject.Prefix + ChannelPattern.All);

    private static ApiError? CheckRepublish(StreamConfig requested, StreamConfig config) => config.Republish switch
    {
        { } republish when requested.Pedantic && republish != requested.Republish =>
            Pedantic(requested.Republish is { Source: "" } ? "republish source can not be empty" : "implicit republish based on subject transform"),
        null or { Destination: "" } => null,
        { } republish when SubjectNames.Overlap(config.Subjects, [republish.Destination]) =>
            StreamInvalidConfig("stream configuration for republish destination forms a cycle"),
        { } republish when SubjectTransform.Parse(republish.Source, republish.Destination, out _) is not null =>
            StreamInvalidConfig($"stream configuration for republish with transform from '{republish.Source}' to '{republish.Destination}' not valid"),
        _ => null,
    };

    /// <summary>The arguments of a function may have spaces. A line end would get into headers, where a source names its transform.</summary>
    private static bool HasLineEnd(string text) => text.AsSpan().ContainsAny('\r', '\n');

    /// <summary>The first fault of a destination that does not depend on the source.</summary>
    private static string? FindWrongToken(string destination)
    {
        var tokens = destination.Split('.');
        return tokens.Select((token, index) => token switch
        {
            _ when token.Length == 0 || HasLineEnd(token) => InvalidTransform,
            _ when index > 0 && tokens[index - 1] == ChannelPattern.All => $"{InvalidTransform} in {token}",
            ['{', '{', _, .., '}', '}'] =>
                SubjectTransform.Parse("*", token, out _) is { } problem && problem.Contains("unknown function", StringComparison.Ordinal) ? problem : null,
            _ => SubjectNames.IsSubject(token) ? null : InvalidTransform,
        }).FirstOrDefault(static problem => problem is not null);
    }

    private static string? FindWrongSubject(StreamConfig config, StreamConfig? stored)
    {
        var known = new HashSet<string>(stored is { NoAck: false } ? stored.Subjects : [], StringComparer.Ordinal);
        var list = new PatternList(config.Subjects);
        return config.Subjects.Select((subject, index) => FindWrong(subject, config, known.Contains(subject))
                ?? (list.FindLaterOverlap(index) is { } other ? $"subject \"{subject}\" overlaps with \"{other}\"" : null))
            .FirstOrDefault(static reason => reason is not null);
    }

    /// <summary>Checks one subject of a stream. A stream that stored and acknowledged API or system traffic would answer itself.</summary>
    private static string? FindWrong(string subject, StreamConfig config, bool isStored)
    {
        return subject switch
        {
            _ when !SubjectNames.IsSubject(subject) => "invalid subject",
            ChannelPattern.All when !config.NoAck => "capturing all subjects requires no-ack to be true",
            ChannelPattern.All when config.Replicas != 1 => "capturing all subjects requires replicas of 1",
            _ when config.NoAck || Wildcards.Covers("$JS.EVENT.>", subject) || Wildcards.Covers("$SYS.ACCOUNT.>", subject) => null,
            _ when Touches("$JS.>") || Touches("$JSC.>") || (!isStored && Touches("$NRG.>")) =>
                "subjects that overlap with jetstream api require no-ack to be true",
            _ when Touches("$SYS.>") => "subjects that overlap with system api require no-ack to be true",
            _ => null,
        };

        bool Touches(string pattern) => isStored ? Wildcards.Covers(pattern, subject) : Wildcards.Overlap(pattern, subject);
    }
}
