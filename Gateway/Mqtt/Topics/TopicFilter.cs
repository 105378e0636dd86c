using System.Buffers;
using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Topics;

/// <summary>A topic filter as NATS understands it.</summary>
/// <param name="Patterns">Its pattern. A filter that ends with <c>#</c> also matches the level above, which takes a second one.</param>
/// <param name="Group">The share name of a shared subscription, as a queue group; null for any other.</param>
internal sealed record TopicFilter(string[] Patterns, string? Group)
{
    private const string Shared = "$share/";

    public static bool IsShared(string filter) => filter.StartsWith(Shared, StringComparison.Ordinal);

    /// <summary>Null for a text that is no filter.</summary>
    public static TopicFilter? Parse(string filter)
    {
        string? group = null;
        if (IsShared(filter))
        {
            if (filter[Shared.Length..].Split('/', 2) is not [{ Length: > 0 } name, var rest] || name.AsSpan().ContainsAny('+', '#'))
            {
                return null;
            }

            // The name of a queue group may have dots.
            (group, filter) = (Translate(name).Replace("//", ".", StringComparison.Ordinal), rest);
        }

        if (!PacketReader.IsFilter(filter))
        {
            return null;
        }

        var pattern = Translate(filter);
        return new TopicFilter(filter is [.., '/', '#'] ? [pattern, pattern[..^2]] : [pattern], group);
    }

    /// <summary>Whether MQTT keeps a subject from a pattern that matches it: a wildcard at the beginning does not stand for a level with <c>$</c>.</summary>
    public static bool IsHidden(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> subject) =>
        subject is [(byte)'$', ..] && SubjectRules.BeginsWithWildcard(pattern);

    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> subject) =>
        Wildcards.MatchesStored(pattern, subject) && !IsHidden(pattern, subject);

    /// <summary>Adds the items whose patterns match a subject to a list, by the same rules as <see cref="Matches"/>.</summary>
    public static void FindMatches<T>(PatternTree<T> patterns, string subject, List<T> found)
        where T : class => patterns.Find(subject, found, skipsLeadingWildcards: subject.StartsWith('$'));

    private static string Translate(string levels)
    {
        var tokens = new ArrayBufferWriter<byte>();
        TopicNames.WriteLevels(Encoding.UTF8.GetBytes(levels), tokens);
        return Encoding.UTF8.GetString(tokens.WrittenSpan);
    }
}
