using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Mqtt;

/// <summary>The settings of MQTT at a site, and the streams that it makes for itself.</summary>
public static class MqttSite
{
    public static IReadOnlyList<string> Streams { get; } = ["$MQTT_sessions", "$MQTT_log", "$MQTT_rmsgs"];

    /// <summary>Opens the port at all processes, and draws the settings, unless another workload has done so.</summary>
    public static void TurnOn(Workload workload, Site site)
    {
        if (site.Settings.ContainsKey("mqtt"))
        {
            return;
        }

        var (block, random) = (site.Settings.Block("mqtt"), workload.Random);
        site.Processes.ForEach(static server => server.Settings.Block("mqtt")["listen"] = server.ListenOf(Port.Mqtt));
        (string Key, JsonNode Value)[] choices =
        [
            ("max_ack_pending", random.Pick(1, 2, 10, ushort.MaxValue)),
            ("max_keep_alive", random.Pick(2, 30)),
            ("max_session_expiry", "24h"),
            ("downgrade_qos2_subscribe", true),
        ];
        foreach (var (key, value) in choices.Where(_ => random.Chance(0.15)))
        {
            block[key] = value;
        }

        workload.Tell($"turns MQTT on at {site} with {block.ToJsonString()}");
    }

    /// <summary>Waits until the streams have the promised replicas, since the workloads count on a cluster that outlives the loss of a server.</summary>
    public static async Task CheckReplicasAsync(Fleet fleet)
    {
        var (owner, promised) = (fleet.Workload.ConnectJetStream(fleet.Site, fleet.Account.Owner, "operator"), Math.Min(3, fleet.Site.Servers.Count));
        foreach (var stream in Streams)
        {
            var replicas = 0;
            async Task<bool> HasGrownAsync() => (replicas = (int)(await owner.RequireAsync($"STREAM.INFO.{stream}"))["config"]!["num_replicas"]!) >= promised;
            if (!await fleet.World.EventuallyAsync(HasGrownAsync))
            {
                fleet.Ledger.Report("mqtt streams: have too few replicas", $"{stream} of {fleet.Account} at {fleet.Site} has {replicas} of {promised}.");
            }
        }

        await owner.Nats.CloseAsync();
    }
}
