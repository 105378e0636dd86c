using System.Text.Json.Nodes;
using Bayou.TestKit.Nats;

namespace Bayou.Fuzz.Answers;

/// <summary>Writes a message as JSON, without what differs between any two runs: times of day and the names of servers.</summary>
internal static class Answer
{
    private static readonly HashSet<string> Passing = new(StringComparer.Ordinal)
    {
        "ts", "created", "time", "first_ts", "last_ts", "last_active", "active", "pause_remaining", "pinned_ts", "Nats-Time-Stamp",
    };

    public static JsonObject Of(string inbox, NatsMessage message)
    {
        var lines = message.Headers.Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
        var headers = lines.Skip(1).Select(static line => line.Split(':', 2))
            .GroupBy(static header => header[0], static header => header[^1].Trim(), StringComparer.Ordinal);
        var answer = new JsonObject
        {
            ["to"] = inbox,
            ["subject"] = message.Subject.StartsWith("_INBOX.", StringComparison.Ordinal) ? null : message.Subject,
            ["reply"] = message.ReplyTo.Split('.') is ["$JS", "ACK", .. var place, _, var pending] ? $"$JS.ACK.{string.Join('.', place)}.1.{pending}" : null,
            ["status"] = lines is [{ Length: > 8 } first, ..] ? first[9..] : null,
            ["headers"] = new JsonObject(headers.Select(static header => KeyValuePair.Create(header.Key, (JsonNode?)string.Join(", ", header)))),
            ["body"] = message.Payload is [(byte)'{', ..] ? JsonNode.Parse(message.Payload) : message.Text,
        };
        Clean(answer);
        return answer;
    }

    /// <summary>Each value with its path. Null is the same as nothing, and so are lists and objects without content.</summary>
    public static IEnumerable<KeyValuePair<string, string>> Flatten(JsonNode? node, string path = "") => node switch
    {
        null => [],
        JsonObject fields => fields.SelectMany(field => Flatten(field.Value, $"{path}.{field.Key}")),
        JsonArray items => items.SelectMany((item, index) => Flatten(item, $"{path}[{index}]")),
        _ => [new(path, node.ToString())],
    };

    private static void Clean(JsonNode? node)
    {
        if (node is JsonArray items)
        {
            items.ToList().ForEach(Clean);
        }

        foreach (var (name, value) in (node as JsonObject)?.ToList() ?? [])
        {
            if (value is null || Passing.Contains(name) || (name == "cluster" && value is JsonObject))
            {
                node!.AsObject().Remove(name);
            }
            else if (name == "sources" && value is JsonArray sources && node!["state"] is not null)
            {
                // nats-server lists the progress of sources in random order.
                Clean(sources);
                node[name] = new JsonArray([.. sources.Select(static source => source!.DeepClone()).OrderBy(KeyOfSource, StringComparer.Ordinal)]);
            }
            else
            {
                Clean(value);
            }
        }
    }

    private static string KeyOfSource(JsonNode source) => $"{source["name"]} {source["filter_subject"]} {source["subject_transforms"]}";
}
