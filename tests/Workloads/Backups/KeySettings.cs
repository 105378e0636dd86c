using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Backups;

/// <summary>The settings that name encryption keys, in either of their blocks.</summary>
internal static class KeySettings
{
    private static readonly (string Block, string Key)[] Names =
        [("streaming", "encryption_key"), ("streaming", "prev_key"), ("jetstream", "key"), ("jetstream", "prev_key")];

    /// <summary>Copies them from a process; empty without encryption.</summary>
    public static JsonObject Of(Server server)
    {
        var keys = new JsonObject();
        foreach (var (block, key) in Names)
        {
            if ((server.Settings[block]?[key] ?? server.Site.Settings[block]?[key]) is { } value)
            {
                keys.Block(block)[key] = value.DeepClone();
            }
        }

        return keys;
    }

    public static string? KeyIn(JsonObject keys) => (string?)keys["streaming"]?["encryption_key"];

    public static void Replace(JsonObject settings, JsonObject keys)
    {
        foreach (var (block, key) in Names)
        {
            settings.Block(block).Remove(key);
        }

        settings.Merge(keys);
    }
}
