using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Operators;

/// <summary>Gives each site other timeouts and sizes, within the ranges in which all promises of the other workloads hold. Their own settings win.</summary>
public sealed class SettingsWorkload(World world) : Workload(world)
{
    private static readonly (string Path, JsonNode[] Values)[] Choices =
    [
        ("max_control_line", [4096, 65_536]),
        ("max_pending", [32 << 20, 256 << 20]),
        ("max_connections", [2000]),
        ("max_subscriptions", [20_000]),
        ("max_closed_clients", [1, 20]),
        ("ping_interval", ["2s", "10s", "10m"]),
        ("ping_max", [2, 3, 10]),
        ("write_deadline", ["1s", "3s", "1m"]),
        ("lame_duck_duration", ["30s"]),
        ("lame_duck_grace_period", ["1s"]),
        ("cluster.no_advertise", [true]),
        ("cluster.connect_retries", [1, 30]),
        ("cluster.authorization.timeout", [1.5, 10]),
        ("gateway.authorization.timeout", [2, 10]),
        ("gateway.ping_interval", ["1s", "10s"]),
        ("gateway.ping_max", [2, 4]),
        ("gateway.connect_retries", [3]),
        ("gateway.connect_backoff", [true]),
        ("gateway.reject_unknown_cluster", [true]),
        ("leafnodes.compression", ["off", "accept", "s2_fast"]),
        ("leafnodes.ping_interval", ["2s", "5s"]),
        ("leafnodes.ping_max", [2, 3]),
        ("leafnodes.reconnect", ["200ms", "5s"]),
        ("leafnodes.dial_timeout", ["2s", "15s"]),
        ("leafnodes.remotes.compression", ["off", "accept", "s2_fast"]),
        ("leafnodes.remotes.first_info_timeout", ["3s", "20s"]),
        ("leafnodes.remotes.dial_timeout", ["2s", "15s"]),
        ("leafnodes.remotes.no_randomize", [true]),
        ("leafnodes.remotes.ignore_discovered_servers", [true]),
        ("jetstream.sync_interval", ["always"]),
        ("jetstream.max_file", [1L << 40]),
        ("jetstream.max_mem", [1L << 40]),
        ("streaming.hb_interval", ["1s", "5s"]),
        ("streaming.hb_timeout", ["1s", "3s"]),
        ("streaming.hb_fail_count", [1, 3]),
        ("streaming.encryption_cipher", ["AES", "CHACHA"]),
        ("streaming.store_limits.max_channels", [0, 1000]),
        ("streaming.store_limits.max_subs", [0, 200]),
        ("streaming.store_limits.max_msgs", [0, 100_000]),
        ("streaming.store_limits.max_bytes", [0, 1 << 28]),
        ("streaming.store_limits.max_age", ["24h"]),
        ("streaming.store_limits.max_inactivity", ["24h"]),
        ("bayou.replicas", [1, 5]),
        ("bayou.max_silent_callers", [64]),
        ("bayou.max_backup_age", ["26h"]),
        ("bayou.request_timeout", ["3s", "15s"]),
        ("bayou.calls.timeout", ["8s", "12s"]),
        ("bayou.calls.link_timeout", ["500ms", "3s"]),
        ("bayou.calls.retry_time", ["4s", "8s"]),
        ("bayou.calls.no_majority_time", ["800ms", "2s"]),
        ("bayou.calls.first_pause", ["1ms", "50ms"]),
        ("bayou.calls.longest_pause", ["30ms", "400ms"]),
        ("bayou.calls.step_timeout", ["1500ms", "3s"]),
        ("bayou.calls.job_pause", ["300ms", "1500ms"]),
        ("bayou.majority_timeout", ["500ms", "5s"]),
        ("bayou.start_buffer", [1 << 16, 4 << 20]),
        ("bayou.scrub_interval", ["0s", "20s", "2m"]),
        ("bayou.compaction_rate", [1 << 20, 4 << 20]),
        ("bayou.write_once", [0, 1024, 8192]),
        ("bayou.compress_streams", [false]),
    ];

    /// <summary>To add one of these blocks would turn its feature on. Few worlds have them, so their keys are drawn more often.</summary>
    private static readonly string[] Features = ["cluster", "authorization", "gateway", "leafnodes", "remotes"];

    public override double Share => World.Regions.Count > 1 ? 0.7 : 0.45;

    public override void Configure()
    {
        if (World.Regions.Count > 1 && Random.Chance(0.7))
        {
            World.Regions.ForEach(static site => site.Settings.Block("gateway").Block("authorization").Merge(new() { ["user"] = "peer", ["password"] = "w" }));
        }

        foreach (var site in World.Sites)
        {
            var told = new List<string>();
            foreach (var (path, values) in Choices.Where(choice => Random.Chance(Features.Contains(choice.Path.Split('.')[0]) ? 0.7 : 0.3)))
            {
                var (keys, value) = (path.Split('.'), Random.Pick(values));
                told.AddRange(FindBlocks(site.Settings, keys[..^1]).Where(block => block.TryAdd(keys[^1], value.DeepClone())).Select(_ => $"{path} {value}"));
            }

            Tell($"gives {site} {string.Join(", ", told)}");
        }
    }

    public override Task RunAsync() => Task.CompletedTask;

    private static IEnumerable<JsonObject> FindBlocks(JsonObject parent, string[] keys) =>
        keys is not [var key, .. var rest] ? [parent]
        : parent[key] is JsonArray list ? list.SelectMany(item => FindBlocks(item!.AsObject(), rest))
        : parent[key] is null && Features.Contains(key) ? []
        : FindBlocks(parent.Block(key), rest);
}
