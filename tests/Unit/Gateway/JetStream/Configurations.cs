using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Protocol;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Configurations and errors in the form of these tests' tables: answers of nats-server 2.10.27 without the parts that all have.</summary>
internal static class Configurations
{
    public static readonly IReadOnlyDictionary<string, ConsumerConfig> NoConsumers = new Dictionary<string, ConsumerConfig>();

    public static T Read<T>(string json)
        where T : class, new() => ApiJson.TryRead<T>(System.Text.Encoding.UTF8.GetBytes(json), out var value) ? value : throw new FormatException(json);

    /// <summary>Error, or fields in which a configuration differs from the usual one; null for a missing one.</summary>
    public static string Show<T>(ApiError? error, T stored, string usual)
    {
        if (error is not null)
        {
            return $"{error.Code}/{error.ErrorCode} {error.Description}";
        }

        var (fields, others) = (JsonNode.Parse(ApiJson.Write(stored!))!.AsObject(), JsonNode.Parse(usual)!.AsObject());
        var changed = fields.Where(field => !JsonNode.DeepEquals(field.Value, others[field.Key])).Select(static field => (field.Key, field.Value?.DeepClone()));
        var missing = others.Where(field => !fields.ContainsKey(field.Key)).Select(static field => (field.Key, (JsonNode?)null));
        return Normal(new JsonObject(changed.Concat(missing).Select(static field => KeyValuePair.Create(field.Item1, field.Item2))).ToJsonString());
    }

    /// <summary>JSON with uniform escapes and no blanks; other text unchanged.</summary>
    public static string Normal(string text) => text.StartsWith('{') ? JsonNode.Parse(text)!.ToJsonString() : text;
}
