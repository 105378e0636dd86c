using System.Globalization;
using System.Text.Json.Nodes;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Changes some fields of a stream's or consumer's configuration, and says which.</summary>
internal static class ConfigChanges
{
    private static readonly string[] Durations = ["max_age", "duplicate_window", "ack_wait", "inactive_threshold", "idle_heartbeat", "max_expires"];

    /// <summary>A copy of a configuration with other values for some fields; null takes a field away.</summary>
    public static JsonObject Apply(JsonObject config, JsonObject? changes)
    {
        var changed = config.DeepClone().AsObject();
        foreach (var (name, value) in changes ?? [])
        {
            changed.Remove(name);
            if (value is not null)
            {
                changed[name] = value.DeepClone();
            }
        }

        return changed;
    }

    /// <summary>Calls <paramref name="update"/> with the whole new configuration, unless nothing changes.</summary>
    public static async Task<AdminResult> UpdateAsync(string about, JsonObject info, JsonObject? changes, Func<JsonObject, Task<JsonObject>> update)
    {
        var config = info["config"]!.AsObject();
        var differences = (changes ?? []).Where(change => !JsonNode.DeepEquals(config[change.Key], change.Value))
            .Select(change => Describe(change.Key, config[change.Key], change.Value))
            .ToList();
        if (differences.Count == 0)
        {
            return new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"{about} has these settings already." };
        }

        return Done($"{about} changes {string.Join(", ", differences)}.", await update(Apply(config, changes)));
    }

    /// <summary>With a warning if JetStream's answer is that of a dry run which could not ask the right region.</summary>
    public static AdminResult Done(string message, JsonObject answer) => (string?)answer["unchecked"] is { } region
        ? Done(message) with { Warnings = [$"The settings are not checked: {region} decides, and may refuse them."] }
        : Done(message);

    public static AdminResult Done(string message) => new() { Outcome = AdminOutcome.Done, Message = message };

    /// <summary>A number with its noun: "1 message", "2,000 messages".</summary>
    public static string Count(long count, string noun) => string.Create(CultureInfo.InvariantCulture, $"{count:n0} {noun}{(count == 1 ? "" : "s")}");

    /// <summary>Shows only the entries that change in a block such as the metadata.</summary>
    private static string Describe(string field, JsonNode? before, JsonNode? after)
    {
        if (before is JsonObject old && after is JsonObject next)
        {
            var same = new JsonObject(old.Where(one => JsonNode.DeepEquals(one.Value, next[one.Key]))
                .Select(static one => KeyValuePair.Create<string, JsonNode?>(one.Key, value: null)));
            (before, after) = (Apply(old, same), Apply(next, same));
        }

        return $"{field} from {Show(field, before)} to {Show(field, after)}";
    }

    private static string Show(string field, JsonNode? value) =>
        !long.TryParse(value?.ToJsonString(), CultureInfo.InvariantCulture, out var number) ? Show(value) : number switch
        {
            > 0 and < 1000 when Durations.Contains(field) => $"{value}ns",
            _ when Durations.Contains(field) => GoFormat.Duration(TimeSpan.FromTicks(number / TimeSpan.NanosecondsPerTick)),
            >= 1 << 30 when field == "max_bytes" => string.Create(CultureInfo.InvariantCulture, $"{number} ({number / (double)(1 << 30):0.#} GiB)"),
            >= 1 << 20 when field == "max_bytes" => string.Create(CultureInfo.InvariantCulture, $"{number} ({number / (double)(1 << 20):0.#} MiB)"),
            _ => Show(value),
        };

    private static string Show(JsonNode? value) => value switch
    {
        null => "none",
        JsonArray items => $"[{string.Join(", ", items.Select(Show))}]",
        JsonObject fields => $"{{{string.Join(", ", fields.Select(static field => $"{field.Key}: {Show(field.Value)}"))}}}",
        _ => value.ToString(),
    };
}
