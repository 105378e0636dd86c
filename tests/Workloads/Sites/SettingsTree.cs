using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Bayou.Workloads.Sites;

/// <summary>Configuration files as trees. JSON is a part of their language.</summary>
public static class SettingsTree
{
    private static readonly JsonSerializerOptions Readable = new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Finds a block, or adds it.</summary>
    public static JsonObject Block(this JsonObject parent, string key) => (parent[key] ??= new JsonObject()).AsObject();

    /// <summary>Finds a list, or adds it.</summary>
    public static JsonArray List(this JsonObject parent, string key) => (parent[key] ??= new JsonArray()).AsArray();

    public static JsonArray ToJson(this IEnumerable<string> texts) => [.. texts.Select(static text => (JsonNode)text)];

    public static string ToText(this JsonNode settings) => settings.ToJsonString(Readable);

    /// <summary>Copies settings over others. Blocks are merged, and lists are joined.</summary>
    public static JsonObject Merge(this JsonObject target, JsonObject more)
    {
        foreach (var (key, value) in more)
        {
            switch (target[key], value)
            {
                case (JsonObject block, JsonObject other):
                    block.Merge(other);
                    break;
                case (JsonArray list, JsonArray other):
                    other.ToList().ForEach(item => list.Add(item?.DeepClone()));
                    break;
                default:
                    target[key] = value?.DeepClone();
                    break;
            }
        }

        return target;
    }
}
