using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Grains.Interfaces.Streams;
using static Bayou.Grains.Interfaces.Streams.ServerStreams;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>The three streams of an account.</summary>
internal sealed record MqttStreams(StreamSettings Sessions, StreamSettings Log, StreamSettings Retained)
{
    /// <summary>How long the log recognises the repetition of a QoS 2 message that was stored just before a crash.</summary>
    public static readonly TimeSpan DuplicateWindow = TimeSpan.FromMinutes(10);

    /// <summary>The streams in which nats-server has its sessions and their messages. That of the sessions is the last.</summary>
    public static readonly IReadOnlyList<string> FormerNames = ["$MQTT_msgs", "$MQTT_qos2in", "$MQTT_out", "$MQTT_sess"];

    /// <summary>The settings with which they are created, here or at a hub, besides name, subject and replicas.</summary>
    public static (JsonObject Sessions, JsonObject Log, JsonObject Retained) NewConfigs(TimeSpan window) => (
        new() { ["max_msgs_per_subject"] = 1, ["allow_msg_ttl"] = true },
        new() { ["duplicate_window"] = window.Ticks * TimeSpan.NanosecondsPerTick, ["allow_msg_ttl"] = true },
        new() { ["max_msgs_per_subject"] = 1, ["allow_msg_ttl"] = true, ["allow_direct"] = true });

    /// <summary>The streams, if this server knows them all and none is still being restored or copied.</summary>
    public static MqttStreams? Find(JetStreamApi api) =>
        api.Streams.Account is var account && account.FindInCatalog(MqttLog) is { } log && account.FindInCatalog(MqttSessions) is { } sessions
        && account.FindInCatalog(MqttRetained) is { } retained
        && IsWhole(log) && IsWhole(sessions) && IsWhole(retained)
            ? new(sessions, log, retained)
            : null;

    /// <summary>Creates those that are missing, by the rules and within the limits of any stream.</summary>
    /// <param name="api">The JetStream of the account.</param>
    /// <param name="replicas">0 for the usual number.</param>
    /// <exception cref="MqttException">The account cannot have one of them, or one is still being restored or copied.</exception>
    public static async Task<MqttStreams> CreateAsync(JetStreamApi api, int replicas)
    {
        // Checked before any is created: an empty stream would stand in the way of the rest of the restore.
        string[] own = [MqttSessions, MqttLog, MqttRetained];
        foreach (var name in own.Concat(FormerNames))
        {
            if (await api.Streams.FindAsync(name) is { } stream && (own.Contains(name) ? !IsWhole(stream) : stream.Phase == StreamPhase.Migrating))
            {
                throw new MqttException(ReasonCode.ServerUnavailable, $"the stream {name} is {stream.Phase.Describe()}");
            }
        }

        replicas = OwnStreams.ReplicasFor(replicas, api.Streams.Account.ServerCount);
        var window = api.Streams.Limits.DuplicateWindow is { Ticks: > 0 } limit && limit < DuplicateWindow ? limit : DuplicateWindow;
        var configs = NewConfigs(window);
        var streams = await Task.WhenAll(
            CreateAsync(MqttSessions, MqttSessionsSubject, configs.Sessions),
            CreateAsync(MqttLog, MqttLogSubject, configs.Log),
            CreateAsync(MqttRetained, "$MQTT.rmsgs.>", configs.Retained));
        return new(streams[0], streams[1], streams[2]);

        async Task<StreamSettings> CreateAsync(string name, string subject, JsonObject config)
        {
            if (await api.Streams.FindAsync(name) is { } known)
            {
                return known;
            }

            (config["name"], config["subjects"], config["num_replicas"]) = (name, new JsonArray(JsonValue.Create(subject)), replicas);
            var answer = await api.RequestAsync($"STREAM.CREATE.{name}", Encoding.UTF8.GetBytes(config.ToJsonString()));
            return await api.Streams.FindAsync(name) ?? throw new MqttException(
                ReasonCode.ServerUnavailable, $"the stream {name} cannot be created: {JsonNode.Parse(answer)?["error"]?["description"]}");
        }
    }

    /// <summary>Whether none of them has been deleted and created again since the others were found.</summary>
    public bool AreSameAs(MqttStreams other) => IsSame(Sessions, other.Sessions) && IsSame(Log, other.Log) && IsSame(Retained, other.Retained);

    /// <summary>The copy of a live migration can be read, but lacks its settings and consumers until it is finished.</summary>
    private static bool IsWhole(StreamSettings stream) => stream.Allows(StreamUse.Read) && stream.Phase != StreamPhase.Migrating;

    private static bool IsSame(StreamSettings one, StreamSettings other) => (one.Channel, one.Created) == (other.Channel, other.Created);
}
