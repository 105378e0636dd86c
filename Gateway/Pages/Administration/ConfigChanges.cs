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

    /// <summary>Calls <paramref name="update"/> with the whole new configuration, unless nothing changes. A dry run does not check the values.</summary>
    public static async Task<AdminResult> UpdateAsync(string about, JsonObject info, JsonObject? changes, bool dryRun, Func<JsonObject, Task> update)
    {
        var config = info["config"]!.AsObject();
        var differences = (changes ?? []).Where(change => !JsonNode.DeepEquals(config[change.Key], change.Value))
            .Select(change => $"{change.Key} from {Show(change.Key, config[change.Key])} to {Show(change.Key, change.Value)}")
            .ToList();
        if (differences.Count == 0)
        {
            return new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"{about} has these settings already." };
        }

        if (!dryRun)
        {
            await update(Apply(config, changes));
        }

        return Done($"{about} changes {string.Join(", ", differences)}.");
    }

    public static AdminResult Done(string message) => new() { Outcome = AdminOutcome.Done, Message = message };

    /// <summary>A number with its noun: "1 message", "2,000 messages".</summary>
    public static string Count(long count, string noun) => string.Create(CultureInfo.InvariantCulture, $"{count:n0} {noun}{(count == 1 ? "" : "s")}");

    private static string Show(string field, JsonNode? value) =>
        Durations.Contains(field) && long.TryParse(value?.ToJsonString(), CultureInfo.InvariantCulture, out var nanoseconds)
            ? GoFormat.Duration(TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick))
            : Show(value);

    private static string Show(JsonNode? value) => value switch
    {
        null => "none",
        JsonArray items => $"[{string.Join(", ", items.Select(Show))}]",
        JsonObject fields => $"{{{string.Join(", ", fields.Select(static field => $"{field.Key}: {Show(field.Value)}"))}}}",
        _ => value.ToString(),
    };
}
