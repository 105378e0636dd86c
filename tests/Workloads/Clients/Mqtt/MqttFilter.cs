namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>A filter of a SUBSCRIBE. Version 3.1.1 has no options but the QoS.</summary>
public sealed record MqttFilter(string Text, int Qos)
{
    public const int NeverRetained = 2;

    public bool NoLocal { get; init; }

    public bool RetainAsPublished { get; init; }

    /// <summary>0 asks for the retained messages always, 1 if the subscription is new, 2 never.</summary>
    public int RetainHandling { get; init; }

    /// <summary>The name of a shared subscription; null for any other.</summary>
    public string? ShareName => Text.Split('/') is ["$share", var name, ..] ? name : null;

    /// <summary>The filter without <c>$share/NAME/</c>.</summary>
    public string TopicFilter => ShareName is null ? Text : Text.Split('/', 3)[2];

    internal int Options => Qos | (NoLocal ? 4 : 0) | (RetainAsPublished ? 8 : 0) | (RetainHandling << 4);

    /// <summary>The subject of a topic, or the pattern of a filter, as the manual gives it. A pattern with <c>&gt;</c> lacks the level above.</summary>
    public static string SubjectOf(string topic) => string.Join('.', topic.Split('/').Select(static level => level switch
    {
        "" => "/",
        "+" => "*",
        "#" => ">",
        "*" => "/2A",
        ">" => "/3E",
        _ => level.Replace(".", "//", StringComparison.Ordinal).Replace(" ", "/20", StringComparison.Ordinal),
    }));

    public bool Matches(string topic) => Matches(TopicFilter.Split('/'), topic.Split('/'));

    public override string ToString() => $"{Text} with options {Options}";

    private static bool Matches(ReadOnlySpan<string> filter, ReadOnlySpan<string> topic) => filter is ["#"] || (filter.IsEmpty || topic.IsEmpty
        ? filter.IsEmpty && topic.IsEmpty
        : (filter[0] == "+" || filter[0] == topic[0]) && Matches(filter[1..], topic[1..]));
}
