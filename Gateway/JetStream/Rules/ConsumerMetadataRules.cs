using System.Globalization;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Headers;
using static Bayou.Gateway.JetStream.Protocol.ConsumerMetadata;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>Checks the keys under <c>bayou.</c> in a consumer's metadata, and adds those that the operator's policy has for it.</summary>
internal static class ConsumerMetadataRules
{
    private static readonly string[] Features = [OrderBy, MaxHeld, DeadLetters, OnDeadLetter];

    private static readonly MetadataKeys Keys = new(
        "a consumer",
        new(OrderBy, $"{Off}, {MessageKey.Forms}", static value => value == Off || MessageKey.Parse(value) is not null),
        new(MaxHeld, "a number above 0", static value => ReadCount(value) > 0),
        new(DeadLetters, "the name of a stream", static value => value.Length == 0 || IsStream(value)),
        new(OnDeadLetter, "continue or wait", static value => value is "continue" or "wait"),
        new(ChannelMetadataKeys.TakesOver, "client/durable or group/durable", static _ => true));

    /// <summary>
    /// Describes the first mistake in a request; null if there is none. A key that the consumer already has with the same value is never a mistake.
    /// </summary>
    /// <param name="requested">The configuration as the client sent it.</param>
    /// <param name="completed">The same after <see cref="Complete"/>.</param>
    /// <param name="current">The existing consumer; null for none.</param>
    /// <param name="stream">The name of its stream.</param>
    public static string? FindMistake(ConsumerConfig requested, ConsumerConfig completed, ConsumerConfig? current, string stream)
    {
        var added = Array.FindAll(
            Features, key => IsNew(key, requested, current) && (key, requested.Metadata![key]) is not ((_, "") or (OnDeadLetter, "continue")));
        return Keys.FindMistake(requested.Metadata, current?.Metadata) ?? added switch
        {
            [] => null,
            [OrderBy] when requested.Metadata![OrderBy] == Off => null,
            [var key, ..] when requested.AckPolicy != AckPolicy.Explicit => $"metadata key \"{key}\" needs the ack policy explicit",
            _ when added.Contains(DeadLetters) && DeadLettersOf(completed) == stream => $"metadata key \"{DeadLetters}\" must name another stream",
            _ when added.Contains(MaxHeld) && OrderOf(completed) == "" => $"metadata key \"{MaxHeld}\" needs {OrderBy}",
            _ when added.Contains(OnDeadLetter) && !KeyWaits(completed) => $"metadata key \"{OnDeadLetter}\" needs {OrderBy} and {DeadLetters}",
            _ => null,
        };
    }

    /// <summary>Whether a request gives a key a value that the consumer does not have yet.</summary>
    public static bool IsNew(string key, ConsumerConfig requested, ConsumerConfig? current) =>
        requested.Metadata?.GetValueOrDefault(key) is { } value && value != current?.Metadata?.GetValueOrDefault(key);

    /// <summary>
    /// Fills in the keys that a durable consumer omits, from the narrowest policy. They are stored with the consumer, so that all leaders agree. Streams whose
    /// names begin with a dollar belong to the server.
    /// </summary>
    public static ConsumerConfig Complete(
        ConsumerCreateRequest request, ConsumerConfig? current, string stream, IReadOnlyDictionary<string, ConsumerPolicy> policies)
    {
        var config = request.Config;
        if (config is not { DurableName: { } name, AckPolicy: AckPolicy.Explicit } || stream.StartsWith('$')
            || Array.Find([$"{stream}.{name}", $"{stream}.*", $"*.{name}", "*.*"], policies.ContainsKey) is not { } pattern)
        {
            return config;
        }

        var policy = policies[pattern];
        var metadata = config.Metadata?.ToDictionary(StringComparer.Ordinal) ?? new(StringComparer.Ordinal);
        Fill(OrderBy, policy.OrderBy);
        Fill(DeadLetters, policy.DeadLetters == stream ? null : policy.DeadLetters);

        // A client that declines the order or the letters gets no key that needs them, or its configuration would be refused for another consumer.
        var soFar = config with { Metadata = metadata };
        var isOrdered = OrderOf(soFar) != "";
        Fill(MaxHeld, isOrdered ? policy.MaxHeld?.ToString(CultureInfo.InvariantCulture) : null);
        Fill(OnDeadLetter, policy.KeyWaits && isOrdered && DeadLettersOf(soFar) != "" ? "wait" : null);
        return config with { Metadata = metadata };

        void Fill(string key, string? value)
        {
            // A repeated create-only request must still match the consumer that it created before the policy existed.
            if ((current is not null && request.Action == ConsumerAction.Create ? current.Metadata?.GetValueOrDefault(key) : value) is { } given)
            {
                metadata.TryAdd(key, given);
            }
        }
    }
}
