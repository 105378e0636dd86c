using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>A subscription of a connected session.</summary>
/// <param name="record">Its stored form.</param>
/// <param name="filter">Its filter.</param>
internal sealed class SessionSubscription(SubscriptionRecord record, TopicFilter filter)
{
    private const string InboxFilter = "$MQTT/to/";

    private readonly byte[][] _patterns = Array.ConvertAll(filter.Patterns, Encoding.UTF8.GetBytes);

    public SubscriptionRecord Record => record;

    public TopicFilter Filter => filter;

    /// <summary>
    /// Whether this is the session's inbox, which its client does not see: a subject in the log for the messages that were handed to this session alone.
    /// </summary>
    public bool IsInbox => IsInboxFilter(record.Filter);

    /// <summary>The patterns whose messages come from the log.</summary>
    public string[] LogPatterns => IsHidden ? [] : LogPatternsOf(record, filter);

    /// <summary>Its place in its <see cref="SubscriptionTable"/>, where older ones have lower numbers.</summary>
    public long Order { get; set; }

    /// <summary>When it last began to read retained messages; 0 if it has not on this connection.</summary>
    public long RetainedTicks { get; set; }

    /// <summary>Why this connection may not use a subscription of its session; <see cref="ReasonCode.Success"/> if it may.</summary>
    public ReasonCode Refusal { get; init; }

    /// <summary>Whether it delivers nothing on this connection. It stays in the session, and so do the messages that wait for it.</summary>
    public bool IsHidden => Refusal != ReasonCode.Success;

    /// <summary>Whether it is hidden because its shared subscription had no room for another member.</summary>
    public bool IsShareFull { get; init; }

    /// <summary>Whether the user may have a filter that ends with <c>#</c>, but not the level above.</summary>
    public bool IsParentDenied { get; init; }

    /// <summary>Whether the limit on the connection's subscriptions has left no room for that level. Its messages of QoS 0 do not arrive.</summary>
    public bool IsParentOverLimit { get; init; }

    public static bool IsInboxFilter(string filter) => filter.StartsWith(InboxFilter, StringComparison.Ordinal);

    public static SubscriptionRecord InboxOf(string key, ulong since) => new() { Filter = InboxFilter + key, Qos = 2, Since = since };

    public static byte[] InboxSubjectOf(string key) => TopicNames.ToSubject(Encoding.ASCII.GetBytes(InboxFilter + key))!;

    /// <summary>The patterns by which a stored session reads the log, and the sequence after which it goes on.</summary>
    public static (string[] Patterns, ulong Position) ReadingOf(SessionRecord session)
    {
        if (session.Share is { Members.Length: > 0 })
        {
            return (TopicFilter.Parse(session.ClientId)!.Patterns, session.Position);
        }

        var reading = session.Subscriptions.Select(static one => (one.Since, Patterns: LogPatternsOf(one, TopicFilter.Parse(one.Filter))))
            .Where(static one => one.Patterns.Length > 0).ToList();
        return (
            [.. reading.SelectMany(static one => one.Patterns).Distinct(StringComparer.Ordinal)],
            Math.Max(session.Position, reading.Min(static one => (ulong?)one.Since) ?? 0));
    }

    public bool Matches(ReadOnlySpan<byte> subject) => !IsHidden && (IsParentDenied ? TopicFilter.Matches(_patterns[0], subject) : Covers(subject));

    /// <summary>Whether a message of the log is its own. That includes a level that it has had and is denied now, whose messages are withheld.</summary>
    public bool Claims(ReadOnlySpan<byte> subject) => record.HasHadParent ? Covers(subject) : Matches(subject);

    /// <summary>Whether a message of the log was its own while it was not hidden.</summary>
    public bool HasClaimed(ReadOnlySpan<byte> subject, ulong sequence) =>
        filter.Group is null && (record.HasHadParent && sequence > record.ParentAfter ? Covers(subject) : TopicFilter.Matches(_patterns[0], subject));

    /// <summary>Whether its filter matches a subject, even if it is hidden or the level is denied.</summary>
    public bool Covers(ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in _patterns)
        {
            if (TopicFilter.Matches(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    private static string[] LogPatternsOf(SubscriptionRecord record, TopicFilter? filter) =>
        record.ReadsLog && filter is { Group: null } ? filter.Patterns : [];
}
