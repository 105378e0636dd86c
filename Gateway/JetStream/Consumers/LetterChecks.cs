using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Limits;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Consumers;

/// <summary>Decides whether a consumer may get a stream for its dead letters, from its client or from the operator's policy.</summary>
internal sealed partial class LetterChecks(StreamRequests streams, ILogger logger)
{
    /// <summary>Why a request may not name a stream for letters; null if it may.</summary>
    /// <param name="name">The stream.</param>
    /// <param name="rights">The rights of the request's sender; null for all.</param>
    /// <param name="subjects">Patterns for the subjects that the letters may have.</param>
    public async Task<string?> FindObstacleAsync(string name, WriteRights? rights, string[] subjects)
    {
        // Another account must not even learn which streams there are.
        if (rights is { IsOfOtherAccount: true })
        {
            return $"names the stream {name}, but the request comes from another account";
        }

        if (await streams.FindAsync(name) is not { } stream)
        {
            return $"names the stream {name}, which does not exist";
        }

        return LetterStreams.FindObstacle(stream) is { } reason ? $"names the stream {name}, which takes no letters: {reason}"
            : rights?.MayPublishToAny(stream.Subjects) == false ? $"names the stream {name}, to which this user may not publish"
            : FindDeniedSubject(stream, rights, subjects);
    }

    /// <summary>Why a valid configuration may not have its stream for letters; null if it may. The stored one is null for a new consumer.</summary>
    public async Task<string?> CheckAsync(ConsumerConfig requested, ConsumerConfig completed, ConsumerConfig? current, WriteRights? rights)
    {
        if (ConsumerMetadata.DeadLettersOf(completed) is not { Length: > 0 } name)
        {
            return null;
        }

        var isNamed = ConsumerMetadataRules.IsNew(ConsumerMetadata.DeadLetters, requested, current);
        var subjects = TargetChecks.FindNewSubjects(completed, current, isNamed);
        if (isNamed)
        {
            return await FindObstacleAsync(name, rights, subjects);
        }

        // A stream that this user could not have named is the choice of the operator.
        return rights is not null && current is not null && subjects is not [] && await streams.FindAsync(name) is { } stream
            && rights.MayPublishToAny(stream.Subjects)
                ? FindDeniedSubject(stream, rights, subjects)
                : null;
    }

    /// <summary>
    /// Takes the policy's stream for letters out of a completed configuration if that stream would refuse them. The client has not asked for letters, so its
    /// request is not refused. A stream that the consumer has already stays.
    /// </summary>
    public async Task<ConsumerConfig> CheckPolicyAsync(ConsumerConfig requested, ConsumerConfig completed, ConsumerConfig? current, WriteRights? rights)
    {
        // The operator has chosen the stream, so the permissions of a user do not matter.
        if (!IsChangedByPolicy(requested, completed, current)
            || await FindObstacleAsync(ConsumerMetadata.DeadLettersOf(completed), rights is { IsOfOtherAccount: true } ? rights : null, subjects: [])
                is not { } obstacle)
        {
            return completed;
        }

        LogPolicyLeftOut(completed.GivenName, streams.Account.Name, obstacle);
        return KeepLetters(requested, completed, current);
    }

    /// <summary>Says how a request has chosen the stream for letters. A client that only sends an earlier name back need not have the right to it.</summary>
    /// <param name="requested">The configuration as the client sent it.</param>
    /// <param name="filled">The same with all values of the policy.</param>
    /// <param name="stored">The configuration that has passed the checks.</param>
    /// <param name="rights">The rights of the request's sender; null for all.</param>
    public async Task<LetterChoice> FindChoiceAsync(ConsumerConfig requested, ConsumerConfig filled, ConsumerConfig stored, WriteRights? rights)
    {
        if (ConsumerMetadata.DeadLettersOf(stored) is not { Length: > 0 } name)
        {
            return LetterChoice.Unchecked;
        }

        if (requested.Metadata?.ContainsKey(ConsumerMetadata.DeadLetters) != true)
        {
            return name == ConsumerMetadata.DeadLettersOf(filled) ? LetterChoice.Policy : LetterChoice.Unchecked;
        }

        var subjects = TargetChecks.FindNewSubjects(stored, current: null, isNewTarget: true);
        return await FindObstacleAsync(name, rights, subjects) is null ? LetterChoice.Client : LetterChoice.Unchecked;
    }

    /// <summary>Whether the policy, and not the request, gives a consumer another stream for letters.</summary>
    public static bool IsChangedByPolicy(ConsumerConfig requested, ConsumerConfig completed, ConsumerConfig? current) =>
        requested.Metadata?.ContainsKey(ConsumerMetadata.DeadLetters) != true && ConsumerMetadata.DeadLettersOf(completed) is { Length: > 0 } name
        && name != current?.Metadata?.GetValueOrDefault(ConsumerMetadata.DeadLetters);

    /// <summary>A completed configuration with the stream for letters that the consumer has now, or with none.</summary>
    public static ConsumerConfig KeepLetters(ConsumerConfig requested, ConsumerConfig completed, ConsumerConfig? current)
    {
        var metadata = completed.Metadata!.ToDictionary(StringComparer.Ordinal);
        if (current is not null && ConsumerMetadata.DeadLettersOf(current) is { Length: > 0 } former)
        {
            metadata[ConsumerMetadata.DeadLetters] = former;
            return completed with { Metadata = metadata };
        }

        metadata.Remove(ConsumerMetadata.DeadLetters);
        if (requested.Metadata?.ContainsKey(ConsumerMetadata.OnDeadLetter) != true)
        {
            metadata.Remove(ConsumerMetadata.OnDeadLetter);
        }

        return completed with { Metadata = metadata };
    }

    private static string? FindDeniedSubject(StreamSettings stream, WriteRights? rights, string[] subjects) =>
        rights is not null && TargetChecks.ReachesDenied(new PatternList(subjects), stream.Subjects, rights)
            ? $"names the stream {ChannelKey.Parse(stream.Name).Name}, and letters could get subjects of it to which this user may not publish; "
                + "name it for a new consumer with a filter that leaves those out"
            : null;

    [LoggerMessage(3209, LogLevel.Warning, "Consumer {Consumer} in account {Account} does not get dead_letters from its policy, which {Obstacle}")]
    private partial void LogPolicyLeftOut(string? consumer, string account, string obstacle);
}
