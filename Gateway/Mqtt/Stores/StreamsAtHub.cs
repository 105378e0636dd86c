using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// Finds and creates the streams of one account of a leaf at its hub. They are the leaf's own, and not those of the hub's devices: a sweeper sees only the
/// servers of its cluster, and would end the sessions of all others. Any thread.
/// </summary>
internal sealed class StreamsAtHub(Account account, CurrentSettings settings, StreamServices services) : IDisposable
{
    private const int UsualReplicas = 3;

    /// <summary>Names the account at the leaf. Two that are joined to one account of the hub would otherwise read and sweep each other's streams.</summary>
    private const string OwnerKey = "leaf_account";

    private readonly HubApi _hub = new(account, settings.Options.Mqtt.Domain!, PrefixOf(NameOf(settings)), services.Time)
    {
        RoomBytes = settings.Options.MaxPendingBytes / 4,
    };

    private readonly string _leaf = NameOf(settings);
    private volatile HubStream[] _streams = [];
    private volatile bool _hasAnswered;

    /// <summary>Whether the hub has yet to say which streams it has, or another server of the leaf may have created them since.</summary>
    public bool MayExist => !_hasAnswered || _hub.HasListener;

    public bool HasAnswered => _hasAnswered;

    public bool IsInReach => _hub.IsInReach;

    public bool IsOfCluster => settings.Options.Cluster is not null;

    /// <summary>Null until all are known, and once one is gone.</summary>
    public MqttStreams? Current => _streams is [{ IsGone: false } sessions, { IsGone: false } log, { IsGone: false } retained]
        ? new(sessions.Settings, log.Settings, retained.Settings)
        : null;

    public MqttStream Open(StreamSettings stream) => Array.Find(_streams, one => one.Settings.Name == stream.Name)!;

    /// <summary>Asks the hub for the streams, and creates those that are missing if that is wanted.</summary>
    public async Task LookUpAsync(bool creates = false)
    {
        if (Current is not null)
        {
            return;
        }

        var configs = MqttStreams.NewConfigs(MqttStreams.DuplicateWindow);
        configs.Sessions["metadata"] = new JsonObject { [OwnerKey] = account.Name };
        HubStream?[] found = [await FindAsync("sessions", creates, configs.Sessions)];
        if (found[0] is { } sessions)
        {
            // A server that does not know the filters of a scan refuses this one, which selects by nothing else.
            await sessions.ScanAsync(["none"], after: 0, count: 1);
            found = [sessions, .. await Task.WhenAll(FindAsync("log", creates, configs.Log), FindAsync("rmsgs", creates, configs.Retained))];
        }

        if (Current is null && Array.TrueForAll(found, static stream => stream is not null))
        {
            _hub.Listen();
            _streams = found!;
        }

        _hasAnswered = true;
    }

    /// <summary>Finds out whether the hub has deleted or replaced the sessions or the retained messages. Each sweep inspects the log anyway.</summary>
    /// <exception cref="Packets.MqttException">It has, or it does not answer.</exception>
    public Task CheckAsync() => Task.WhenAll(_streams.Where(static one => !one.IsFollowed).Select(static one => one.InspectAsync(new StreamQuestion())));

    public void Dispose() => _hub.Dispose();

    private static string NameOf(CurrentSettings settings) => Uri.EscapeDataString(settings.Options.MqttSite!).Replace(".", "%2E", StringComparison.Ordinal);

    private static string PrefixOf(string leaf) => $"{Encoding.ASCII.GetString(SubjectRules.MqttAtHubPrefix)}{leaf}.";

    /// <summary>Leaves a refused setting to the hub, which may be no cluster, or may limit the duplicate window; false if there is none.</summary>
    private static bool TryAskForLess(JsonObject config, int? refusal, bool mayHaveOneReplica) =>
        (refusal == ApiErrors.StreamReplicasNotSupported.ErrorCode && mayHaveOneReplica && config.Remove("num_replicas"))
        || (refusal == ApiErrors.StreamInvalidConfig("").ErrorCode && config.Remove("duplicate_window"));

    private async Task<HubStream?> FindAsync(string kind, bool creates, JsonObject config)
    {
        var (name, subject) = ($"$MQTT_{kind}_{_leaf}", $"{PrefixOf(_leaf)}{kind}.>");
        var info = await _hub.AskAsync($"STREAM.INFO.{name}", []);
        if (HubStream.ErrorCodeOf(info) == ApiErrors.StreamNotFound.ErrorCode)
        {
            if (!creates)
            {
                return null;
            }

            var replicas = settings.Options.Mqtt.StreamReplicas;
            (config["name"], config["subjects"], config["allow_direct"]) = (name, new JsonArray(JsonValue.Create(subject)), true);
            config["num_replicas"] = replicas > 0 ? replicas : UsualReplicas;
            do
            {
                info = await _hub.AskAsync($"STREAM.CREATE.{name}", config);
            }
            while (TryAskForLess(config, HubStream.ErrorCodeOf(info), mayHaveOneReplica: replicas == 0));
        }

        if (info["error"] is { } error)
        {
            throw _hub.Failure($"has refused the stream {name}: {error["description"]}");
        }

        if ((string?)info["config"]?["metadata"]?[OwnerKey] is { } owner && owner != account.Name)
        {
            var advice = $"give {account.Name} its own account there, or change {OwnerKey} in that stream's metadata if the account was renamed";
            return creates ? throw _hub.Failure($"keeps {name} for the account {owner} of this leaf: {advice}") : null;
        }

        var (created, allowsTtl) = (HubStream.CreatedOf(info), (bool?)info["config"]?["allow_msg_ttl"] == true);
        var stream = new StreamSettings { Name = name, Subjects = [subject], Created = created, AllowsTtl = allowsTtl, MaxMessagesPerSubject = 1 };
        return new HubStream(stream, _hub, settings.Options.MaxPayloadBytes, services) { IsFollowed = kind == "log" };
    }
}
